// Tracks "unnamed" states, which a store can't list because it doesn't know their keys. An older
// format stored only a hash of each key, and the store learns a key when its entity is next loaded.
// Until all of them have been loaded, any query may miss entities. The store can't tell which entity type
// such a state belongs to.

import { ActorError, type Logger, type Runtime } from '@actor/core';
import { pause, type StateIndex, type StoredState } from '@actor/core/plugin';
import { outsideAsyncContext } from '../../primitives/async-context.ts';
import { formatCount } from '../../primitives/format-count.ts';

export interface UnnamedStatesOptions {
  readonly type: string;
  readonly store: StateIndex;
  readonly read: (key: string) => Promise<StoredState>;
  /**
   * Returns the keys of the records that the cluster itself stores for the entity type, such as its per-shard
   * lists.
   */
  readonly internalKeys: () => readonly string[];
  readonly runtime: Runtime;
  readonly logger: Logger;
}

const countPollIntervalMs = 10_000;
const concurrentReadsMax = 16;

export class UnnamedStates {
  readonly #options: UnnamedStatesOptions;
  readonly #stopping = new AbortController();
  #count = 0;
  /** True once the store knows the keys of all states. It records every new key, so no further check is needed. */
  #isFinished = false;
  #internalKeyRegistration: Promise<void> | undefined;

  constructor(options: UnnamedStatesOptions) {
    this.#options = options;
  }

  /** The number of states whose keys the store didn't know at the last check. */
  get count(): number {
    return this.#count;
  }

  /** Polls the store in the background to update `count`, until the store knows all keys. */
  start(): void {
    const { runtime, logger } = this.#options;
    const { signal } = this.#stopping;
    void outsideAsyncContext(runtime, async () => {
      while (!signal.aborted) {
        await this.updateCount().catch((error: unknown) =>
          logger.debug({ err: error }, 'failed to count the unnamed states of the store'),
        );
        if (this.#isFinished) return;
        await pause(runtime, countPollIntervalMs, signal);
      }
    });
  }

  stop(): void {
    this.#stopping.abort();
  }

  /**
   * Checks that the store knows the keys of all its states.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a query could miss entities; also any error of the
   * store.
   */
  async assertNoUnnamedStates(): Promise<void> {
    const unnamed = await this.updateCount();
    if (unnamed === 0) return;
    const { type } = this.#options;
    const why = `A query of "${type}" could miss entities: its store doesn't know the ids of ${formatCount(unnamed, 'state', 'states')} from an earlier release. Send each of those entities any message, or pass allowIncomplete: true to query the others. If those states belong to an entity type that you have removed, set ignoreUnnamedStates: true in the options of entities() or workflows().`;
    const details = { path: 'store', kind: type, unnamed };
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details, outcome: 'none' });
  }

  /** Asks the store how many states have unknown keys, and resolves with the updated `count`. */
  async updateCount(): Promise<number> {
    if (this.#isFinished) return 0;
    let count = await this.#countInStore();
    if (count > 0) {
      await this.#registerInternalKeysOnce();
      count = await this.#countInStore();
    }
    this.#isFinished ||= count === 0;
    this.#count = this.#isFinished ? 0 : count;
    return this.#count;
  }

  async #countInStore(): Promise<number> {
    return (await this.#options.store.countUnnamed?.()) ?? 0;
  }

  #registerInternalKeysOnce(): Promise<void> {
    this.#internalKeyRegistration ??= this.#registerInternalKeys().catch((error: unknown) => {
      this.#internalKeyRegistration = undefined;
      throw error;
    });
    return this.#internalKeyRegistration;
  }

  /**
   * Tells the store the keys of the records that the cluster keeps for itself, such as each shard's list of
   * reminders. The store learns an old key when it is next used, but no message ever loads these records.
   * This method writes an empty index row for each key. It doesn't load the record, because a load would make
   * the store reject the writes of the record's current owner.
   */
  async #registerInternalKeys(): Promise<void> {
    const { store, read, internalKeys } = this.#options;
    const left = internalKeys().values();
    const registerRemainingKeys = async (): Promise<void> => {
      for (const key of left) {
        if (this.#stopping.signal.aborted) return;
        const { value, events, row, fence } = await read(key);
        if (row === undefined && (value !== undefined || events.length > 0))
          await store.putRow(key, { fields: {}, places: {} }, fence);
      }
    };
    await Promise.all(Array.from({ length: concurrentReadsMax }, registerRemainingKeys));
  }
}
