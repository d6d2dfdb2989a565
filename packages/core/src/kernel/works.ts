// What an actor does beside its handlers: asks that it waits for, writes of its state, and promises that it has told of. An
// entity neither rests nor moves in the middle of that, and its state doesn't end before what it writes is written.

import type { Runtime, Timer } from '../runtime/runtime.ts';

/** `write`: of its state. `background`: registered with `ctx.work`. */
export type WorkKind = 'write' | 'background' | 'other';

interface Waiter {
  readonly isDone: () => boolean;
  readonly done: (isLate: boolean) => void;
  readonly limit: Timer | undefined;
}

export class Works {
  readonly #runtime: Runtime;
  /** The actor begins with no message any more, and ends once all is done. */
  areLast = false;
  /** The actor starts no message and no timer for now. */
  isPaused = false;
  #writes = 0;
  #background = 0;
  #others = 0;
  #waiters: Set<Waiter> | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get isUnderWay(): boolean {
    return this.isWriting || this.hasBackground || this.#others > 0;
  }

  get hasBackground(): boolean {
    return this.#background > 0;
  }

  get isWriting(): boolean {
    return this.#writes > 0;
  }

  begin(kind: WorkKind): void {
    if (kind === 'write') this.#writes += 1;
    else if (kind === 'background') this.#background += 1;
    else this.#others += 1;
  }

  end(kind: WorkKind): void {
    if (kind === 'write') this.#writes -= 1;
    else if (kind === 'background') this.#background -= 1;
    else this.#others -= 1;
    // Whoever has waited for it may go on with something else, which belongs to it.
    if (this.#waiters !== undefined) this.#runtime.macrotask(() => this.#look());
  }

  /** Calls back when it is done, or has taken `ms`. */
  whenDone(isDone: () => boolean, ms: number | undefined, done: (isLate: boolean) => void): void {
    const waiters = (this.#waiters ??= new Set());
    const late = (): void => {
      waiters.delete(waiter);
      done(true);
    };
    const limit = ms === undefined ? undefined : this.#runtime.after(ms, late);
    const waiter = { isDone, done, limit };
    waiters.add(waiter);
  }

  #look(): void {
    for (const waiter of this.#waiters ?? []) {
      if (!waiter.isDone()) continue;
      this.#waiters?.delete(waiter);
      waiter.limit?.cancel();
      waiter.done(false);
    }
  }
}
