// Holds the entities of a node whose states are loaded, until the memory limit has room for them to start. The entity
// types take turns, so that a fan-out to one type doesn't keep the others waiting.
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

interface Waiting {
  readonly type: object;
  readonly bytes: number;
  readonly start: () => void;
}

export class StartQueue<E> {
  readonly #options: StartQueueOptions<E>;
  readonly #waiting = new Map<E, Waiting>();
  /** The waiting entities by type. The type whose turn it is comes first. */
  readonly #turns = new Map<object, Map<E, Waiting>>();
  readonly #overdrafts = new Map<E, { readonly bytes: number; readonly timer: Timer }>();
  #overdraftBytes = 0;
  #bytesInStep = 0;

  constructor(options: StartQueueOptions<E>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Resolves when the entity has been counted, or removed. @param type - stands for the entity's type */
  wait(entity: E, type: object, bytes: number): Promise<void> {
    return new Promise((start) => {
      const waiting = { type, bytes, start };
      this.#waiting.set(entity, waiting);
      this.#turns.set(type, (this.#turns.get(type) ?? new Map<E, Waiting>()).set(entity, waiting));
      this.advance();
    });
  }

  /** Starts an entity at once if it is waiting. */
  expedite(entity: E): void {
    const waiting = this.#take(entity);
    if (waiting === undefined) return;
    this.#options.add(entity, waiting.bytes);
    waiting.start();
  }

  /** Call it when any entity has left the node's memory. */
  remove(entity: E): void {
    this.#take(entity)?.start();
    this.#endOverdraft(entity);
  }

  /** Starts the entities for which there is room. */
  advance(): void {
    const { runtime, room, stepBytes } = this.#options;
    // The loop also visits a type that has just gone to the back.
    for (const [first] of this.#turns.values()) {
      const left = room();
      if (first === undefined || left === 'none' || this.#bytesInStep > stepBytes) return;
      const [entity, { bytes }] = first;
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

  /** Ends an entity's wait, and its type's turn. */
  #take(entity: E): Waiting | undefined {
    const waiting = this.#waiting.get(entity);
    if (waiting === undefined) return undefined;
    const others = this.#turns.get(waiting.type);
    this.#waiting.delete(entity);
    this.#turns.delete(waiting.type);
    if (others?.delete(entity) === true && others.size > 0) this.#turns.set(waiting.type, others);
    return waiting;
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
