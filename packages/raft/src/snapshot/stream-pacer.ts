// Paces the sender of a snapshot stream. The sender is the leader, through which every write passes. If the copy took
// all of its spare time, each burst of calls would leave a backlog that lasts until the copy has ended.

import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';

/**
 * The bytes between two waits. A view only copies stored bytes, which is fast. A busy leader has long event loop
 * turns, and must send more in each than it accepts in writes.
 */
export const bytesPerTurn = 1_048_576;
/** The share of the time for which the event loop may be busy, including the time that the copy takes. */
const busyShareMax = 0.7;
/** The longest time for `bytesPerTurn`. A node that is added to relieve a saturated cluster still gets 8 MiB/s. */
const turnMaxMs = 125;
const pollIntervalMs = 5;
/** How many times as fast as the log grows a stream is sent at least, so that its receiver can catch up. */
const leadFactor = 4;

export class StreamPacer {
  readonly #runtime: Runtime;
  readonly #writtenBytes: () => number;
  readonly #writtenAtStartBytes: number;
  #turn: { readonly startMs: number; readonly busyMs: number; readonly sentBytes: number };

  /** @param writtenBytes - returns the total that has been written to the log */
  constructor(runtime: Runtime, writtenBytes: () => number) {
    this.#runtime = runtime;
    this.#writtenBytes = writtenBytes;
    this.#writtenAtStartBytes = writtenBytes();
    this.#turn = { startMs: runtime.monotonicMs(), busyMs: this.#busyMs, sentBytes: 0 };
  }

  /** Resolves when the stream may continue after its first `sentBytes`. */
  async waitAfter(sentBytes: number): Promise<void> {
    if (sentBytes - this.#turn.sentBytes < bytesPerTurn) return;
    while (this.#mustWait(sentBytes)) await pause(this.#runtime, pollIntervalMs);
    this.#turn = { startMs: this.#runtime.monotonicMs(), busyMs: this.#busyMs, sentBytes };
  }

  get #busyMs(): number {
    return this.#runtime.busyMs?.() ?? 0;
  }

  #mustWait(sentBytes: number): boolean {
    const elapsedMs = this.#runtime.monotonicMs() - this.#turn.startMs;
    const isBusy = this.#busyMs - this.#turn.busyMs > busyShareMax * elapsedMs;
    const isAheadOfLog = sentBytes > leadFactor * (this.#writtenBytes() - this.#writtenAtStartBytes);
    return isBusy && isAheadOfLog && elapsedMs < turnMaxMs;
  }
}
