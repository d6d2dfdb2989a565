// Tracks the calls to entities that the steps of one run or batch have made. An execution has ended only when each
// of its calls is answered, withdrawn or timed out, because until then the call can take effect.

import type { AttemptSignals } from './attempt.ts';

export class OpenCalls {
  #attempts: Map<Promise<void>, AttemptSignals> | undefined;

  add(attempt: AttemptSignals, call: Promise<unknown>): void {
    const remove = (): void => void this.#attempts?.delete(closed);
    const closed = call.then(remove, remove);
    (this.#attempts ??= new Map()).set(closed, attempt);
  }

  has(attempt: AttemptSignals): boolean {
    return this.#attempts !== undefined && [...this.#attempts.values()].includes(attempt);
  }

  /** Returns a promise for the end of one attempt's open calls, or of all. Returns undefined if there are none. */
  whenClosed(attempt?: AttemptSignals): Promise<void> | undefined {
    if (this.#attempts === undefined) return undefined;
    const calls = [...this.#attempts].filter(([, from]) => attempt === undefined || from === attempt);
    return calls.length === 0 ? undefined : Promise.all(calls.map(([closed]) => closed)).then(() => {});
  }
}
