// The time in which this node's heartbeat lease has expired, but may still be renewed. The node keeps its
// entities and locks, and must not act on them.

import type { GracePeriod } from '@actor/core/plugin';

export const deferredSendsMax = 100_000;

export class LeaseGracePeriod implements GracePeriod {
  readonly ended: Promise<void>;
  isOverdue = false;
  readonly #sends: (() => void)[] = [];
  #resolveEnded = (): void => {};

  constructor() {
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  /** True if further messages are dropped. The lease then counts as lost, so that no sender continues after a gap. */
  get isFull(): boolean {
    return this.#sends.length >= deferredSendsMax;
  }

  defer(send: () => void): void {
    this.#sends.push(send);
  }

  end(): void {
    this.#resolveEnded();
    for (const send of this.#sends.splice(0)) send();
  }
}
