// A node's right to act as an owner, as it counts it itself: from the moment at which it asked for it. Gray and Cheriton,
// "Leases", 1989.

import type { Runtime } from '@actor/core';
import { type Moment, msSince } from '@actor/core/plugin';

export class Lease {
  readonly #runtime: Pick<Runtime, 'monotonicMs' | 'wallMs'>;
  #leaseMs: number;
  #since: Moment | undefined;

  constructor(runtime: Pick<Runtime, 'monotonicMs' | 'wallMs'>, leaseMs: number) {
    this.#runtime = runtime;
    this.#leaseMs = leaseMs;
  }

  /** The leader has answered a request that was sent then. A lease has the length that was valid at that time, and never grows later. */
  renew(sent: Moment & { readonly leaseMs?: number }): void {
    if (this.#since !== undefined && sent.monotonicMs < this.#since.monotonicMs) return;
    this.#since = sent;
    this.#leaseMs = sent.leaseMs ?? this.#leaseMs;
  }

  /** Of the last one that was granted. */
  get lengthMs(): number {
    return this.#leaseMs;
  }

  drop(): void {
    this.#since = undefined;
  }

  /** For how long it still lasts. */
  get leftMs(): number {
    return this.#since === undefined ? 0 : Math.max(0, this.#leaseMs - msSince(this.#runtime, this.#since));
  }

  get isHeld(): boolean {
    return this.leftMs > 0;
  }
}
