// Suspicion timers with Lifeguard's dynamic timeout (section 3.2). The timeout is longest while only one node
// suspects the member, and it shrinks with each independent confirmation.
import type { NodeId } from '@actor/core';

interface Suspicion extends SuspicionTimeouts {
  readonly sinceMs: number;
  readonly accusers: Set<NodeId>;
  /** An additional lower bound on the timeout, set by `extend`. */
  leastMs: number;
  /** The time before which the suspicion doesn't expire again, unless it is confirmed. */
  postponedUntilMs: number;
  /** The current expiry time of the suspicion. */
  deadlineMs: number;
}

export interface SuspicionTimeouts {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of confirmations that reduces the timeout to `minMs`. */
  readonly confirmationsMax: number;
  /** The number of accusers that can declare the member dead. */
  readonly quorum: number;
}

export class Suspicions {
  readonly #suspicionsByRow = new Map<number, Suspicion>();
  #dueMs = Infinity;

  start(row: number, by: NodeId, times: SuspicionTimeouts, nowMs: number): void {
    const initial = { leastMs: 0, postponedUntilMs: 0, deadlineMs: Infinity };
    const suspicion = { ...times, ...initial, sinceMs: nowMs, accusers: new Set([by]) };
    this.#suspicionsByRow.set(row, suspicion);
    this.#updateDeadline(suspicion);
  }

  /** Records an independent confirmation. Returns false if it is a duplicate or enough have been recorded. */
  confirm(row: number, by: NodeId): boolean {
    const suspicion = this.#suspicionsByRow.get(row);
    if (suspicion === undefined || suspicion.accusers.has(by)) return false;
    if (suspicion.accusers.size > suspicion.confirmationsMax && this.hasQuorum(row)) return false;
    suspicion.accusers.add(by);
    suspicion.postponedUntilMs = 0;
    this.#updateDeadline(suspicion);
    return true;
  }

  get count(): number {
    return this.#suspicionsByRow.size;
  }

  get rows(): readonly number[] {
    return [...this.#suspicionsByRow.keys()];
  }

  accusers(row: number): readonly NodeId[] {
    return [...(this.#suspicionsByRow.get(row)?.accusers ?? [])];
  }

  hasQuorum(row: number): boolean {
    const suspicion = this.#suspicionsByRow.get(row);
    return suspicion !== undefined && suspicion.accusers.size >= suspicion.quorum;
  }

  /** Returns true if every suspicion has lasted for its longest timeout. */
  areAllOverdue(nowMs: number): boolean {
    return [...this.#suspicionsByRow.values()].every(
      ({ sinceMs, maxMs, leastMs }) => nowMs >= sinceMs + Math.max(maxMs, leastMs),
    );
  }

  /** Makes an expired suspicion expire again at `untilMs`, or at its next confirmation. */
  postpone(row: number, untilMs: number): void {
    const suspicion = this.#suspicionsByRow.get(row);
    if (suspicion === undefined) return;
    suspicion.postponedUntilMs = untilMs;
    this.#updateDeadline(suspicion);
  }

  has(row: number): boolean {
    return this.#suspicionsByRow.has(row);
  }

  /**
   * Makes the suspicion last at least `leastMs` from its start, regardless of confirmations. Zero removes the
   * bound.
   */
  extend(row: number, leastMs: number): void {
    const suspicion = this.#suspicionsByRow.get(row);
    if (suspicion === undefined || suspicion.leastMs === leastMs) return;
    suspicion.leastMs = leastMs;
    this.#updateDeadline(suspicion);
  }

  end(row: number): void {
    const suspicion = this.#suspicionsByRow.get(row);
    this.#suspicionsByRow.delete(row);
    if (suspicion?.deadlineMs === this.#dueMs) this.#recomputeDueMs();
  }

  findExpiredRows(nowMs: number): readonly number[] {
    if (this.#dueMs > nowMs) return [];
    return [...this.#suspicionsByRow].flatMap(([row, { deadlineMs }]) => (deadlineMs <= nowMs ? [row] : []));
  }

  /** The time at which the next suspicion expires. */
  get dueMs(): number {
    return this.#dueMs;
  }

  #updateDeadline(suspicion: Suspicion): void {
    const wasFirst = suspicion.deadlineMs === this.#dueMs;
    suspicion.deadlineMs = deadlineOf(suspicion);
    if (suspicion.deadlineMs <= this.#dueMs) this.#dueMs = suspicion.deadlineMs;
    else if (wasFirst) this.#recomputeDueMs();
  }

  #recomputeDueMs(): void {
    this.#dueMs = Infinity;
    for (const { deadlineMs } of this.#suspicionsByRow.values())
      this.#dueMs = Math.min(this.#dueMs, deadlineMs);
  }
}

function deadlineOf(suspicion: Suspicion): number {
  const { sinceMs, minMs, maxMs, leastMs, confirmationsMax, accusers } = suspicion;
  const agreement = confirmationsMax === 0 ? 1 : Math.log(accusers.size) / Math.log(confirmationsMax + 1);
  const timeoutMs = Math.max(leastMs, minMs, maxMs - agreement * (maxMs - minMs));
  return Math.max(sinceMs + timeoutMs, suspicion.postponedUntilMs);
}
