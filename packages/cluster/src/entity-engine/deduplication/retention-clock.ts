// The clock for the expiry of deduplication keys and replies. One node stores a key, and another may look it up or
// remove it. This clock therefore includes the peers' clocks, so that one wrong clock can't expire a key early.

import type { Runtime } from '@actor/core';
import { clockPrecisionMs, type ClockView, ownClockView } from '../reminders/clock-vote.ts';
import type { PeerClocks } from '../reminders/peer-clocks.ts';

export class RetentionClock {
  readonly #runtime: Runtime;
  readonly #peers: Pick<PeerClocks, 'view'>;
  #view = ownClockView;
  #viewedAtMs = -Infinity;

  constructor(runtime: Runtime, peers: Pick<PeerClocks, 'view'>) {
    this.#runtime = runtime;
    this.#peers = peers;
  }

  /**
   * Returns a lower bound of the current time, for deciding whether a key has expired. This node's clock and most
   * others have reached it. Returns 0 while the other clocks are unknown.
   */
  earliestMs(): number {
    const nowMs = this.#runtime.wallMs();
    const { status, earliestOffsetMs } = this.#viewAt(nowMs);
    return status === 'unknown' ? 0 : nowMs + Math.min(0, earliestOffsetMs);
  }

  /**
   * Returns an upper bound of the current time, for computing the expiry time of a new key. Neither this node's clock
   * nor most others have passed it. If all clocks have just jumped ahead together, and this one is still behind, the
   * bound lacks that jump until the peers have replied.
   */
  latestMs(): number {
    const nowMs = this.#runtime.wallMs();
    return nowMs + Math.max(0, this.#viewAt(nowMs).latestOffsetMs);
  }

  /** Returns the time since a reading of this node's own clock. */
  ageMs(sinceMs: number): number {
    return this.#runtime.wallMs() - sinceMs;
  }

  #viewAt(nowMs: number): ClockView {
    if (this.#view.status !== 'agreed' || Math.abs(nowMs - this.#viewedAtMs) > clockPrecisionMs) {
      this.#view = this.#peers.view();
      this.#viewedAtMs = nowMs;
    }
    return this.#view;
  }
}
