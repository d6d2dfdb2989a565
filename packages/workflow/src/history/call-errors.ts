// The errors with which the calls of one attempt of a step or an undo have rejected. An error that the code leaves
// unhandled doesn't end the process. It fails the attempt when the code has ended.

import { trackUnhandledRejections } from '@actor/core/internal';

export class CallErrors {
  /** For each error, the promises that it has rejected and that have no handler. */
  readonly #promisesByError = new Map<Error, ReadonlySet<unknown>>();

  get isEmpty(): boolean {
    return this.#promisesByError.size === 0;
  }

  /** The errors that no code has handled, oldest first. The list is up to date one macrotask after a rejection. */
  get unhandled(): readonly Error[] {
    return [...this.#promisesByError].flatMap(([error, promises]) => (promises.size > 0 ? error : []));
  }

  /** Call it before the error rejects a promise. */
  add(error: Error): void {
    this.#promisesByError.set(error, trackUnhandledRejections(error));
  }

  throwIfUnhandled(): void {
    const [error] = this.unhandled;
    if (error !== undefined) throw error;
  }
}
