// The counters with which a component shows whether its work keeps up. They cost less than a timestamp for each operation.

/** Each counter only grows, until the component that counts is replaced. */
export interface Progress {
  readonly started: number;
  /** The operations that have ended or failed, up to the oldest one that is still running. */
  readonly ended: number;
  readonly failed?: number;
}

export const noProgress: Progress = { started: 0, ended: 0 };
/** The progress of work that is known to be stuck. It never advances, so `isLate` keeps returning true. */
export const stuckProgress: Progress = { started: 1, ended: 0 };

/** Returns true if an operation has failed since `before`, or if fewer have ended than had started by then. */
export const isLate = (now: Progress, before: Progress): boolean =>
  now.ended < before.started || (now.failed ?? 0) > (before.failed ?? 0);

/** Counts operations that can end in any order, so that later ones don't hide one that hangs. */
export class CallProgress {
  /** The numbers of the running operations, oldest first. */
  readonly #running = new Set<number>();
  #started = 0;
  #failed = 0;

  get progress(): Progress {
    const [oldest = this.#started] = this.#running;
    return { started: this.#started, ended: oldest, failed: this.#failed };
  }

  /** Returns the number of the new operation. */
  start(): number {
    this.#running.add(this.#started);
    return this.#started++;
  }

  end(number: number): void {
    this.#running.delete(number);
  }

  countFailure(): void {
    this.#failed += 1;
  }
}
