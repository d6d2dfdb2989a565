// Measures on this node's clock how long each lease has gone without a renewal. Every node does so, which lets
// a new leader evict its predecessor without waiting again.

import type { Runtime } from '@actor/core';
import { clockDriftMax } from '@actor/core/plugin';

import type { LeaseRow } from './lease-rows.ts';

interface WatchedRow extends LeaseRow {
  /** For how long the beat had been unchanged at the last read. */
  readonly unchangedMs: number;
}

/**
 * The most that the time after one read can count, as a fraction of the lease. If this node can't read the
 * rows, the others probably can't renew them, and they need time to do that when the database is back.
 */
const blindTimeMax = 0.5;
/** The fraction of the lease after which a renewal is overdue. A host renews five times per lease. */
const overdueFraction = 0.25;

export class LeaseWatch {
  readonly #runtime: Pick<Runtime, 'monotonicMs'>;
  #rows = new Map<number, WatchedRow>();
  #readAtMs = 0;

  constructor(runtime: Pick<Runtime, 'monotonicMs'>) {
    this.#runtime = runtime;
  }

  get hosts(): readonly number[] {
    return [...this.#rows.keys()];
  }

  /** Whether any host had missed a renewal at the last read. */
  get isAnyOverdue(): boolean {
    return [...this.#rows.values()].some((row) => row.unchangedMs > row.leaseMs * overdueFraction);
  }

  /** True if a lease that was in use has been ended early. */
  get hasEndedLease(): boolean {
    return [...this.#rows.values()].some(({ beat, leaseMs }) => beat > 0 && leaseMs === 0);
  }

  /** Returns the last known beat of a host, or 0. */
  beatOf(host: number): number {
    return this.#rows.get(host)?.beat ?? 0;
  }

  /** Records the rows that were just read. */
  update(rows: readonly LeaseRow[]): void {
    const nowMs = this.#runtime.monotonicMs();
    const watched = rows.map((row) => {
      const known = this.#rows.get(row.host);
      const addedMs = Math.min(nowMs - this.#readAtMs, row.leaseMs * blindTimeMax);
      return { ...row, unchangedMs: known?.beat === row.beat ? known.unchangedMs + addedMs : 0 };
    });
    this.#rows = new Map(watched.map((row) => [row.host, row]));
    this.#readAtMs = nowMs;
  }

  /** Returns the time until a lease has expired on every clock, or Infinity if that takes another read. */
  expiresInMs(host: number): number | undefined {
    const row = this.#rows.get(host);
    if (row === undefined || row.beat === 0) return undefined;
    const afterReadMs = row.leaseMs * (1 + clockDriftMax) - row.unchangedMs;
    if (afterReadMs > row.leaseMs * blindTimeMax) return Infinity;
    return Math.max(0, this.#readAtMs + afterReadMs - this.#runtime.monotonicMs());
  }
}
