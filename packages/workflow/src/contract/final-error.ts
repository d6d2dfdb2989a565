// The error with which a step reports a failure that another attempt can't change.

import { hasFieldsForCaller } from '@actor/core/plugin';

export interface FinalErrorOptions {
  /** A code by which the workflow function and the caller can tell failures apart. */
  readonly code?: string | undefined;
  readonly cause?: unknown;
}

/**
 * A final failure: the step that throws it is not retried, and the workflow function receives a copy. If the
 * function doesn't catch the copy, or throws a `FinalError` itself, the run is cancelled.
 *
 * The copy is a `FinalError` with the same `name`, `message`, `code`, `cause` and plain fields. It is not an
 * instance of your subclass.
 * @example
 * await run.step('pay', async ({ key }) => {
 *   const charge = await payments.charge(cents, key);
 *   if (charge.isDeclined) throw new FinalError('The card was declined.', { code: 'declined' });
 *   return charge;
 * });
 */
export class FinalError extends Error {
  static {
    Object.defineProperty(this.prototype, hasFieldsForCaller, { value: true });
  }

  override name = 'FinalError';
  readonly code: string | undefined;

  constructor(message: string, options?: FinalErrorOptions) {
    super(message, options);
    this.code = options?.code;
  }
}
