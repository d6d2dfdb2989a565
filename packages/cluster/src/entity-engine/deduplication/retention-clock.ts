// Tells the time by which deduplication keys and replies expire. One node stores a key, and another may look it up or
// remove it, so a single wrong clock must not shorten its life.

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

  /** Returns a time that this node's clock and most others have reached, or 0 while that is unknown. Keys expire by it. */
  earliestMs(): number {
    const nowMs = this.#runtime.wallMs();
    const { status, earliestOffsetMs } = this.#viewAt(nowMs);
    return status === 'unknown' ? 0 : nowMs + Math.min(0, earliestOffsetMs);
  }

  /** Returns a time that neither this node's clock nor most others have passed. A retention counts from it. */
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
