// Runs the consensus statements one at a time, as their single connection does, but lets a lease renewal go
// first. On a busy node, each statement takes a whole turn of the event loop.
//
// The queue is bounded, because each caller awaits its statement before it sends another one.

export class StatementQueue {
  readonly #waiting: (() => void)[] = [];
  #isRunning = false;

  async run<T>(statement: () => Promise<T>, isUrgent: boolean): Promise<T> {
    if (this.#isRunning)
      await new Promise<void>((start) =>
        isUrgent ? this.#waiting.unshift(start) : this.#waiting.push(start),
      );
    this.#isRunning = true;
    try {
      return await statement();
    } finally {
      const startNext = this.#waiting.shift();
      this.#isRunning = startNext !== undefined;
      startNext?.();
    }
  }
}
