// The whole replicated state of a group: the user's state machine, and beside it what the driver replicates for itself,
// the sessions of clients, the names of other groups and of nodes that were taken out.
import { ActorError, type LogPlace, type NodeId, type StateMachine } from '@actor/core';
import { ownedBytes } from '@actor/core/plugin';
import { decodeCommand } from './command.ts';
import { isSessionRecord, Sessions, type SessionRecord } from './sessions.ts';

/** A group as the control group knows it. */
export interface NamedGroup {
  readonly number: number;
  /** The configuration that it was founded with, encoded. */
  readonly configuration: Uint8Array;
}

/** What a command came to. Without a result it may have been applied before, and nobody knows its answer any more. */
export interface Answer {
  readonly result: Uint8Array | undefined;
}

const nothing = new Uint8Array(0);
const sessionsPerTurn = 256;
/** The group in which the cluster decides about itself. The names of the others are in its state. */
export const controlGroup = 1;
const firstGroup = controlGroup + 1;

export class Replica {
  readonly #machine: StateMachine;
  readonly #sessions = new Sessions();
  readonly #groups = new Map<string, NamedGroup>();
  readonly #barred = new Set<NodeId>();

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  group(name: string): NamedGroup | undefined {
    return this.#groups.get(name);
  }

  get groups(): readonly NamedGroup[] {
    return [...this.#groups.values()];
  }

  /** Of groups beside the one that has this state. */
  get names(): ReadonlyMap<number, string> {
    return new Map(Array.from(this.#groups, ([name, { number }]) => [number, name]));
  }

  isBarred(nodeId: NodeId): boolean {
    return this.#barred.has(nodeId);
  }

  apply(data: Uint8Array, at: LogPlace): Answer {
    const command = decodeCommand(data);
    switch (command.kind) {
      case 'value':
        return { result: this.#machine.apply(command.value, at) };
      case 'once': {
        const { session, value } = command;
        const apply = (): Uint8Array => this.#machine.apply(value, at);
        return { result: this.#sessions.once(session.id, session.serial, apply) };
      }
      case 'open-session':
        this.#sessions.open(at.index);
        return { result: nothing };
      case 'make-group': {
        const { name, configuration } = command;
        if (!this.#groups.has(name)) this.#addGroup(name, configuration);
        return { result: nothing };
      }
      case 'bar':
        this.#barred.add(command.nodeId);
        return { result: nothing };
      case 'unbar':
        this.#barred.delete(command.nodeId);
        return { result: nothing };
    }
  }

  query(query: Uint8Array): Uint8Array {
    return this.#machine.query(query);
  }

  /** The driver's part in one piece, its length before it, and then the machine's own. */
  snapshot(): AsyncIterable<Uint8Array> {
    const groups = [...this.#groups].map(([name, { configuration }]) => [
      name,
      Buffer.from(configuration).toString('base64'),
    ]);
    const barred = [...this.#barred];
    // The state is that of now, not of when somebody reads it.
    const sessions = this.#sessions.records();
    const rest = this.#machine.snapshot();
    return (async function* () {
      const texts: string[] = [];
      for (const session of sessions) {
        texts.push(JSON.stringify(session));
        // There are no bytes before their number is known, and there may be very many sessions.
        if (texts.length % sessionsPerTurn === 0) yield nothing;
      }
      const others = JSON.stringify({ groups, barred }).slice(1);
      const own = Buffer.from(`{"sessions":[${texts.join(',')}],${others}`);
      const length = Buffer.alloc(4);
      length.writeUInt32BE(own.length);
      yield length;
      yield own;
      yield* rest;
    })();
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_CORRUPT */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new Chunks(chunks);
    const length = Buffer.from(await reader.take(4)).readUInt32BE();
    const own = readOwn(await reader.take(length));
    this.#sessions.restore(own.sessions);
    this.#barred.clear();
    for (const nodeId of own.barred) this.#barred.add(nodeId);
    this.#groups.clear();
    for (const [name, text] of own.groups) this.#addGroup(name, Buffer.from(text, 'base64'));
    await this.#machine.restore(reader.rest());
  }

  #addGroup(name: string, configuration: Uint8Array): void {
    this.#groups.set(name, {
      number: firstGroup + this.#groups.size,
      configuration: ownedBytes(configuration),
    });
  }
}

/** The driver's part of a snapshot. */
interface OwnState {
  readonly sessions: readonly SessionRecord[];
  readonly groups: readonly (readonly [name: string, configuration: string])[];
  readonly barred: readonly NodeId[];
}

function readOwn(bytes: Uint8Array): OwnState {
  let own: unknown;
  try {
    own = JSON.parse(Buffer.from(bytes).toString());
  } catch {
    // What is no JSON is not what was written either.
  }
  if (isOwnState(own)) return own;
  throw new ActorError('ACTOR_STORAGE_CORRUPT', 'A snapshot is not what was written.');
}

function isOwnState(value: unknown): value is OwnState {
  if (typeof value !== 'object' || value === null) return false;
  const { sessions, groups, barred } = value as Readonly<Record<keyof OwnState, unknown>>;
  return (
    isListOf(sessions, isSessionRecord) &&
    isListOf(groups, (group) => Array.isArray(group) && isText(group[0]) && isText(group[1])) &&
    isListOf(barred, isText)
  );
}

const isText = (value: unknown): boolean => typeof value === 'string';
const isListOf = (value: unknown, isOne: (one: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every(isOne);

/** Chunks that may be cut anywhere. */
class Chunks {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #held: Uint8Array = nothing;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Uint8Array> {
    const parts = [this.#held];
    for (let bytes = this.#held.length; bytes < length;) {
      const next = await this.#chunks.next();
      if (next.done === true) throw new ActorError('ACTOR_STORAGE_CORRUPT', 'A snapshot ends too early.');
      parts.push(next.value);
      bytes += next.value.length;
    }
    const held = Buffer.concat(parts);
    this.#held = held.subarray(length);
    return held.subarray(0, length);
  }

  async *rest(): AsyncGenerator<Uint8Array> {
    if (this.#held.length > 0) yield this.#held;
    for (let next = await this.#chunks.next(); next.done !== true; next = await this.#chunks.next())
      yield next.value;
  }
}
