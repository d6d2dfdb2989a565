// Decides when the entities of one type may load and start, so that they stay within the node's memory limit.
//
// A state's size is unknown until it is loaded, and its stored bytes are much smaller than the decoded state. So a few
// entities load at a time, and each keeps its place until the limit has room for it. The others wait without a state.
// An entity that a running handler waits for passes both queues, because that handler may hold the memory.

import { ActorError } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import { estimateEntityBytes, type MemoryLimit, type Resident } from './memory-limit.ts';

/** The store adapter has the same limit, so this one slows down no load while there is room. */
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
  readonly #limit: MemoryLimit;
  /** The entities that have been activated, and haven't finished their first load. */
  readonly #unloaded = new Set<LoadingEntity>();
  readonly #loading = new Set<LoadingEntity>();
  readonly #waiting = new Map<LoadingEntity, () => void>();

  constructor(limit: MemoryLimit) {
    this.#limit = limit;
  }

  /** True if no further entity may wait, except for a running handler. */
  get isFull(): boolean {
    return this.#unloaded.size >= this.#limit.waitingLoadsMax;
  }

  /** True while entities wait for memory, and not just for the store. */
  get isShortOfMemory(): boolean {
    return !this.#limit.starts.isEmpty;
  }

  /** Counts a new activation. @param first - the message that has caused it */
  add(entity: LoadingEntity, first: Envelope | undefined): void {
    entity.isAwaitedByHandler = isAwaitedByHandler(first);
    this.#unloaded.add(entity);
  }

  /** Runs the load when it is the entity's turn. The load calls `admit` before it decodes the state. */
  async load<T>(entity: LoadingEntity, load: () => Promise<T>): Promise<T> {
    if (entity.isAwaitedByHandler || this.#loading.size < concurrentLoadsMax) this.#loading.add(entity);
    else await new Promise<void>((resolve) => this.#waiting.set(entity, resolve));
    try {
      return await load();
    } finally {
      this.#endLoad(entity);
    }
  }

  /** Resolves once the limit has counted the entity, or its activation is over. */
  async admit(entity: LoadingEntity, storedBytes: number): Promise<void> {
    if (!this.#loading.has(entity)) return;
    if (entity.isAwaitedByHandler) this.#limit.add(entity, estimateEntityBytes(storedBytes));
    else await this.#limit.starts.wait(entity, this, estimateEntityBytes(storedBytes));
  }

  /** Lets an entity pass, because a running handler has sent it a request. */
  expedite(entity: LoadingEntity): void {
    entity.isAwaitedByHandler = true;
    if (this.#waiting.has(entity)) this.#startLoad(entity);
    this.#limit.starts.expedite(entity);
  }

  /** Ends the waits of an entity whose activation is over. Its load then finds that it isn't needed. */
  remove(entity: LoadingEntity): void {
    this.#waiting.get(entity)?.();
    this.#waiting.delete(entity);
    this.#endLoad(entity);
  }

  #startLoad(entity: LoadingEntity): void {
    this.#loading.add(entity);
    this.#waiting.get(entity)?.();
    this.#waiting.delete(entity);
  }

  #endLoad(entity: LoadingEntity): void {
    this.#unloaded.delete(entity);
    if (!this.#loading.delete(entity) || this.#loading.size >= concurrentLoadsMax) return;
    const [next] = this.#waiting.keys();
    if (next !== undefined) this.#startLoad(next);
  }
}
