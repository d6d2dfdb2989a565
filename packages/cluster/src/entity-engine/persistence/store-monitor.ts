// Monitors the calls to one state store for health and capacity reports. It tracks values that approach their
// size limit, and recent failures.

import { isStoreFull } from '@actor/core/internal';
import { type Logger, type CapacityUsage, isActorError, type Runtime, storeFailureOf } from '@actor/core';
import { eventHeadBytes, kindOfKey, type StateTimes, type StoredState } from '@actor/core/plugin';
import { remindersMaxFraction } from './contributors.ts';
import type { CallObserver } from '../../primitives/store-calls.ts';

/**
 * The fraction of the size limit from which a value's size is tracked. Ignoring smaller values keeps ordinary
 * saves cheap.
 */
const trackedSizeFractionMin = 0.25;
const trackedKeysMax = 100;
/**
 * How long the size of a value is remembered. Sizes expire because an entity may move to another node and
 * shrink there without this node noticing.
 */
const sizeRetentionMs = 3_600_000;
const failureRetentionMs = 60_000;
const failedKeysMax = 10_000;

export class StoreMonitor {
  readonly keyFailures: KeyFailures;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #valueSizes: LargeValueTracker;
  readonly #reminderSizes: LargeValueTracker;
  #storeFullFailure: RecentFailure | undefined;
  #writeOutage: RecentFailure | undefined;
  #loadOutage: RecentFailure | undefined;

