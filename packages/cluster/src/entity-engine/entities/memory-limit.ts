// Limits the memory of a node's loaded entities, by passivating those that were used least recently. The memory is
// estimated from the stored sizes. The estimate misses `ctx.local`, unusual states and whatever else shares the heap, so
// a full garbage collection that leaves the heap short of room also passivates half of the entities.
//
// Above the limit, further entities wait before they start. A heap that is short of room lowers the limit for a while.
//
// The entities form a queue in the order of their loads. One that was used since it joined the queue goes to the back
// instead of being passivated (the "second chance" algorithm), so a message costs no reordering.

import type { CapacityUsage, Logger, Runtime, Timer, Unsubscribe } from '@actor/core';
import { backoffMs } from '@actor/core/plugin';
import { StartQueue } from './start-queue.ts';

/** A loaded entity. Only `MemoryLimit` changes its two numbers. */
export interface Resident {
  /** The estimate that is included in the node's total. */
  countedBytes: number;
  /** The value of `lastUsedMs` when the entity joined the queue. */
  queuedMs: number;
  readonly lastUsedMs: number;
  /** Starts to passivate the entity. Returns false if it must stay loaded for now. */
  tryPassivate(): boolean;
}

export interface MemoryLimitOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly entitiesMaxBytes: number;
}

/**
 * The fraction of the limit above which entities are passivated. It is below the fraction at which a capacity warning
 * starts, so a node that merely has more entities than memory doesn't warn.
 */
const passivationFraction = 0.75;
/**
 * The fraction of the heap's limit that a full collection may leave in use. The next collection comes only halfway to
 * the limit, so a higher fraction would be too late.
 */
const heapUsedFraction = 0.5;
/** A collection that leaves this fraction in use lets no entity start. */
const heapFullFraction = 0.85;
/** How long a collection's result holds. A heap that stays short of room is soon collected again. */
const heapShortageMs = 2_000;
const heapRecoveryFactor = 1.25;
/** A part of the limit that is too small to endanger the heap. */
const smallFraction = 1 / 16;
/** An entity that waits for its load takes about a quarter of this, with its message and its caller. */
const limitBytesPerWaitingLoad = 16_000;
const waitingLoadsMin = 1_000;
export const waitingLoadsMax = 100_000;
const entityWithStoreBytes = 6_000;
const entityWithoutStoreBytes = 1_500;
/** An entity holds its stored bytes, and the decoded state, which is usually about twice as large. */
const bytesPerStoredByte = 3;
/** The number of entities that a step examines, besides one for each that was loaded since the last step. */
const entitiesPerStep = 200;
const retryBackoff = { minMs: 10, maxMs: 1_000 };

const stuckWarning =
  'The loaded entities exceed entitiesMaxBytes, and no more of them can be passivated, so only a few more are loaded each second. They are busy, have streams, watchers or timers, or their type stays loaded. Add nodes, or raise the limit together with that of the heap.';

const heapWarning =
  'More than half of the heap is in use after a garbage collection. While that lasts, each collection passivates half of the loaded entities. Add nodes, lower entitiesMaxBytes, or raise --max-old-space-size.';

/** @param storedBytes - undefined if the entity has no store */
export const estimateEntityBytes = (storedBytes: number | undefined): number =>
  storedBytes === undefined
    ? entityWithoutStoreBytes
    : entityWithStoreBytes + bytesPerStoredByte * storedBytes;

export class MemoryLimit {
  /** How many entities of one type may load or wait for their loads. */
  readonly waitingLoadsMax: number;
  readonly starts: StartQueue<Resident>;
  readonly #options: MemoryLimitOptions;
  #heapShortage: { readonly maxBytes: number; readonly isFull: boolean; readonly timer: Timer } | undefined;
  #passivatedBytes = 0;
  readonly #queue = new Set<Resident>();
  #bytes = 0;
  /** The total that the next or running sweep must reach because the heap is short of room. */
  #heapTargetBytes = Infinity;
  #hasWarnedOfHeap = false;
  #unsubscribeFromHeap: Unsubscribe | undefined;
  #addedSinceStep = 0;
  /** The number of entities that the running sweep may still skip. */
  #skipsLeft = 0;
  /** True from when a step is scheduled until the total is low enough. */
  #isPassivating = false;
  /** True if the limit is exceeded, although the node has passivated all that it can for a while. */
  #isStuck = false;
  #retryCount = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: MemoryLimitOptions) {
    this.#options = options;
    const fittingLoads = Math.floor(options.entitiesMaxBytes / limitBytesPerWaitingLoad);
    this.waitingLoadsMax = Math.max(waitingLoadsMin, Math.min(waitingLoadsMax, fittingLoads));
    this.starts = new StartQueue({
      runtime: options.runtime,
      room: () => {
        if (this.#isStopped || this.#heapShortage?.isFull === true) return 'none';
        return this.#bytes > this.#maxBytes ? 'overdraft' : 'enough';
      },
      add: (entity, bytes) => this.add(entity, bytes),
      stepBytes: options.entitiesMaxBytes * smallFraction,
    });
  }

  add(entity: Resident, bytes: number): void {
    if (this.#isStopped) return;
    this.#unsubscribeFromHeap ??= this.#options.runtime.onHeapCollected?.((used) =>
      this.#onHeapCollected(used),
    );
    this.#addedSinceStep += 1;
    this.#enqueue(entity);
    this.#count(entity, bytes);
  }

