// The complete replicated state of a group: the application's state machine, plus the driver's own state
// (client sessions, named groups and banned nodes).
import { ActorError, type LogPlace, type NodeId, type StateMachine } from '@actor/core';
import { ownedBytes } from '@actor/core/plugin';
import { decodeCommand } from './command.ts';
import { isSessionRecord, Sessions, type SessionRecord } from './sessions.ts';

/** A named group, as registered in the control group. */
export interface NamedGroup {
  readonly number: number;
  readonly name: string;
  /** The group's encoded initial configuration. */
  readonly configuration: Uint8Array;
}

/**
 * The result of applying a command. It is undefined if the command may be a duplicate whose result is
 * no longer cached.
 */
export type ApplyResult = Uint8Array | undefined;

const emptyBytes = new Uint8Array(0);
const lengthBytes = 4;
const sessionsSerializedPerYield = 256;
/** The number of the group that holds the cluster's own state, including the names of all other groups. */
export const controlGroup = 1;
const firstNamedGroup = controlGroup + 1;

export class Replica {
  readonly #machine: StateMachine;
  readonly #sessions = new Sessions();
  readonly #namedGroups = new Map<string, NamedGroup>();
  readonly #bannedNodes = new Set<NodeId>();
  #restoredBytes = 0;
  #snapshotReader: ChunkReader | undefined;

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  /** The size of the last snapshot that the replica was restored from, or 0. */
  get restoredBytes(): number {
    return this.#restoredBytes;
  }

  /** How much of the snapshot that is being restored has been read. */
  get restoringBytes(): number {
    return this.#snapshotReader?.readBytes ?? 0;
  }

  /** See {@link StateMachine.expandedBytes}. */
  get expandedBytes(): number {
    return this.#machine.expandedBytes ?? 0;
  }

  group(name: string): NamedGroup | undefined {
    return this.#namedGroups.get(name);
  }

