// Reads the identities of this node's stores, and polls those that can tell their copies apart. Polling is the only
// way to notice a failover, because a connection to a pooler survives it.

import { pause, type StoreIdentity } from '@actor/core/plugin';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { tellsCopiesApart } from '../persistence/store-copy.ts';
import type { EngineContext } from '../context/engine-context.ts';

export type IdentifiedStore = Pick<StoreAdapter, 'identify'>;

/**
 * Is called after each successful read, before its callers continue.
 * @param mayHaveLostWrites - true if the id or the history differs from the previous read
 */
type IdentityListener = (store: IdentifiedStore, identity: StoreIdentity, mayHaveLostWrites: boolean) => void;

interface Reads {
  last?: StoreIdentity;
  /** Resolves when the read in flight has ended. */
  current: Promise<unknown>;
  /** The read that follows the one in flight. All callers that arrive meanwhile share it. */
  next?: Promise<StoreIdentity | undefined> | undefined;
  isPolled?: boolean;
}

const pollIntervalMs = 2_000;

export class StoreIdentities {
  readonly #context: EngineContext;
  readonly #onRead: IdentityListener;
  readonly #readsByStore = new WeakMap<IdentifiedStore, Reads>();
  readonly #stopController = new AbortController();

  constructor(context: EngineContext, onRead: IdentityListener) {
    this.#context = context;
    this.#onRead = onRead;
  }

  /**
   * Resolves with an identity that was read after this call, or with undefined if the store has none. Each store has
   * at most one read in flight.
   * @throws any error of the store.
   */
  read(store: IdentifiedStore): Promise<StoreIdentity | undefined> {
    const reads = this.#readsOf(store);
    return (reads.next ??= reads.current.then(() => {
      reads.next = undefined;
      const reading = this.#identify(store, reads);
      reads.current = reading.catch(() => {});
      return reading;
    }));
  }

  /** Reads the store's identity periodically until the node stops. Further calls for the same store do nothing. */
  async poll(store: IdentifiedStore): Promise<void> {
    const { runtime, logger } = this.#context;
    const { signal } = this.#stopController;
    const reads = this.#readsOf(store);
    if (reads.isPolled === true || store.identify === undefined) return;
    reads.isPolled = true;
    // The store's health check reports an outage.
    const read = (): Promise<unknown> =>
      this.read(store).catch((err: unknown) => logger.debug({ err }, 'failed to identify a store'));
    if (reads.last === undefined) await read();
    while (reads.last === undefined || tellsCopiesApart(reads.last)) {
      await pause(runtime, pollIntervalMs, signal);
      if (signal.aborted) return;
      await read();
    }
  }

  stop(): void {
    this.#stopController.abort();
  }

  #readsOf(store: IdentifiedStore): Reads {
    const reads = this.#readsByStore.get(store) ?? { current: Promise.resolve() };
    this.#readsByStore.set(store, reads);
    return reads;
  }

  async #identify(store: IdentifiedStore, reads: Reads): Promise<StoreIdentity | undefined> {
    const { logger } = this.#context;
    const identity = await store.identify?.();
    if (identity === undefined || this.#stopController.signal.aborted) return identity;
    const { last: before = identity } = reads;
    reads.last = identity;
    const mayHaveLostWrites = identity.id !== before.id || identity.history !== before.history;
    if (mayHaveLostWrites)
      logger.warn({ from: before, to: identity }, 'a store may have lost writes; loading its entities again');
    this.#onRead(store, identity, mayHaveLostWrites);
    return identity;
  }
}
