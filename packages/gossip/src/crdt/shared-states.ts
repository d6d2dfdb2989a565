// All that a node shares by name: maps, counters, sets and events. It outlives the lives of the node: one that was cut off
// comes back with what it wrote meanwhile, and its program goes on with what it holds.
import { ActorError, FeedSource, type Feed, type FeedOptions, type NodeId, type Runtime } from '@actor/core';
import { escapeSurrogates, unescapeSurrogates } from '@actor/core/plugin';
import { Entries, HybridClock, type Entry, type UserEvent } from '../core/index.ts';
import { ORSet } from './or-set.ts';
import { PNCounter } from './pn-counter.ts';
import { SharedMap } from './shared-map.ts';
import { decodeValue, type JsonValue, type Shared, type SharedState } from './shared-state.ts';

/** A user's event, as it came. */
export interface GossipEvent {
  readonly payload: unknown;
  readonly by: NodeId;
}

export interface SharedStatesOptions {
  readonly nodeId: NodeId;
  readonly runtime: Pick<Runtime, 'wallMs'>;
  readonly nameMaxBytes: number;
  readonly valueMaxBytes: number;
  readonly entriesMax: number;
  readonly graceMs: number;
}

const encoder = new TextEncoder();

export class SharedStates implements SharedState {
  readonly #options: SharedStatesOptions;
  readonly #clock = new HybridClock();
  readonly #views = new Map<string, Shared>();
  readonly #listeners = new Map<string, FeedSource<GossipEvent>>();
  #entries: Entries;
  #replica = '';
  /** Of the present life; between two lives there is none. */
  #write: ((entry: Entry) => void) | undefined;
  #isClosed = false;

  constructor(options: SharedStatesOptions) {
    this.#options = options;
    this.#entries = this.#begin();
  }

  get entries(): Entries {
    return this.#entries;
  }

  get replica(): string {
    return this.#replica;
  }

  /** What is written goes out by this life. */
  attach(write: (entry: Entry) => void): void {
    this.#write = write;
  }

  /** The life is over. After `isStale` the next one begins with nothing: what others have deleted must not come back. */
  detach(isStale: boolean): void {
    this.#write = undefined;
    if (isStale) this.#entries = this.#begin();
  }

  map<V extends JsonValue>(name: string): SharedMap<V> {
    return this.#view(
      name,
      (view) => view instanceof SharedMap,
      () => new SharedMap<V>(name, this),
    );
  }

  counter(name: string): PNCounter {
    return this.#view(
      name,
      (view) => view instanceof PNCounter,
      () => new PNCounter(name, this),
    );
  }

  set<T extends string | number | boolean>(name: string): ORSet<T> {
    return this.#view(
      name,
      (view) => view instanceof ORSet,
      () => new ORSet<T>(name, this),
    );
  }

  now(replaced?: Entry): number {
    const time = replaced === undefined || replaced.type === 'tally' ? 0 : replaced.time;
    return this.#clock.next(this.#options.runtime.wallMs(), time);
  }

  write(entry: Entry): void {
    const { nameMaxBytes, valueMaxBytes } = this.#options;
    if (this.#isClosed) throw new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.');
    const valueBytes = entry.type === 'register' ? (entry.value?.length ?? 0) : 0;
    const keyBytes = encoder.encode(entry.key).length;
    if (keyBytes > nameMaxBytes)
      throw refusal(entry, `the key has ${keyBytes} bytes, of at most ${nameMaxBytes}`);
    if (valueBytes > valueMaxBytes) {
      throw refusal(entry, `the value has ${valueBytes} bytes, of at most ${valueMaxBytes} (valueMaxBytes)`);
    }
    if (this.entries.isFull && this.entries.find(entry.map, entry.key, entry.by) === undefined) {
      throw refusal(
        entry,
        `there are ${this.entries.count} shared entries, and no more may be (entriesMax); deleted ones count until graceMs is over`,
      );
    }
    if (this.#write !== undefined) this.#write(entry);
    else if (this.#entries.merge(entry) !== undefined) this.changed([entry]);
  }

  /** These entries are others now, by a write here or elsewhere. */
  changed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#views.get(unescapeSurrogates(entry.map))?.changed(entry);
  }

  listen(name: string, options: FeedOptions): Feed<GossipEvent> {
    const source = this.#listeners.get(name) ?? new FeedSource<GossipEvent>();
    this.#listeners.set(name, source);
    return source.open(options);
  }

  heard(events: readonly UserEvent[]): void {
    for (const { name, payload, by } of events) {
      const source = this.#listeners.get(unescapeSurrogates(name));
      if (source === undefined || source.readers === 0) continue;
      const value = decodeValue(payload);
      if (value !== undefined) source.publish({ payload: value, by });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const closed of [...this.#views.values(), ...this.#listeners.values()]) closed.close();
  }

  #begin(): Entries {
    const { nodeId, runtime, entriesMax, graceMs } = this.#options;
    // Counts of an earlier memory stay as they are; this one counts from 0.
    this.#replica = `${nodeId}#${this.now()}`;
    return new Entries({ entriesMax, graceMs, wallMs: () => runtime.wallMs() });
  }

  #view<T extends Shared>(name: string, isOne: (view: Shared) => boolean, make: () => T): T {
    const nameBytes = encoder.encode(escapeSurrogates(name)).length;
    const { nameMaxBytes } = this.#options;
    if (nameBytes === 0 || nameBytes > nameMaxBytes) {
      const why = `A shared name has 1 to ${nameMaxBytes} bytes, not ${nameBytes}.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'name' } });
    }
    const known = this.#views.get(name);
    if (known !== undefined && !isOne(known)) {
      const why = `"${name}" is shared as something else already; take another name.`;
      throw new ActorError('ACTOR_NAME_TAKEN', why, { details: { name } });
    }
    const view = (known as T | undefined) ?? make();
    this.#views.set(name, view);
    return view;
  }
}

function refusal({ map, key }: Entry, why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `"${map}" can't be changed: ${why}.`, {
    details: { map, key },
  });
}