  get groups(): readonly NamedGroup[] {
    return [...this.#namedGroups.values()];
  }

  /** The names of the groups that are registered in this replica, by group number. */
  get groupNames(): ReadonlyMap<number, string> {
    return new Map(Array.from(this.#namedGroups, ([name, { number }]) => [number, name]));
  }

  isBanned(nodeId: NodeId): boolean {
    return this.#bannedNodes.has(nodeId);
  }

  apply(data: Uint8Array, at: LogPlace): ApplyResult {
    const command = decodeCommand(data);
    switch (command.kind) {
      case 'value':
        return this.#machine.apply(command.value, at);
      case 'once': {
        const { session, value } = command;
        const apply = (): Uint8Array => this.#machine.apply(value, at);
        return this.#sessions.applyOnce(session.id, session.serial, apply);
      }
      case 'open-session':
        this.#sessions.open(at.index);
        return emptyBytes;
      case 'make-group': {
        const { name, configuration } = command;
        if (!this.#namedGroups.has(name)) this.#addGroup(name, configuration);
        return emptyBytes;
      }
      case 'bar':
        this.#bannedNodes.add(command.nodeId);
        return emptyBytes;
      case 'unbar':
        this.#bannedNodes.delete(command.nodeId);
        return emptyBytes;
    }
  }

  query(query: Uint8Array): Uint8Array {
    return this.#machine.query(query);
  }

  /** Returns a snapshot of the state as of this call: the driver's state, and then the state machine's. */
  snapshot(): AsyncIterable<Uint8Array> {
    const parts = [this.serializeDriverState(), this.#machine.snapshot()];
    return (async function* () {
      for (const part of parts) yield* part;
    })();
  }

  /** Returns the sessions, named groups and banned nodes as of this call, as length-prefixed JSON. */
  serializeDriverState(): AsyncIterable<Uint8Array> {
    const groups = [...this.#namedGroups].map(([name, { configuration }]) => [
      name,
      Buffer.from(configuration).toString('base64'),
    ]);
    const barred = [...this.#bannedNodes];
    // Capture the state now, not when the stream is first read.
    const sessions = this.#sessions.records();
    return (async function* () {
      const serialized: string[] = [];
      for (const session of sessions) {
        serialized.push(JSON.stringify(session));
        // Serializing many sessions could block the event loop, so yield an empty chunk now and then. The
        // consumer lets other work run when it gets one. The serialized sessions can't be yielded yet,
        // because their total length must be written first.
        if (serialized.length % sessionsSerializedPerYield === 0) yield emptyBytes;
      }
      const others = JSON.stringify({ groups, barred }).slice(1);
      const driverState = Buffer.from(`{"sessions":[${serialized.join(',')}],${others}`);
      const length = Buffer.alloc(lengthBytes);
      length.writeUInt32BE(driverState.length);
      yield length;
      yield driverState;
    })();
  }

  /**
   * Replaces the state with the content of a snapshot.
   * @param restoreMachine - Consumes the state machine's part of the snapshot.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the snapshot is malformed.
   */
  async restore(
    chunks: AsyncIterable<Uint8Array>,
    restoreMachine: (rest: AsyncIterable<Uint8Array>, driverState: Uint8Array) => Promise<void> = (rest) =>
      this.#machine.restore(rest),
  ): Promise<void> {
    const reader = (this.#snapshotReader = new ChunkReader(chunks));
    const length = Buffer.from(await reader.take(lengthBytes));
    const driverState = Buffer.concat([length, await reader.take(length.readUInt32BE())]);
    this.restoreDriverState(driverState);
    await restoreMachine(reader.remainingChunks(), driverState);
    this.#restoredBytes = reader.readBytes;
    this.#snapshotReader = undefined;
  }

  /**
   * Replaces the driver's state with the output of `serializeDriverState`.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if it is malformed.
   */
  restoreDriverState(bytes: Uint8Array): void {
    const driverState = parseDriverState(bytes.subarray(lengthBytes));
    this.#sessions.restore(driverState.sessions);
    this.#bannedNodes.clear();
    for (const nodeId of driverState.barred) this.#bannedNodes.add(nodeId);
    this.#namedGroups.clear();
    for (const [name, text] of driverState.groups) this.#addGroup(name, Buffer.from(text, 'base64'));
  }

  #addGroup(name: string, configuration: Uint8Array): void {
    this.#namedGroups.set(name, {
      number: firstNamedGroup + this.#namedGroups.size,
      name,
      configuration: ownedBytes(configuration),
    });
  }
}

/**
 * The part of a snapshot that doesn't belong to the application's state machine: client sessions, named
 * groups and banned nodes.
 */
interface DriverState {
  readonly sessions: readonly SessionRecord[];
  readonly groups: readonly (readonly [name: string, configuration: string])[];
  readonly barred: readonly NodeId[];
}

function parseDriverState(bytes: Uint8Array): DriverState {
  let driverState: unknown;
  try {
    driverState = JSON.parse(Buffer.from(bytes).toString());
  } catch {
    // Ignore the parse error, and throw ACTOR_STORAGE_CORRUPT below.
  }
  if (isDriverState(driverState)) return driverState;
  throw new ActorError(
    'ACTOR_STORAGE_CORRUPT',
    'The Raft snapshot is corrupt: its client sessions or its list of groups can’t be decoded.',
  );
}

function isDriverState(value: unknown): value is DriverState {
  if (typeof value !== 'object' || value === null) return false;
  const { sessions, groups, barred } = value as Readonly<Record<keyof DriverState, unknown>>;
  return (
    isArrayOf(sessions, isSessionRecord) &&
    isArrayOf(groups, (group) => Array.isArray(group) && isString(group[0]) && isString(group[1])) &&
    isArrayOf(barred, isString)
  );
}

const isString = (value: unknown): boolean => typeof value === 'string';
const isArrayOf = (value: unknown, isItem: (one: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every(isItem);

/** Reads exact byte counts from a stream of arbitrarily sized chunks. */
class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffered: Uint8Array = emptyBytes;
  readBytes = 0;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Uint8Array> {
    const parts = [this.#buffered];
    for (let bytes = this.#buffered.length; bytes < length;) {
      const next = await this.#next();
      if (next.done === true)
        throw new ActorError('ACTOR_STORAGE_CORRUPT', 'The Raft snapshot is truncated.');
      parts.push(next.value);
      bytes += next.value.length;
    }
    const held = Buffer.concat(parts);
    this.#buffered = held.subarray(length);
    return held.subarray(0, length);
  }

  async *remainingChunks(): AsyncGenerator<Uint8Array> {
    if (this.#buffered.length > 0) yield this.#buffered;
    for (let next = await this.#next(); next.done !== true; next = await this.#next()) yield next.value;
  }

  async #next(): Promise<IteratorResult<Uint8Array>> {
    const next = await this.#chunks.next();
    if (next.done !== true) this.readBytes += next.value.length;
    return next;
  }
}
