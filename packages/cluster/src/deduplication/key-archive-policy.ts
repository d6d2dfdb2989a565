// Decides whether the entities of one type may move older deduplication keys out of their states into
// separate store items, and how long those items are retained. If moving is not allowed, each entity holds a
// limited number of keys in its state.

import type { Actor, Logger, Runtime } from '@actor/core';
import type { StoreAdapter } from '../persistence/store-adapter.ts';

/** What the application has configured for one entity type. */
export interface KeyRetention {
  /** The entity option `deduplicateForMs`. */
  readonly retentionMs: number | undefined;
  /** True if the actor sets `receiptsMax`, which retains its keys by count. */
  readonly isRetainedByCount: boolean;
  /** True if the keys that callers pass expire even while they are among the newest. */
  readonly isRetainedByTimeOnly: boolean;
}

export interface KeyArchivePolicyOptions extends KeyRetention {
  readonly store: StoreAdapter;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export function keyRetentionOf({
  actor,
  deduplicateForMs,
  deduplicateBy,
}: {
  readonly actor: Actor;
  readonly deduplicateForMs?: number | undefined;
  readonly deduplicateBy?: string | undefined;
}): KeyRetention {
  const isRetainedByCount = actor.definition.receiptsMax !== undefined;
  return {
    retentionMs: deduplicateForMs,
    isRetainedByCount,
    isRetainedByTimeOnly: deduplicateBy === 'time' && !isRetainedByCount,
  };
}

const diskRetentionMs = 86_400_000;
const memoryRetentionMs = 3_600_000;
/**
 * The fraction of `totalMaxBytes` above which no more deduplication keys are moved into a store. The
 * remaining space is reserved for states.
 */
const storeUsageFractionMax = 0.5;
/**
 * The time span that one group of keys (a window) covers, as a fraction of the retention time. Shorter
 * windows make lookups more expensive, because a lookup checks every unexpired window.
 */
const windowToRetentionRatio = 0.5;
/** The time between two checks of a store that doesn't accept items. */
const storeCheckIntervalMs = 10_000;
const warningIntervalMs = 600_000;

export class KeyArchivePolicy {
  readonly #options: KeyArchivePolicyOptions;
  #acceptsItems = false;
  #hasWarnedOfWrapper = false;
  #checkedAtMs = -Infinity;
  #warnedAtMs = -Infinity;

  constructor(options: KeyArchivePolicyOptions) {
    this.#options = options;
  }

  get retentionMs(): number {
    const { retentionMs, store } = this.#options;
    return retentionMs ?? (store.isHeldInMemory ? memoryRetentionMs : diskRetentionMs);
  }

  get isRetainedByTimeOnly(): boolean {
    return this.#options.isRetainedByTimeOnly;
  }

  /** Returns the expiry time of the window for keys that are stored now. */
  currentWindowMs(): number {
    const lengthMs = Math.ceil(this.retentionMs * windowToRetentionRatio);
    return Math.ceil((this.#options.runtime.wallMs() + this.retentionMs) / lengthMs) * lengthMs;
  }

  /**
   * True if a save inside the application's transaction may also move deduplication keys. It is false if the
   * application has wrapped the store, because there is no way to check in advance that the wrapper's
   * `saveWithin` passes the keys on.
   */
  get allowsTransactions(): boolean {
    return !this.#options.store.isWrapped;
  }

  /** Returns true if a write may move keys now. The first call starts a check of the store, and returns false. */
  allowsKeyArchiving(): boolean {
    const { store, isRetainedByCount } = this.#options;
    if (isRetainedByCount || store.queueStore === undefined) return false;
    if (!this.#acceptsItems) void this.#checkStore();
    return this.#acceptsItems && this.#hasStoreCapacity();
  }

  async #checkStore(): Promise<void> {
    const { store, runtime, logger } = this.#options;
    if (runtime.monotonicMs() - this.#checkedAtMs < storeCheckIntervalMs) return;
    this.#checkedAtMs = runtime.monotonicMs();
    if (await store.supportsOutbox()) this.#acceptsItems = true;
    const err = store.transformError;
    if (err === undefined || this.#hasWarnedOfWrapper) return;
    this.#hasWarnedOfWrapper = true;
    logger.warn(
      { err },
      'a store wrapper transforms states but not items, so entities store only their last 1,000 deduplication keys',
    );
  }

  #hasStoreCapacity(): boolean {
    const { store, runtime, logger } = this.#options;
    const usage = store.sizeUsage();
    if (usage === undefined || usage.used < usage.max * storeUsageFractionMax) return true;
    const nowMs = runtime.monotonicMs();
    if (nowMs - this.#warnedAtMs < warningIntervalMs) return false;
    this.#warnedAtMs = nowMs;
    logger.warn(
      { usedBytes: usage.used, totalMaxBytes: usage.max },
      'the store is half full, so entities store only their last 1,000 deduplication keys; raise totalMaxBytes, or lower deduplicateForMs',
    );
    return false;
  }
}
