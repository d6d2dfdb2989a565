// An in-memory state store, for tests and for entities that may lose their state together with their node.

import type { CapacityUsage } from '../../runtime/capacity.ts';
import type { StartOptions } from '../../runtime/startable.ts';
import { digestOf } from '../../runtime/system-digest.ts';
import type { StateChange } from '../records/state-change.ts';
import type { TableView } from '../records/state-replica.ts';
import { tableReads } from '../records/table-reads.ts';
import type { RowOptions, StateIndex } from '../state-index.ts';
import type { StateItems } from '../state-items.ts';
import { listingChangeOf, type OwnedState, toStoredState } from '../state-listing.ts';
import type { StateQueue } from '../state-queue.ts';
import { encodeRow } from '../state-row.ts';
import { encodeTimes } from '../state-times.ts';
import type {
  AppendOptions,
  Fence,
  LoadOptions,
  StateSnapshot,
  StateStore,
  StateStoreContext,
  StoredState,
} from '../state-store.ts';
import {
  limitsOfWrite,
  type StateLimits,
  type StateStoreOptions,
  stateStoreOptions,
} from '../state-limits.ts';
import { StateTable } from './state-table.ts';
import { demandEpoch, stateRefused, stateTaken, type StateWrite } from '../state-write.ts';
import { snapshotReleased } from '../storage-error.ts';
import { StorageLife } from '../storage-life.ts';
import type { ChangeOptions } from '../write-changes.ts';

/**
 * Returns a factory for in-memory state stores. Each store that it creates is new and empty, and loses its
 * data when the process exits.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 *
 * @example
 * const store = memoryStateStore({ totalMaxBytes: 10_000_000 })();
 */
export function memoryStateStore(
  options: StateStoreOptions = {},
): (context?: Pick<StateStoreContext, 'onCreated'>) => MemoryStateStore {
  const limits = stateStoreOptions.read(options);
  return (context) => {
    const store = new MemoryStateStore(limits);
    context?.onCreated?.(store);
    return store;
  };
}

/**
 * Creates the table that holds the states. After an entity is deleted, the store must still reject writes
 * from its earlier owners, but should not retain the entity's id. The table is therefore indexed by the hash
 * of each key, and forgets the original key once it has no data.
 */
function createTable(): StateTable {
  const table = new StateTable();
  table.dropUnusedNames();
  return table;
}

const copyState = ({ owner, fence, value, events, listing }: OwnedState): StoredState =>
  toStoredState({
    owner,
    fence,
    value: value?.slice(),
    events: events.map((event) => event.slice()),
    listing,
  });

/**
 * An in-memory state store. Create one with {@link memoryStateStore}.
 *
 * @example
 * const store: MemoryStateStore = memoryStateStore()();
 * await store.start();
 */
export class MemoryStateStore implements StateStore {
  readonly scope = 'node';
  readonly durable = false;
  readonly valueMaxBytes: number;
  /** Undefined, except in a test double that counts as another store does. */
  declare readonly sizeOf?: ((value: Uint8Array) => number) | undefined;
  readonly #limits: StateLimits;
  readonly #lifecycle = new StorageLife({
    open: () => Promise.resolve(createTable()),
    close: () => Promise.resolve(),
  });
  readonly #reads = tableReads(() => this.#lifecycle.store);

  readonly index: StateIndex = {
    ...this.#reads.index,
    putRow: async (key, row, fence) => this.#change(key, { kind: 'row', row: encodeRow(row), fence }),
    putTimes: async (key, times, epoch) =>
      this.#change(key, { kind: 'times', times: encodeTimes(times), epoch }),
  };

  readonly queue: StateQueue = {
    ...this.#reads.queue,
    update: async (receiver, updates) => this.#lifecycle.store.queue.update(receiver, updates),
  };

  readonly items: StateItems = {
    ...this.#reads.items,
    clear: async (range, limit) => this.#lifecycle.store.items.clear(range, limit),
  };

  /** @internal */
  constructor(limits: StateLimits) {
    this.valueMaxBytes = limits.valueMaxBytes;
    this.#limits = limits;
  }

  start(options?: StartOptions): Promise<void> {
    return this.#lifecycle.start(options);
  }

  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  capacity(): readonly CapacityUsage[] {
    const used = this.#lifecycle.running?.heldBytes ?? 0;
    return [{ limit: 'store.totalMaxBytes', scope: 'memory', used, max: this.#limits.totalMaxBytes }];
  }

  // This method is async so that an invalid call rejects instead of throwing, as in every other store.
  async load(key: string, epoch: number, { signal }: LoadOptions = {}): Promise<StoredState> {
    const table = this.#lifecycle.store;
    signal?.throwIfAborted();
    demandEpoch(epoch);
    const digest = digestOf(key);
    if (table.change(digest, { kind: 'claim', epoch }, this.#limits) !== undefined)
      throw stateTaken(table.ownerOf(digest));
    return this.read(key);
  }

  async read(key: string): Promise<StoredState> {
    return copyState(this.#lifecycle.store.read(digestOf(key)));
  }

  /** @experimental */
  readonly snapshot = async (): Promise<StateSnapshot> => {
    let view: TableView | undefined = this.#lifecycle.store.openView();
    const open = (): TableView => {
      if (view === undefined || this.#lifecycle.running === undefined) throw snapshotReleased();
      return view;
    };
    return {
      store: this,
      read: async (key) => copyState(open().read(digestOf(key))),
      ...tableReads(open),
      async release() {
        view?.release();
        view = undefined;
      },
    };
  };

  save(key: string, value: Uint8Array, fence: Fence, options?: RowOptions & ChangeOptions): Promise<void> {
    return this.#write(key, { kind: 'save', bytes: value, size: this.sizeOf?.(value) }, fence, options);
  }

  append(key: string, event: Uint8Array, fence: Fence, options?: RowOptions & ChangeOptions): Promise<void> {
    return this.#write(key, { kind: 'append', bytes: event, size: this.sizeOf?.(event) }, fence, options);
  }

  delete(key: string, fence: Fence, options?: RowOptions): Promise<void> {
    return this.#write(key, { kind: 'delete' }, fence, options);
  }

  async #write(key: string, write: StateWrite, fence: Fence, options?: AppendOptions): Promise<void> {
    const size = write.kind === 'delete' ? 0 : (write.size ?? write.bytes.length);
    if (size > this.#limits.valueMaxBytes) throw stateRefused('too-large', this.#limits, 'none', size);
    const { row, times } = listingChangeOf(options) ?? {};
    const changes = options?.changes && { receiver: key, ...options.changes };
    this.#change(key, { kind: 'write', write, fence, row, times, changes }, options?.usesReserve);
  }

  #change(key: string, change: StateChange, usesReserve?: boolean): void {
    const limits = limitsOfWrite(this.#limits, usesReserve);
    const refusal = this.#lifecycle.store.change(digestOf(key), change, limits, key);
    if (refusal !== undefined) throw stateRefused(refusal, this.#limits);
  }
}
