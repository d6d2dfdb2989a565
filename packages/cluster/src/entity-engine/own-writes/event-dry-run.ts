// Tests each event by applying it to a copy of the state before it is written. An event for which `apply`
// throws must not reach the store. If the node crashed before a second write removed that event, the entity
// could never be loaded again.

import type { StateFormat } from '../persistence/state-format.ts';

export class EventDryRun {
  readonly #format: Pick<StateFormat, 'copyState' | 'applyEvent'>;
  /**
   * A copy of the state, to which each new event is applied. Reusing the copy avoids copying the whole state
   * for every event.
   */
  #stateCopy: { state: unknown } | undefined;
  #isDisabled = false;

  constructor(format: Pick<StateFormat, 'copyState' | 'applyEvent'>) {
    this.#format = format;
  }

  /**
   * Returns whether `apply` throws for the event on a copy of `state`. Returns false if the state can't be
   * copied.
   */
  failsToApply(event: Uint8Array, state: unknown): boolean {
    if (this.#isDisabled || this.#tryApply(event)) return false;
    // There is no copy yet, or the event failed on a copy that may be outdated. Make a fresh copy and try
    // again.
    try {
      this.#stateCopy = { state: this.#format.copyState(state) };
    } catch {
      this.#isDisabled = true;
      return false;
    }
    return !this.#tryApply(event);
  }

  /** Discards the copy, because it no longer matches the state. */
  reset(): void {
    this.#stateCopy = undefined;
  }

  /**
   * Stops testing events. Call it when `apply` succeeded on the real state after throwing on the copy, for
   * example because the copy lacks methods.
   */
  disable(): void {
    this.#isDisabled = true;
  }

  #tryApply(event: Uint8Array): boolean {
    const copy = this.#stateCopy;
    if (copy === undefined) return false;
    try {
      copy.state = this.#format.applyEvent(copy.state, event);
      return true;
    } catch {
      // `apply` may have partly changed the copy.
      this.reset();
      return false;
    }
  }
}
