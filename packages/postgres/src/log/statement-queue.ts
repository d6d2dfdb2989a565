// Runs the consensus statements one at a time, as their single connection does, but lets a lease renewal go
// first. On a busy node, each statement takes a whole turn of the event loop.
//
// Each caller awaits its statement before it sends another one, which bounds the queue. If the database is
// unavailable, the waiting statements fail together instead of timing out one after another.

import { ActorError, isActorError } from '@actor/core';

interface WaitingStatement {
  readonly isUrgent: boolean;
  readonly start: () => void;
  readonly reject: (error: ActorError) => void;
}

export class StatementQueue {
  #waiting: WaitingStatement[] = [];
  #isRunning = false;

  async run<T>(statement: () => Promise<T>, isUrgent: boolean): Promise<T> {
    if (this.#isRunning) await this.#waitForTurn(isUrgent);
    this.#isRunning = true;
    try {
      return await statement();
    } catch (error) {
      if (isActorError(error, 'ACTOR_STORAGE_UNAVAILABLE')) this.#rejectWaiting(error);
      throw error;
    } finally {
      const next = this.#waiting.shift();
      this.#isRunning = next !== undefined;
      next?.start();
    }
  }

  #waitForTurn(isUrgent: boolean): Promise<void> {
    return new Promise((start, reject) => {
      if (isUrgent) this.#waiting.unshift({ isUrgent, start, reject });
      else this.#waiting.push({ isUrgent, start, reject });
    });
  }

  /** An urgent statement stays, because a new connection may work. */
  #rejectWaiting(cause: ActorError): void {
    const error = new ActorError(cause.code, cause.message, { outcome: 'none', cause });
    for (const { isUrgent, reject } of this.#waiting) if (!isUrgent) reject(error);
    this.#waiting = this.#waiting.filter(({ isUrgent }) => isUrgent);
  }
}
