// The expiry of this process's heartbeat lease. Each witness counts the lease from the last heartbeat or from
// its own last extension, so the lease ends when it does for the first witness.

import type { NodeId, Runtime } from '@actor/core';
import { type Moment, msSince } from '@actor/core/plugin';

import type { HeartbeatRow } from './heartbeat-table.ts';

export type Witness = Pick<HeartbeatRow, 'processId' | 'nodeId'>;

export class OwnLease {
  readonly #runtime: Runtime;
  readonly #leaseMs: number;
  /** The witnesses that the database may list, each with the time from which it counts the lease. */
  readonly #witnesses = new Map<string, { readonly nodeId: NodeId; since: Moment }>();
  /** The earliest of the witnesses' times. It is cached, because the lease is checked for every message. */
  #since: Moment | undefined;

  constructor(runtime: Runtime, leaseMs: number) {
    this.#runtime = runtime;
    this.#leaseMs = leaseMs;
  }

  get remainingMs(): number {
    if (this.#since === undefined) return Infinity;
    return Math.max(0, this.#leaseMs - msSince(this.#runtime, this.#since));
  }

  get witnesses(): readonly Witness[] {
    return [...this.#witnesses].map(([processId, { nodeId }]) => ({ processId, nodeId }));
  }

  /**
   * Adds witnesses. Call it before a heartbeat lists them, because its response may be lost.
   * @param sent - When that heartbeat is sent. A new witness can't have seen itself listed any earlier.
   */
  addWitnesses(witnesses: readonly Witness[], sent: Moment): void {
    for (const { processId, nodeId } of witnesses)
      if (!this.#witnesses.has(processId)) this.#witnesses.set(processId, { nodeId, since: sent });
    this.#findEarliest();
  }

  /** Records a stored heartbeat, whose witnesses replace all earlier ones. */
  confirmHeartbeat(witnesses: readonly Witness[], sent: Moment): void {
    for (const id of this.#witnesses.keys())
      if (witnesses.some(({ processId }) => processId === id)) this.extend(id, sent);
      else this.#witnesses.delete(id);
    this.#findEarliest();
  }

  /** Records that a witness won't revoke the lease within one lease duration of `sent`. */
  extend(processId: string, sent: Moment): void {
    const witness = this.#witnesses.get(processId);
    if (witness === undefined || witness.since.monotonicMs > sent.monotonicMs) return;
    witness.since = sent;
    this.#findEarliest();
  }

  #findEarliest(): void {
    this.#since = undefined;
    for (const { since } of this.#witnesses.values())
      if (since.monotonicMs < (this.#since?.monotonicMs ?? Infinity)) this.#since = since;
  }
}
