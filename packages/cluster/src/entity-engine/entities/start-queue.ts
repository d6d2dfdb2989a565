// Holds the entities of a node whose states are loaded, until the memory limit has room for them to start.
//
// Some entities at a time may start without room, because those that hold the memory may be waiting for them in ways
// that no request shows.

import type { Runtime, Timer } from '@actor/core';

export interface StartQueueOptions<E> {
  readonly runtime: Runtime;
  /** How much memory the node has left. With `overdraft`, only the few entities above the limit may start. */
  readonly room: () => 'enough' | 'overdraft' | 'none';
  /** Counts an entity that starts. */
  readonly add: (entity: E, bytes: number) => void;
  /** After this many bytes, the queue yields to the event loop, which reports the garbage collections that they caused. */
  readonly stepBytes: number;
}

/**
 * How many entities may start above the limit. Small ones may be more, up to `smallOverdraftsMaxBytes` together. Each
 * keeps its place until it is removed, or for `overdraftMs`.
 */
const overdraftsMax = 4;
const smallOverdraftsMaxBytes = 1_000_000;
const overdraftMs = 1_000;

export class StartQueue<E> {
  readonly #options: StartQueueOptions<E>;
  readonly #waiting = new Map<E, { readonly bytes: number; readonly start: () => void }>();
  readonly #overdrafts = new Map<E, { readonly bytes: number; readonly timer: Timer }>();
  #overdraftBytes = 0;
  #bytesInStep = 0;

  constructor(options: StartQueueOptions<E>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Resolves when the entity has been counted, or removed. */
  wait(entity: E, bytes: number): Promise<void> {
    return new Promise((start) => {
      this.#waiting.set(entity, { bytes, start });
      this.advance();
    });
  }

  /** Starts an entity at once if it is waiting. */
  expedite(entity: E): void {
    const waiting = this.#waiting.get(entity);
    if (waiting === undefined) return;
    this.#waiting.delete(entity);
    this.#options.add(entity, waiting.bytes);
    waiting.start();
  }

  /** Call it when any entity has left the node's memory. */
  remove(entity: E): void {
    this.#waiting.get(entity)?.start();
    this.#waiting.delete(entity);
    this.#endOverdraft(entity);
  }

  /** Starts the entities for which there is room. */
  advance(): void {
    const { runtime, room, stepBytes } = this.#options;
    for (const [entity, { bytes }] of this.#waiting) {
      const left = room();
      if (left === 'none' || this.#bytesInStep > stepBytes) return;
      if (left === 'overdraft' && !this.#overdrafts.has(entity)) {
        const isSmall = this.#overdraftBytes + bytes <= smallOverdraftsMaxBytes;
        if (this.#overdrafts.size >= overdraftsMax && !isSmall) return;
        const timer = runtime.after(overdraftMs, () => this.#endOverdraft(entity));
        this.#overdrafts.set(entity, { bytes, timer });
        this.#overdraftBytes += bytes;
      }
      this.expedite(entity);
      this.#bytesInStep += bytes;
      if (this.#bytesInStep > stepBytes) runtime.macrotask(this.#nextStep);
    }
  }

  stop(): void {
    for (const { timer } of this.#overdrafts.values()) timer.cancel();
  }

  #endOverdraft(entity: E): void {
    const overdraft = this.#overdrafts.get(entity);
    overdraft?.timer.cancel();
    this.#overdraftBytes -= overdraft?.bytes ?? 0;
    this.#overdrafts.delete(entity);
    this.advance();
  }

  readonly #nextStep = (): void => {
    this.#bytesInStep = 0;
    this.advance();
  };
}
