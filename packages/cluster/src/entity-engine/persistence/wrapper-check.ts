// Warns about a store wrapper that changes keys or values, for example to encrypt them, but exposes the
// `index` of the wrapped store unchanged. Reminders and index rows bypass such a wrapper. A wrapper that only
// observes calls is harmless, so the check reads a write back from the wrapped store and compares the bytes.
//
// The node can only warn. It can't send index data through the wrapper, because the wrapped store must be
// able to read rows and due times. It can't ignore the index either, because that would lose the reminders
// that are already stored there.

import type { Logger, StateStore } from '@actor/core';
import { type Fence, kindOfKey } from '@actor/core/plugin';

export class WrapperCheck {
  readonly #wrapperStore: StateStore;
  readonly #wrappedStores: readonly StateStore[];
  readonly #logger: Logger;
  /**
   * The write methods that have been checked or are being checked, as strings of the form
   * `"method entityType"`.
   */
  readonly #checkedCalls = new Set<string>();
  /** The keys that are currently being read from the wrapped store for a check. */
  readonly #keysBeingRead = new Set<string>();
  readonly #bypassedEntityTypes = new Set<string>();

  /**
   * Creates the check for one store.
   * @param inner - the stores that `outer` may wrap. The caller may add more to the array later.
   */
  constructor(outer: StateStore, inner: readonly StateStore[], logger: Logger) {
    this.#wrapperStore = outer;
    this.#wrappedStores = inner;
    this.#logger = logger;
  }

  get warnings(): readonly string[] {
    return Array.from(this.#bypassedEntityTypes, bypassWarning);
  }

  /**
   * Checks in the background that a successful write reached the wrapped store unchanged. Each write method
   * is checked once for each entity type.
   */
  checkWrite(call: 'save' | 'append', key: string, bytes: Uint8Array, fence: Fence): void {
    const inner = this.#findStoreWithExposedIndex();
    const type = inner && kindOfKey(key);
    if (inner === undefined || type === undefined) return;
    const pair = `${call} ${type}`;
    if (this.#checkedCalls.has(pair)) return;
    this.#checkedCalls.add(pair);
    this.#keysBeingRead.add(key);
    void isStoredAsGiven(inner, { call, key, bytes: Uint8Array.from(bytes), fence }).then((isSame) => {
      const isConclusive = this.#keysBeingRead.delete(key) && isSame !== undefined;
      if (!isConclusive) this.#checkedCalls.delete(pair);
      if (!isConclusive || isSame || this.#bypassedEntityTypes.has(type)) return;
      this.#bypassedEntityTypes.add(type);
      this.#logger.warn({ entities: type }, bypassWarning(type));
    });
  }

  /**
   * Cancels a running check of a key that is about to be deleted. The missing value would otherwise look like
   * a change by the wrapper.
   */
  cancelCheck(key: string): void {
    this.#keysBeingRead.delete(key);
  }

  /** Returns the inner store whose index the wrapper exposes as its own. */
  #findStoreWithExposedIndex(): StateStore | undefined {
    for (const store of this.#wrappedStores)
      if (
        store !== this.#wrapperStore &&
        store.index !== undefined &&
        store.index === this.#wrapperStore.index
      )
        return store;
    return undefined;
  }
}

interface CheckedWrite {
  readonly call: 'save' | 'append';
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly fence: Fence;
}

/**
 * Resolves with whether the store holds exactly the bytes of the write. Resolves with undefined if the read
 * failed, or if a later write has replaced those bytes.
 */
async function isStoredAsGiven(store: StateStore, write: CheckedWrite): Promise<boolean | undefined> {
  try {
    const stored = await store.read(write.key);
    if (stored === undefined || stored.fence.version > write.fence.version) return undefined;
    const bytes = write.call === 'save' ? stored.value : stored.events.at(-1);
    return bytes !== undefined && Buffer.compare(bytes, write.bytes) === 0;
  } catch {
    return undefined;
  }
}

const bypassWarning = (type: string): string =>
  `The store of "${type}" has a wrapper that changes keys or values, but reminders and index rows bypass it and are stored unchanged. Wrap the store's index too, or hide it.`;
