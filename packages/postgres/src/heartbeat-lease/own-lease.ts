// The expiry of this process's heartbeat lease. Each witness counts the lease from the last heartbeat or from
// its own last extension, so the lease ends when it does for the first witness.

import type { NodeId, Runtime } from '@actor/core';
import { type Moment, momentOf, msSince } from '@actor/core/plugin';

import { graceAfterDisconnectMs, graceMs } from './grace-timing.ts';
import type { HeartbeatRow } from './heartbeat-table.ts';

export type Witness = Pick<HeartbeatRow, 'processId' | 'nodeId'>;

interface WitnessState {
  readonly nodeId: NodeId;
  /** The time from which the witness counts the lease. */
  since: Moment;
  /** When the connection to the witness closed, if that was after `since`. */
  disconnected?: Moment | undefined;
}

export class OwnLease {
  readonly #runtime: Runtime;
  readonly #leaseMs: number;
  /** The witnesses that the database may list. */
  readonly #witnesses = new Map<string, WitnessState>();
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

  get graceRemainingMs(): number {
    let leftMs = Infinity;
    for (const { since, disconnected } of this.#witnesses.values()) {
      const leaseLeftMs = this.#leaseMs - msSince(this.#runtime, since);
      const limitMs = disconnected ? graceAfterDisconnectMs - msSince(this.#runtime, disconnected) : Infinity;
      leftMs = Math.min(leftMs, leaseLeftMs + graceMs, Math.max(leaseLeftMs, limitMs));
    }
    return Math.max(0, leftMs);
  }

  get witnesses(): readonly Witness[] {
    return [...this.#witnesses].map(([processId, { nodeId }]) => ({ processId, nodeId }));
  }

  /**
   * Adds witnesses. Call it before a heartbeat lists them, because its response may be lost. Returns true
   * if any of them is new.
   * @param sent - When that heartbeat is sent. A new witness can't have seen itself listed any earlier.
   */
  addWitnesses(witnesses: readonly Witness[], sent: Moment): boolean {
    const countBefore = this.#witnesses.size;
    for (const { processId, nodeId } of witnesses)
      if (!this.#witnesses.has(processId)) this.#witnesses.set(processId, { nodeId, since: sent });
    this.#findEarliest();
    return this.#witnesses.size > countBefore;
  }

  recordDisconnect(nodeId: NodeId): void {
    for (const witness of this.#witnesses.values())
      if (witness.nodeId === nodeId) witness.disconnected ??= momentOf(this.#runtime);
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
    if (sent.monotonicMs > (witness.disconnected?.monotonicMs ?? Infinity)) witness.disconnected = undefined;
    this.#findEarliest();
  }

  #findEarliest(): void {
    this.#since = undefined;
    for (const { since } of this.#witnesses.values())
      if (since.monotonicMs < (this.#since?.monotonicMs ?? Infinity)) this.#since = since;
  }
}
