// Tracks the runs of `to` and `allow` that have not finished. Such a run may have read a permission that has been revoked since, and then
// open a stream or subscription after `recheck` has looked for them.

import type { Runtime } from '@actor/core';

export class PendingDecisions {
  readonly #runtime: Pick<Runtime, 'macrotask'>;
  readonly #subjects = new Map<Promise<unknown>, string>();

  constructor(runtime: Pick<Runtime, 'macrotask'>) {
    this.#runtime = runtime;
  }

  track<T>(subject: string, decision: Promise<T>): Promise<T> {
    const forget = (): void => void this.#subjects.delete(decision);
    this.#subjects.set(decision, subject);
    decision.then(forget, forget);
    return decision;
  }

  /**
   * Runs `recheck` at once, and again after the subject's pending decisions, if it has any. Afterwards, nothing is open that only an
   * earlier decision has allowed.
   */
  async recheck(subject: string, recheck: () => Promise<unknown>): Promise<void> {
    const pending = [...this.#subjects].flatMap(([decision, of]) => (of === subject ? [decision] : []));
    const after = async (decisions: readonly Promise<unknown>[]): Promise<void> => {
      await Promise.allSettled(decisions);
      // A stream or subscription opens a few microtasks after its decision.
      await new Promise<void>((resolve) => this.#runtime.macrotask(resolve));
      await recheck();
    };
    await Promise.all([after([]), pending.length > 0 && after(pending)]);
  }
}
