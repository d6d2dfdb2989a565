// The successive values of one view with given parameters. All streams of that view share one series, so each value is
// computed, validated and compared once.

import { PatchSource } from '../values/patch-source.ts';
import type { ViewFrame } from '../contract/view-frame.ts';
import { fromWire } from '../values/wire-value.ts';

export class ViewSeries {
  readonly life: string;
  /** The number of values so far. */
  seq = 0;
  /** The number of streams and reads that use this series. */
  users = 0;
  failure: { readonly error: unknown } | undefined;
  readonly #source = new PatchSource();
  readonly #waiters = new Set<() => void>();

  constructor(life: string) {
    this.life = life;
  }

  /** Adds a value in the form that `toWire` returns, unless it equals the last one. */
  publish(value: unknown): void {
    if (this.#source.replace(value).length === 0) return;
    this.seq += 1;
    this.#wakeAll();
  }

  fail(error: unknown): void {
    this.failure = { error };
    this.#wakeAll();
  }

  /** Returns the frame that leads from `base` to the newest value. @throws the error of a series that has failed. */
  frameFrom(base: unknown): ViewFrame {
    if (this.failure !== undefined) throw this.failure.error;
    return { life: this.life, seq: this.seq, patch: this.#source.patchTextFrom(base) };
  }

  /**
   * Yields the newest value whenever there is one that the reader lacks, until the signal aborts. A slow reader skips
   * values, so nothing is buffered for it.
   */
  async *read(format: 'frames' | 'values', signal: AbortSignal): AsyncGenerator<unknown> {
    let wake: (() => void) | undefined;
    const onAbort = (): void => wake?.();
    signal.addEventListener('abort', onAbort, { once: true });
    let seq = 0;
    let base: unknown;
    while (!signal.aborted) {
      if (this.failure !== undefined) throw this.failure.error;
      if (seq === this.seq) {
        await new Promise<void>((resolve) => this.#waiters.add((wake = resolve)));
        if (wake !== undefined) this.#waiters.delete(wake);
        continue;
      }
      const item = format === 'frames' ? this.frameFrom(base) : fromWire(this.#source.value);
      seq = this.seq;
      base = this.#source.value;
      yield item;
    }
  }

  #wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }
}
