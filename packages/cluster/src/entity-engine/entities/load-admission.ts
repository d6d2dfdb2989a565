// Decides when the entities of one type may load and start, so that they neither flood the store nor exceed the node's
// memory limit.
//
// A state's size is unknown until it is loaded, and its stored bytes are much smaller than the decoded state. So a few
// entities load at a time, and each keeps its place until the limit has room for it. The others wait without a state.
// An entity that a running handler waits for has its own queue and waits for no memory, because that handler may hold it.

import { ActorError, type CapacityUsage } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import { estimateEntityBytes, type MemoryLimit, type Resident, waitingLoadsMax } from './memory-limit.ts';

/** A node that takes over shards may have thousands of entities to load. */
const concurrentLoadsMax = 100;

export const isAwaitedByHandler = (envelope: Envelope | undefined): boolean =>
  envelope?.reply?.cause !== undefined;

export const memoryFullError = (): ActorError =>
  new ActorError(
    'ACTOR_MAILBOX_FULL',
    'The node has no memory for loading the entity, because of entitiesMaxBytes. Retry later, add nodes, or raise the limit together with that of the heap.',
    { outcome: 'none' },
  );

export interface LoadingEntity extends Resident {
  /** True once a running handler has sent it a request. */
  isAwaitedByHandler: boolean;
}

export class LoadAdmission {
  readonly #limit: MemoryLimit | undefined;
  /** The entities that have been activated, and haven't finished their first load, or are repeating it. */
  readonly #unloaded = new Set<LoadingEntity>();
  readonly #ordinary = new LoadQueue();
  readonly #awaited = new LoadQueue();

  /** @param limit - undefined if the memory of the entities is not limited */
  constructor(limit: MemoryLimit | undefined) {
    this.#limit = limit;
  }

  /** True if no further entity may wait, except for a running handler. */
  get isFull(): boolean {
    return this.#unloaded.size >= this.#unloadedMax;
  }

  /** True while entities wait for memory, and not just for the store. */
  get isShortOfMemory(): boolean {
    return this.#limit?.starts.isEmpty === false;
  }

  get #unloadedMax(): number {
    return this.#limit?.waitingLoadsMax ?? waitingLoadsMax;
  }

  capacity(type: string): CapacityUsage {
    const used = this.#ordinary.waitingCount + this.#awaited.waitingCount;
    return { limit: 'store.waitingLoads', scope: type, used, max: this.#unloadedMax };
  }

  /** Counts a new activation. @param first - the message that has caused it */
  add(entity: LoadingEntity, first: Envelope | undefined): void {
    entity.isAwaitedByHandler = isAwaitedByHandler(first);
    this.#unloaded.add(entity);
  }

  /** Runs the load when it is the entity's turn. The load calls `admit` before it decodes the state. */
  async load<T>(entity: LoadingEntity, load: () => Promise<T>): Promise<T> {
    this.#unloaded.add(entity);
    const queue = entity.isAwaitedByHandler ? this.#awaited : this.#ordinary;
    if (!queue.tryStart(entity)) await new Promise<void>((resolve) => queue.wait(entity, resolve));
    try {
      return await load();
    } finally {
      this.#unloaded.delete(entity);
      this.#ordinary.end(entity);
      this.#awaited.end(entity);
    }
  }

  /** Resolves once the limit has counted the entity, or its activation is over. */
  admit(entity: LoadingEntity, storedBytes: number): Promise<void> | void {
    if (!this.#unloaded.has(entity)) return;
    const bytes = estimateEntityBytes(storedBytes);
    return entity.isAwaitedByHandler
      ? this.#limit?.add(entity, bytes)
      : this.#limit?.starts.wait(entity, this, bytes);
  }

  /** Lets an entity pass the ordinary ones, because a running handler has sent it a request. */
  expedite(entity: LoadingEntity): void {
    entity.isAwaitedByHandler = true;
    const start = this.#ordinary.takeWaiting(entity);
    if (start === undefined) this.#limit?.starts.expedite(entity);
    else if (this.#awaited.tryStart(entity)) start();
    else this.#awaited.wait(entity, start);
  }

  /**
   * Ends the wait of an entity whose activation is over. Its load then finds that it isn't needed. A load that has
   * started keeps its place, because the store is still busy with it.
   */
  remove(entity: LoadingEntity): void {
    this.#unloaded.delete(entity);
    (this.#ordinary.takeWaiting(entity) ?? this.#awaited.takeWaiting(entity))?.();
  }
}

/** Lets `concurrentLoadsMax` entities load at a time, in the order of their arrival. */
class LoadQueue {
  readonly #loading = new Set<LoadingEntity>();
  readonly #waiting = new Map<LoadingEntity, () => void>();
  /** A new iterator would pass over all deleted entries again. */
  readonly #order = this.#waiting.keys();

  get waitingCount(): number {
    return this.#waiting.size;
  }

  tryStart(entity: LoadingEntity): boolean {
    const hasRoom = this.#loading.size < concurrentLoadsMax;
    if (hasRoom) this.#loading.add(entity);
    return hasRoom;
  }

  wait(entity: LoadingEntity, start: () => void): void {
    this.#waiting.set(entity, start);
  }

  /** Ends the entity's wait, if it waits, and returns the function that starts its load. */
  takeWaiting(entity: LoadingEntity): (() => void) | undefined {
    const start = this.#waiting.get(entity);
    this.#waiting.delete(entity);
    return start;
  }

  /** Frees the entity's place, if it has one. */
  end(entity: LoadingEntity): void {
    const next =
      this.#loading.delete(entity) && this.#waiting.size > 0 ? this.#order.next().value : undefined;
    if (next !== undefined && this.tryStart(next)) this.takeWaiting(next)?.();
  }
}
