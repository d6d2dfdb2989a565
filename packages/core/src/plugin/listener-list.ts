// A list of listeners. Each subscription is independent, even for the same function, and may be cancelled
// during a notification. Listeners are not supposed to throw, but bad input from a peer could make them. An
// exception is therefore reported without affecting the other listeners or the links.

import type { Unsubscribe } from '../runtime/startable.ts';

interface Subscription<Listener> {
  readonly listener: Listener;
  isCancelled: boolean;
}

/**
 * The listeners of one event of a transport.
 * @experimental
 */
export class ListenerList<Listener> {
  readonly #onListenerError: (error: unknown) => void;
  #subscriptions: readonly Subscription<Listener>[] = [];

  /** @param onThrown - called with what a listener throws */
  constructor(onThrown: (error: unknown) => void) {
    this.#onListenerError = onThrown;
  }

  get size(): number {
    return this.#subscriptions.length;
  }

  add(listener: Listener): Unsubscribe {
    const subscription = { listener, isCancelled: false };
    this.#subscriptions = [...this.#subscriptions, subscription];
    return () => {
      subscription.isCancelled = true;
      this.#subscriptions = this.#subscriptions.filter((each) => each !== subscription);
    };
  }

  /**
   * Calls the current listeners. A listener added during the call is skipped, because it received the current
   * state when it subscribed.
   */
  notify(call: (listener: Listener) => void): void {
    for (const { listener, isCancelled } of this.#subscriptions) {
      try {
        if (!isCancelled) call(listener);
      } catch (error) {
        this.#onListenerError(error);
      }
    }
  }

  clear(): void {
    for (const subscription of this.#subscriptions) subscription.isCancelled = true;
    this.#subscriptions = [];
  }
}
