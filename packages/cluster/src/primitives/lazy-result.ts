// Holds a result that arrives later, and creates a promise for it only on request. While an `AsyncLocalStorage` is in
// use, each promise runs hooks, so a result that is rarely awaited is much cheaper this way.

export class LazyResult<T> {
  #settled: { readonly value: T } | undefined;
  #promise: Promise<T> | undefined;
  #resolve: ((value: T) => void) | undefined;

  /** Resolves with the result. */
  get promise(): Promise<T> {
    return (this.#promise ??= new Promise((resolve) => {
      if (this.#settled === undefined) this.#resolve = resolve;
      else resolve(this.#settled.value);
    }));
  }

  get isSettled(): boolean {
    return this.#settled !== undefined;
  }

  /** Sets the result. Only the first call has an effect. */
  settle(value: T): void {
    this.#settled ??= { value };
    this.#resolve?.(value);
  }
}
