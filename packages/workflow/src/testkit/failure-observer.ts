// Collects the failures of the application's code on a test node. A refusal or a `FinalError` is no failure.

import type { ObservedFailure, ObservedRun, WorkObserver } from '@actor/core/internal';
import { isError, messageOf } from '@actor/core/plugin';

const linesMax = 5;
const causesMax = 8;

export class FailureObserver implements WorkObserver {
  /** The first distinct failures that the test doesn't expect. */
  readonly lines: Set<string> = new Set();
  readonly #expected: readonly RegExp[];
  readonly #injected = new Set<unknown>();

  constructor(expected: readonly RegExp[]) {
    this.#expected = expected;
  }

  /** Ignores an error that the test node has injected, and the errors that wrap it. */
  excuse(error: Error): void {
    this.#injected.add(error);
  }

  onFailure({ type, id, at, step, error }: ObservedFailure): void {
    for (let cause = error, depth = 0; isError(cause) && depth < causesMax; cause = cause.cause, depth++)
      if (this.#injected.has(cause)) return;
    this.#add([`${type}/${id}`, at ?? step, messageOf(error)]);
  }

  onRun({ type, id, state, step, error }: ObservedRun): void {
    if (state === 'stuck') this.#add([`${type}/${id}`, step, 'the run is stuck', error?.message]);
  }

  onReminder(): void {}

  mayRetry(): boolean {
    return true;
  }

  #add(parts: readonly (string | undefined)[]): void {
    const line = parts.filter(Boolean).join(': ');
    if (this.lines.size < linesMax && !this.#expected.some((one) => line.search(one) >= 0))
      this.lines.add(line);
  }
}
