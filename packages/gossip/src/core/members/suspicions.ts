// Suspicion timers with Lifeguard's dynamic timeout (section 3.2). The timeout is longest while only one node
// suspects the member, and it shrinks with each independent confirmation.
import type { NodeId } from '@actor/core';

interface Suspicion extends SuspicionTimeouts {
  sinceMs: number;
  readonly accusers: Set<NodeId>;
  /** An additional lower bound on the timeout, set by `extend`. */
  leastMs: number;
  /** The current expiry time of the suspicion. */
  deadlineMs: number;
}

export interface SuspicionTimeouts {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of confirmations that reduces the timeout to `minMs`. */
  readonly confirmationsMax: number;
  /** How long before its timeout the suspicion expires, to leave time for the roll call. */
  readonly leadMs: number;
  /** How much longer a node waits if it isn't an accuser, so that only a few nodes hold a roll call. */
  readonly bystanderDelayMs: number;
}

export class Suspicions {
  readonly #suspicionsByRow = new Map<number, Suspicion>();
  readonly #self: NodeId;
  #dueMs = Infinity;

  constructor(self: NodeId) {
    this.#self = self;
  }

  start(row: number, by: NodeId, times: SuspicionTimeouts, nowMs: number): void {
    const suspicion = { ...times, sinceMs: nowMs, accusers: new Set([by]), leastMs: 0, deadlineMs: Infinity };
    this.#suspicionsByRow.set(row, suspicion);
    this.#updateDeadline(suspicion);
  }

  /** Records an independent confirmation. Returns false if it is a duplicate or enough have been recorded. */
  confirm(row: number, by: NodeId): boolean {
    const suspicion = this.#suspicionsByRow.get(row);
    if (suspicion === undefined || suspicion.accusers.size > suspicion.confirmationsMax) return false;
    if (suspicion.accusers.has(by)) return false;
    suspicion.accusers.add(by);
    this.#updateDeadline(suspicion);
    return true;
  }

  get count(): number {
    return this.#suspicionsByRow.size;
  }

  /** Restarts the timer of a suspicion that needs confirmation and has only one accuser. */
  restartIfUnconfirmed(row: number, nowMs: number): void {
    const suspicion = this.#suspicionsByRow.get(row);
    if (suspicion === undefined || suspicion.confirmationsMax === 0 || suspicion.accusers.size > 1) return;
    suspicion.sinceMs = nowMs;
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
    suspicion.deadlineMs = deadlineOf(suspicion, this.#self);
    if (suspicion.deadlineMs <= this.#dueMs) this.#dueMs = suspicion.deadlineMs;
    else if (wasFirst) this.#recomputeDueMs();
  }

  #recomputeDueMs(): void {
    this.#dueMs = Infinity;
    for (const { deadlineMs } of this.#suspicionsByRow.values())
      this.#dueMs = Math.min(this.#dueMs, deadlineMs);
  }
}

function deadlineOf(suspicion: Suspicion, self: NodeId): number {
  const { sinceMs, minMs, maxMs, leastMs, confirmationsMax, accusers } = suspicion;
  const agreement = confirmationsMax === 0 ? 1 : Math.log(accusers.size) / Math.log(confirmationsMax + 1);
  const timeoutMs = Math.max(leastMs, minMs, maxMs - agreement * (maxMs - minMs));
  return sinceMs + timeoutMs - suspicion.leadMs + (accusers.has(self) ? 0 : suspicion.bystanderDelayMs);
}
