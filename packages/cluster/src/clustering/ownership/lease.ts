// A node's time-limited right to act as an owner. The node counts the lease from the moment it sent the
// request, not from the reply. See Gray and Cheriton, "Leases", 1989.

import type { Runtime } from '@actor/core';
import { type Moment, msSince } from '@actor/core/plugin';

export class Lease {
  readonly #runtime: Pick<Runtime, 'monotonicMs' | 'wallMs'>;
  #leaseMs: number;
  #requestedAt: Moment | undefined;

  constructor(runtime: Pick<Runtime, 'monotonicMs' | 'wallMs'>, leaseMs: number) {
    this.#runtime = runtime;
    this.#leaseMs = leaseMs;
  }

  /**
   * Renews the lease from the time at which the granted request was sent. The lease keeps the length that
   * applied at that time.
   */
  renew(sent: Moment & { readonly leaseMs?: number }): void {
    if (this.#requestedAt !== undefined && sent.monotonicMs < this.#requestedAt.monotonicMs) return;
    this.#requestedAt = sent;
    this.#leaseMs = sent.leaseMs ?? this.#leaseMs;
  }

  /** The length of the most recently granted lease, in milliseconds. */
  get lengthMs(): number {
    return this.#leaseMs;
  }

  drop(): void {
    this.#requestedAt = undefined;
  }

  /** The time until the lease expires, in milliseconds. */
  get remainingMs(): number {
    return this.#requestedAt === undefined
      ? 0
      : Math.max(0, this.#leaseMs - msSince(this.#runtime, this.#requestedAt));
  }
}
