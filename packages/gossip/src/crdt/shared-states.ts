// The registry of a node's shared maps, counters, sets and event listeners. It outlives an incarnation, so a
// node that was partitioned rejoins with its own writes, and the application's handles stay valid.
import { ActorError, FeedSource, type Feed, type FeedOptions, type NodeId, type Runtime } from '@actor/core';
import { escapeSurrogates, unescapeSurrogates } from '@actor/core/plugin';
import { Entries, HybridClock, type Entry, type UserEvent } from '../core/index.ts';
import { ORSet } from './or-set.ts';
import { PNCounter } from './pn-counter.ts';
import { SharedMap } from './shared-map.ts';
import { decodeValue, type JsonValue, type Shared, type SharedState } from './shared-state.ts';

/** A user event received from a member. */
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
  readonly #eventFeeds = new Map<string, FeedSource<GossipEvent>>();
  #entries: Entries;
  #replicaId = '';
  /**
   * The function that applies a shared state entry and broadcasts it to the other nodes. It is undefined
   * while the node is rejoining the cluster and has no running protocol instance.
   */
  #writeAndBroadcast: ((entry: Entry) => void) | undefined;
  #isClosed = false;

  constructor(options: SharedStatesOptions) {
    this.#options = options;
    this.#entries = this.#createReplica();
  }

  get entries(): Entries {
    return this.#entries;
  }

  get replica(): string {
    return this.#replicaId;
  }

  /** Connects the shared state to a new incarnation of the node, which broadcasts all further writes. */
  attach(write: (entry: Entry) => void): void {
    this.#writeAndBroadcast = write;
  }

  /**
   * Disconnects the shared state from the node's current incarnation. `isStale` means that the node was cut
   * off for longer than tombstones are retained. The local data is then discarded, because it could bring
   * back entries that other nodes have deleted.
   */
  detach(isStale: boolean): void {
    this.#writeAndBroadcast = undefined;
    if (isStale) this.#entries = this.#createReplica();
  }

  map<V extends JsonValue>(name: string): SharedMap<V> {
    return this.#getOrCreateView(name, SharedMap<V>);
  }

  counter(name: string): PNCounter {
    return this.#getOrCreateView(name, PNCounter);
  }

  set<T extends string | number | boolean>(name: string): ORSet<T> {
    return this.#getOrCreateView(name, ORSet<T>);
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
      throw writeRejectedError(entry, `the key is ${keyBytes} bytes long, but the limit is ${nameMaxBytes}`);
    if (valueBytes > valueMaxBytes) {
      throw writeRejectedError(
        entry,
        `the value is ${valueBytes} bytes long, but the limit is ${valueMaxBytes} (valueMaxBytes)`,
      );
    }
    if (this.entries.isFull && this.entries.find(entry.map, entry.key, entry.by) === undefined) {
      throw writeRejectedError(
        entry,
        `the shared state has reached its limit of ${this.entries.count} entries (entriesMax); deleted entries count until graceMs has passed`,
      );
    }
    if (this.#writeAndBroadcast !== undefined) this.#writeAndBroadcast(entry);
    else if (this.#entries.merge(entry) !== undefined) this.changed([entry]);
  }

  /** Notifies the maps, counters and sets whose entries were changed by a local or remote write. */
  changed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#views.get(unescapeSurrogates(entry.map))?.changed(entry);
  }

  listen(name: string, options: FeedOptions): Feed<GossipEvent> {
    const source = this.#eventFeeds.get(name) ?? new FeedSource<GossipEvent>();
    this.#eventFeeds.set(name, source);
    return source.open(options);
  }

  deliverEvents(events: readonly UserEvent[]): void {
    for (const { name, payload, by } of events) {
      const source = this.#eventFeeds.get(unescapeSurrogates(name));
      if (source === undefined || source.readers === 0) continue;
      const value = decodeValue(payload);
      if (value !== undefined) source.publish({ payload: value, by });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const closed of [...this.#views.values(), ...this.#eventFeeds.values()]) closed.close();
  }

  #createReplica(): Entries {
    const { nodeId, runtime, entriesMax, graceMs } = this.#options;
    // Use a new replica id, because this node's counter totals restart at 0. Under the old id, other nodes
    // would keep the higher old totals and ignore the new increments.
    this.#replicaId = `${nodeId}#${this.now()}`;
    return new Entries({ entriesMax, graceMs, wallMs: () => runtime.wallMs() });
  }

  #getOrCreateView<T extends Shared>(name: string, View: new (name: string, state: SharedState) => T): T {
    const nameBytes = encoder.encode(escapeSurrogates(name)).length;
    const { nameMaxBytes } = this.#options;
    if (nameBytes === 0 || nameBytes > nameMaxBytes) {
      const reason = `The name of a shared map, counter or set must be 1 to ${nameMaxBytes} bytes long, not ${nameBytes}.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', reason, { details: { path: 'name' } });
    }
    const known = this.#views.get(name);
    if (known !== undefined && !(known instanceof View)) {
      const reason = `The name "${name}" is already used by a shared value of another type. Choose a different name.`;
      throw new ActorError('ACTOR_NAME_TAKEN', reason, { details: { name } });
    }
    const view = known ?? new View(name, this);
    this.#views.set(name, view);
    return view;
  }
}

function writeRejectedError({ map, key }: Entry, reason: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `Cannot update "${map}": ${reason}.`, {
    details: { map, key },
  });
}