  /** Replaces the estimate of an entity, unless it has been removed. */
  resize(entity: Resident, bytes: number): void {
    if (entity.countedBytes > 0) this.#count(entity, bytes);
  }

  remove(entity: Resident): void {
    this.#queue.delete(entity);
    this.#bytes -= entity.countedBytes;
    entity.countedBytes = 0;
    this.starts.remove(entity);
  }

  capacity(): readonly CapacityUsage[] {
    const max = this.#options.entitiesMaxBytes;
    return max === Infinity ? [] : [{ limit: 'entitiesMaxBytes', used: this.#bytes, max }];
  }

  get warnings(): readonly string[] {
    return this.#isStuck ? [stuckWarning] : [];
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#heapShortage?.timer.cancel();
    this.starts.stop();
    this.#unsubscribeFromHeap?.();
  }

  get #maxBytes(): number {
    return Math.min(this.#options.entitiesMaxBytes, this.#heapShortage?.maxBytes ?? Infinity);
  }

  get #isTooFull(): boolean {
    return this.#bytes > Math.min(this.#maxBytes * passivationFraction, this.#heapTargetBytes);
  }

  #onHeapCollected(usedBytes: number): void {
    const { runtime, logger, entitiesMaxBytes } = this.#options;
    const heapMaxBytes = runtime.heapMaxBytes?.() ?? Infinity;
    if (usedBytes <= heapMaxBytes * heapUsedFraction || this.#bytes === 0) return this.#easeHeapShortage();
    if (!this.#hasWarnedOfHeap) logger.warn({ usedBytes, heapMaxBytes }, heapWarning);
    this.#hasWarnedOfHeap = true;
    this.#heapTargetBytes = this.#bytes / 2;
    this.#setHeapShortage(
      Math.max(this.#heapTargetBytes / passivationFraction, entitiesMaxBytes * smallFraction),
      usedBytes > heapMaxBytes * heapFullFraction,
    );
    this.#sweepIfTooFull();
  }

  /** Raises the limit in steps, because the estimate has proved too low. */
  #easeHeapShortage(): void {
    if (this.#heapShortage === undefined) return;
    this.#setHeapShortage(this.#heapShortage.maxBytes * heapRecoveryFactor, false);
    this.starts.advance();
  }

  #setHeapShortage(maxBytes: number, isFull: boolean): void {
    const { runtime, entitiesMaxBytes } = this.#options;
    this.#heapShortage?.timer.cancel();
    this.#heapShortage =
      isFull || maxBytes < entitiesMaxBytes
        ? { maxBytes, isFull, timer: runtime.after(heapShortageMs, () => this.#easeHeapShortage()) }
        : undefined;
  }

  #enqueue(entity: Resident): void {
    entity.queuedMs = entity.lastUsedMs;
    this.#queue.add(entity);
  }

  #count(entity: Resident, bytes: number): void {
    this.#bytes += bytes - entity.countedBytes;
    entity.countedBytes = bytes;
    this.#sweepIfTooFull();
  }

  #sweepIfTooFull(): void {
    if (this.#isPassivating || !this.#isTooFull) return;
    this.#isPassivating = true;
    this.#addedSinceStep = 0;
    this.#retryCount = 0;
    this.#options.runtime.macrotask(this.#sweep);
  }

  /**
   * Passivates entities until the total is low enough, or for two passes over the queue, because the first may only use
   * up the second chances. Entities that are loaded meanwhile don't prolong the sweep.
   */
  readonly #sweep = (): void => {
    this.#skipsLeft = 2 * this.#queue.size;
    this.#passivatedBytes = 0;
    this.#step();
  };

  readonly #step = (): void => {
    if (this.#isStopped) return;
    const { runtime } = this.#options;
    let left = entitiesPerStep + this.#addedSinceStep;
    this.#addedSinceStep = 0;
    for (const entity of this.#queue) {
      if (!this.#isTooFull || this.#skipsLeft === 0 || (left -= 1) < 0) break;
      this.#examine(entity);
    }
    if (this.#isTooFull && this.#skipsLeft > 0) return runtime.macrotask(this.#step);
    this.#heapTargetBytes = Infinity;
    if (this.#isTooFull) this.#retryLater();
    else this.#isPassivating = this.#isStuck = false;
  };

  #examine(entity: Resident): void {
    this.#queue.delete(entity);
    const bytes = entity.countedBytes;
    if (entity.lastUsedMs === entity.queuedMs && entity.tryPassivate()) {
      this.#passivatedBytes += bytes;
      this.remove(entity);
    } else {
      this.#skipsLeft -= 1;
      this.#enqueue(entity);
    }
  }

  /** Waits for entities to finish their work. The wait starts short, because most are busy only for one write, and stays short while sweeps make room for waiting entities. */
  #retryLater(): void {
    const { runtime, logger, entitiesMaxBytes } = this.#options;
    if (!this.starts.isEmpty && this.#passivatedBytes >= this.#maxBytes * smallFraction) this.#retryCount = 0;
    const retryMs = backoffMs(retryBackoff, (this.#retryCount += 1));
    const isStuck = retryMs === retryBackoff.maxMs && this.#bytes > entitiesMaxBytes;
    if (isStuck && !this.#isStuck) logger.warn({ bytes: this.#bytes, entitiesMaxBytes }, stuckWarning);
    this.#isStuck = isStuck;
    this.#timer = runtime.after(retryMs, this.#sweep);
  }
}
