// The pool that a node's store shares with the application's own queries. It has the limits of a generated project.
import { ActorError, type Runtime } from '@actor/core';

export const connectionsMax = 5;
const connectionTimeoutMs = 5_000;

export class ConnectionPool {
  readonly #runtime: Runtime;
  /** The functions that hand a connection to each waiting caller, oldest first. */
  readonly #waiting = new Set<() => void>();
  #freeCount = connectionsMax;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Runs `body` while it holds a connection.
   * @throws ActorError ACTOR_STORAGE_UNAVAILABLE if no connection becomes free in time.
   */
  async use<T>(body: () => Promise<T>): Promise<T> {
    if (this.#freeCount > 0) this.#freeCount -= 1;
    else await this.#wait();
    try {
      return await body();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#freeCount += 1;
      else next();
    }
  }

  #wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        this.#waiting.delete(admit);
        timer.cancel();
        resolve();
      };
      const timer = this.#runtime.after(connectionTimeoutMs, () => {
        this.#waiting.delete(admit);
        reject(
          new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'No connection became free.', { outcome: 'none' }),
        );
      });
      this.#waiting.add(admit);
    });
  }
}
