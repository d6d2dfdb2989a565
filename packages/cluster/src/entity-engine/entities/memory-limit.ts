// Limits the memory of a node's loaded entities, by passivating those that were used least recently. The memory is
// estimated from the stored sizes and never measured, so a node decides the same in a simulation as in production.
//
// The entities form a queue in the order of their loads. One that was used since it joined the queue goes to the back
// instead of being passivated (the "second chance" algorithm), so a message costs no reordering.

import type { CapacityUsage, Logger, Runtime, Timer } from '@actor/core';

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
const entityWithStoreBytes = 6_000;
const entityWithoutStoreBytes = 1_500;
/** An entity holds its stored bytes, and the decoded state, which is usually about twice as large. */
const bytesPerStoredByte = 3;
/** The number of entities that a step examines, besides one for each that was loaded since the last step. */
const entitiesPerStep = 200;
const retryMinMs = 10;
const retryMaxMs = 1_000;

const stuckWarning =
  'The loaded entities exceed entitiesMaxBytes, and no more of them can be passivated. They are busy, have streams, watchers or timers, or their type stays loaded. Add nodes, or raise the limit together with that of the heap.';

/** @param storedBytes - undefined if the entity has no store */
export const estimateEntityBytes = (storedBytes: number | undefined): number =>
  storedBytes === undefined
    ? entityWithoutStoreBytes
    : entityWithStoreBytes + bytesPerStoredByte * storedBytes;

export class MemoryLimit {
  readonly #options: MemoryLimitOptions;
  readonly #queue = new Set<Resident>();
  #bytes = 0;
  #addedSinceStep = 0;
  /** The number of entities in a row that could not be passivated. */
  #skippedCount = 0;
  /** True from when a step is scheduled until the total is low enough. */
  #isPassivating = false;
  /** True if the limit is exceeded, although the node has passivated all that it can for a while. */
  #isStuck = false;
  #retryMs = retryMinMs;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: MemoryLimitOptions) {
    this.#options = options;
  }

  add(entity: Resident, bytes: number): void {
    if (this.#options.entitiesMaxBytes === Infinity) return;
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
  }

  get #isTooFull(): boolean {
    return this.#bytes > this.#options.entitiesMaxBytes * passivationFraction;
  }

  #enqueue(entity: Resident): void {
    entity.queuedMs = entity.lastUsedMs;
    this.#queue.add(entity);
  }

  #count(entity: Resident, bytes: number): void {
    this.#bytes += bytes - entity.countedBytes;
    entity.countedBytes = bytes;
    if (this.#isPassivating || !this.#isTooFull) return;
    this.#isPassivating = true;
    this.#addedSinceStep = this.#skippedCount = 0;
    this.#retryMs = retryMinMs;
    this.#options.runtime.macrotask(this.#step);
  }

  readonly #step = (): void => {
    if (this.#isStopped) return;
    const { runtime } = this.#options;
    let left = entitiesPerStep + this.#addedSinceStep;
    this.#addedSinceStep = 0;
    for (const entity of this.#queue) {
      if (!this.#isTooFull || this.#hasSkippedAll || (left -= 1) < 0) break;
      this.#examine(entity);
    }
    if (!this.#isTooFull) this.#isPassivating = this.#isStuck = false;
    else if (!this.#hasSkippedAll) runtime.macrotask(this.#step);
    else this.#retryLater();
  };

  /** The first pass over the queue may only have used up the second chances. */
  get #hasSkippedAll(): boolean {
    return this.#skippedCount >= 2 * this.#queue.size;
  }

  #examine(entity: Resident): void {
    this.#queue.delete(entity);
    if (entity.lastUsedMs === entity.queuedMs && entity.tryPassivate()) {
      this.#skippedCount = 0;
      this.remove(entity);
    } else {
      this.#skippedCount += 1;
      this.#enqueue(entity);
    }
  }

  /** Waits for entities to finish their work. The wait starts short, because most are busy only for one write. */
  #retryLater(): void {
    const { runtime, logger, entitiesMaxBytes } = this.#options;
    const isStuck = this.#retryMs === retryMaxMs && this.#bytes > entitiesMaxBytes;
    if (isStuck && !this.#isStuck) logger.warn({ bytes: this.#bytes, entitiesMaxBytes }, stuckWarning);
    this.#isStuck = isStuck;
    this.#skippedCount = 0;
    this.#timer = runtime.after(this.#retryMs, this.#step);
    this.#retryMs = Math.min(2 * this.#retryMs, retryMaxMs);
  }
}