  constructor(runtime: Runtime, logger: Logger, valueMaxBytes: number) {
    this.#logger = logger;
    this.keyFailures = new KeyFailures(runtime);
    this.#runtime = runtime;
    this.#valueSizes = new LargeValueTracker(runtime, 'store.valueMaxBytes', valueMaxBytes);
    this.#reminderSizes = new LargeValueTracker(
      runtime,
      'reminders.bytes',
      valueMaxBytes * remindersMaxFraction,
    );
  }

  capacity(): readonly CapacityUsage[] {
    return [...this.#valueSizes.capacity(), ...this.#reminderSizes.capacity()];
  }

  get warnings(): readonly string[] {
    const nowMs = this.#runtime.monotonicMs();
    return [this.#storeFullFailure, this.#writeOutage, this.#loadOutage].flatMap((failure) =>
      failure !== undefined && nowMs < failure.untilMs ? failure.warning : [],
    );
  }

  recordLoad(key: string, { events, times }: StoredState, valueBytes: number): void {
    this.keyFailures.recordSuccess(key);
    this.recordSave(key, valueBytes);
    for (const event of events) this.recordAppend(key, event.length);
    this.recordReminderWrite(key, times);
  }

  recordSave(key: string, bytes: number): void {
    this.#valueSizes.set(key, bytes);
  }

  /**
   * Adds the size of an appended event to the tracked size of a per-shard record, such as a shard's list of
   * remembered entities. The events of such a record may take as much space as its snapshot. An entity's events are
   * ignored, because an entity writes snapshots often enough to keep its tracked size accurate.
   */
  recordAppend(key: string, bytes: number): void {
    const before = this.#valueSizes.get(key);
    if (before !== undefined && isShardList(key)) this.#valueSizes.set(key, before + bytes + eventHeadBytes);
  }

  recordReminderWrite(key: string, times: StateTimes | undefined): void {
    if (times !== undefined) this.#reminderSizes.set(key, times.wake?.notes.length ?? 0);
  }

  loadObserver(key: string): CallObserver {
    return {
      succeeded: () => (this.#loadOutage = undefined),
      failed: (error) => {
        this.keyFailures.recordFailure(key);
        const failure = storeFailureOf(error);
        if (failure !== undefined) this.#loadOutage = this.#createFailure(key, failure, 'load');
      },
    };
  }

  recordWriteSuccess(key: string): void {
    this.keyFailures.recordSuccess(key);
    // Clear only the outage warning. A full store still accepts writes that don't grow it, so a success
    // doesn't show that it has space again.
    this.#writeOutage = undefined;
  }

  recordWriteFailure(key: string, error: unknown): void {
    this.keyFailures.recordFailure(key);
    if (storeFailureOf(error) === 'unavailable')
      this.#writeOutage = this.#createFailure(key, 'unavailable', 'write');
    // A custom store reports a value that is too large only by naming its limit.
    const { limitBytes, isValueTooLarge } = isActorError(error) ? error.details : {};
    const isTooLarge = limitBytes === this.#valueSizes.maxBytes && isValueTooLarge !== false;
    if (isTooLarge || !isStoreFull(error)) return;
    if (this.#runtime.monotonicMs() >= (this.#storeFullFailure?.untilMs ?? -Infinity))
      this.#logger.warn({ err: error }, 'the store is full; the work that it rejects waits and is retried');
    this.#storeFullFailure = this.#createFailure(key, 'full', 'write');
  }

  #createFailure(key: string, condition: string, call: 'load' | 'write'): RecentFailure {
    const warning = `The store of "${entityTypeOf(key)}" is ${condition}: a ${call} failed within the last minute.`;
    return { warning, untilMs: this.#runtime.monotonicMs() + failureRetentionMs };
  }
}

interface RecentFailure {
  readonly warning: string;
  readonly untilMs: number;
}

/** Tracks the keys whose recent sizes are closest to a size limit, for capacity reports. */
class LargeValueTracker {
  readonly maxBytes: number;
  readonly trackedMinBytes: number;
  readonly #runtime: Runtime;
  readonly #limitName: string;
  readonly #sizes = new Map<string, { readonly bytes: number; readonly untilMs: number }>();

  constructor(runtime: Runtime, limit: string, maxBytes: number) {
    this.maxBytes = maxBytes;
    this.trackedMinBytes = maxBytes * trackedSizeFractionMin;
    this.#runtime = runtime;
    this.#limitName = limit;
  }

  get(key: string): number | undefined {
    return this.#sizes.size === 0 ? undefined : this.#sizes.get(key)?.bytes;
  }

  set(key: string, bytes: number): void {
    const sizes = this.#sizes;
    if (bytes < this.trackedMinBytes) {
      if (sizes.size > 0) sizes.delete(key);
      return;
    }
    sizes.set(key, { bytes, untilMs: this.#runtime.monotonicMs() + sizeRetentionMs });
    if (sizes.size <= trackedKeysMax) return;
    const [smallest] = [...sizes].reduce((a, b) => (b[1].bytes < a[1].bytes ? b : a));
    sizes.delete(smallest);
  }

  capacity(): readonly CapacityUsage[] {
    const nowMs = this.#runtime.monotonicMs();
    for (const [key, { untilMs }] of this.#sizes) if (untilMs <= nowMs) this.#sizes.delete(key);
    const [limit, max] = [this.#limitName, this.maxBytes];
    return Array.from(this.#sizes, ([key, { bytes }]) => ({
      limit,
      scope: entityTypeOf(key),
      used: bytes,
      max,
    }));
  }
}

/**
 * Returns true for the key of a record that belongs to a whole shard, such as the shard's list of reminders.
 * Such a key has the form `type:shard` or `type:shard:name`, whereas an entity's key is `type/id`.
 */
const isShardList = (key: string): boolean => kindOfKey(key) === undefined;

const entityTypeOf = (key: string): string => kindOfKey(key) ?? key.replace(/:(\d+(:\w+)?|shards)$/, '');

/** Remembers when the store has last failed each key, so that the expiry of a workflow run can wait for its callers. */
class KeyFailures {
  readonly #runtime: Runtime;
  /** The oldest entry comes first. */
  readonly #failures = new Map<string, { readonly atMs: number; readonly hasEnded: boolean }>();
  /** The time of the newest evicted entry, which stands in for all keys without one. */
  #evictedMs = -Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns the wall-clock time of the key's last failed load or write, or of the first success after that. */
  lastMs(key: string): number {
    return this.#failures.get(key)?.atMs ?? this.#evictedMs;
  }

  recordFailure(key: string): void {
    this.#record(key, false);
  }

  recordSuccess(key: string): void {
    if (this.#failures.get(key)?.hasEnded === false) this.#record(key, true);
  }

  #record(key: string, hasEnded: boolean): void {
    this.#failures.delete(key);
    this.#failures.set(key, { atMs: this.#runtime.wallMs(), hasEnded });
    for (const [oldest, { atMs }] of this.#failures) {
      if (this.#failures.size <= failedKeysMax) return;
      this.#failures.delete(oldest);
      this.#evictedMs = atMs;
    }
  }
}
