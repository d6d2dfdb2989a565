// The promise that `run.until` returns. It knows whether the function still waits for it, so that a wait that lost a race consumes no message.
//
// `Promise.race` never tells the losers. But it passes the race's own `resolve` function to their `then`, and a `resolve` function reads the
// `then` of its argument only if its promise is still undecided. That is the test which `claim` uses.

import { callSites } from './call-sites.ts';

type Resolve = (value: unknown) => unknown;

export class MessagePromise extends Promise<unknown> {
  /** When the function last subscribed, as a position in the replay; -1 if it never has. */
  awaitedAt = -1;
  readonly #onSubscribe: () => number;
  /** The `resolve` functions of the races that may be undecided; undefined if the promise was never in a race. */
  #races: Resolve[] | undefined;
  #otherSubscribers = 0;
  #isInThen = false;

  static {
    // `await` and `Promise.race` read `constructor`. If it is `Promise`, they subscribe to this promise itself instead of a wrapper.
    void Object.defineProperty(this.prototype, 'constructor', {
      get(this: object) {
        if (#races in this && !this.#isInThen) this.#subscribed();
        return Promise;
      },
    });
  }

  /** @param onSubscribe - returns the current position of the replay */
  constructor(executor: ConstructorParameters<typeof Promise<unknown>>[0], onSubscribe: () => number) {
    super(executor);
    this.#onSubscribe = onSubscribe;
    // The function may await it later, or never.
    void this.#then(undefined, () => {});
  }

  /** True if each subscriber is a race that another promise has won. */
  get hasLost(): boolean {
    return this.#races?.length === 0 && this.#otherSubscribers <= 0;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- this is a promise
  override then<A = unknown, B = never>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (typeof onValue === 'function' && isCalledByRace()) {
      // The race has just read `constructor`, which counted as a subscriber.
      this.#otherSubscribers -= 1;
      (this.#races ??= []).push(onValue);
    } else this.#subscribed();
    return this.#then(onValue, onError);
  }

  /** Returns true if a message would reach the function. The caller must then settle this promise, because it has won its races. */
  claim(): boolean {
    if (this.#races === undefined) return true;
    const follow = (onValue: Resolve, onError: Resolve): unknown => this.#then(onValue, onError);
    this.#races = this.#races.filter((resolve) => {
      let isUndecided = false;
      resolve({
        // oxlint-disable-next-line unicorn/no-thenable -- see the top of the file
        get then() {
          isUndecided = true;
          return follow;
        },
      });
      return isUndecided;
    });
    return !this.hasLost;
  }

  #subscribed(): void {
    this.#otherSubscribers += 1;
    this.awaitedAt = this.#onSubscribe();
  }

  #then<A, B>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#isInThen = true;
    const derived = super.then(onValue, onError);
    this.#isInThen = false;
    return derived;
  }
}

/** Returns true if `Promise.race` or `Promise.any` has called `then`. Their callbacks look the same as those of `Promise.all`. */
function isCalledByRace(): boolean {
  const caller = callSites(2)[1];
  return ['race', 'any'].includes(caller?.getFunctionName() ?? '') && !caller?.getFileName();
}
