// Linearizable reads that don't write to the log (ReadIndex, thesis §6.4). The leader records its commit
// index and confirms its leadership with one heartbeat round. The reader then waits until that index is
// applied. A follower that forms a quorum with the leader needs no round: see `Leadership.onReadRequest`.
import type { PeerId } from './peer.ts';

/** The result of a read request. A read that was not served can be retried. */
export type ReadResult =
  | { readonly id: number; readonly isServed: true; readonly index: number }
  | { readonly id: number; readonly isServed: false };

interface QueuedRead {
  readonly from: PeerId;
  readonly id: number;
}
interface ReadAwaitingQuorum extends QueuedRead {
  readonly index: number;
  readonly round: number;
}

/**
 * The reads that wait at the leader, both its own and its followers'. All reads that arrive between two
 * heartbeat rounds share the next round.
 */
export class ReadQueue {
  readonly #readsMax: number;
  #pendingReads: QueuedRead[] = [];
  #readsAwaitingQuorum: ReadAwaitingQuorum[] = [];

  constructor(max: number) {
    this.#readsMax = max;
  }

  get hasPending(): boolean {
    return this.#pendingReads.length > 0;
  }

  /**
   * Queues a read, and returns false if the queue is full. A duplicate request is accepted but not queued
   * again.
   */
  add(from: PeerId, id: number): boolean {
    const isKnown = (read: QueuedRead): boolean => read.from === from && read.id === id;
    if (this.#pendingReads.some(isKnown) || this.#readsAwaitingQuorum.some(isKnown)) return true;
    if (this.#pendingReads.length + this.#readsAwaitingQuorum.length >= this.#readsMax) return false;
    this.#pendingReads.push({ from, id });
    return true;
  }

  /**
   * Assigns all queued reads to a new heartbeat round. They are confirmed at `index` once a majority
   * acknowledges the round.
   */
  assignToRound(round: number, index: number): void {
    for (const read of this.#pendingReads) this.#readsAwaitingQuorum.push({ ...read, index, round });
    this.#pendingReads = [];
  }

  confirm(round: number): readonly ReadAwaitingQuorum[] {
    const count = this.#readsAwaitingQuorum.findIndex((read) => read.round > round);
    return this.#readsAwaitingQuorum.splice(0, count < 0 ? this.#readsAwaitingQuorum.length : count);
  }
}

/** Tracks this node's own reads from the request until their read index is applied. */
export class LocalReads {
  readonly #readsMax: number;
  /** The ticks left to wait for the leader's reply, by read id. */
  readonly #pendingReads = new Map<number, number>();
  /** The read index by read id. While this node installs a snapshot, these reads wait for minutes. */
  readonly #confirmedReads = new Map<number, number>();
  #lowestConfirmedIndex = Infinity;
  #results: ReadResult[] = [];

  constructor(max: number) {
    this.#readsMax = max;
  }

  get isFull(): boolean {
    return this.#pendingReads.size + this.#confirmedReads.size >= this.#readsMax;
  }

  /** The lowest index that a confirmed read waits for, or 0 if none waits. */
  get awaitedIndex(): number {
    return this.#confirmedReads.size === 0 ? 0 : this.#lowestConfirmedIndex;
  }

  has(id: number): boolean {
    return this.#pendingReads.has(id) || this.#confirmedReads.has(id);
  }

  add(id: number, timeoutTicks: number): void {
    this.#pendingReads.set(id, timeoutTicks);
  }

  /** Records the read index for a pending read. A reply for any other id is stale and ignored. */
  confirm(id: number, index: number): void {
    if (!this.#pendingReads.delete(id)) return;
    this.#confirmedReads.set(id, index);
    this.#lowestConfirmedIndex = Math.min(this.#lowestConfirmedIndex, index);
  }

  tick(): void {
    for (const [id, left] of this.#pendingReads) {
      if (left > 1) this.#pendingReads.set(id, left - 1);
      else this.#dropRead(id);
    }
  }

  /**
   * Drops the reads that still wait for the leader's reply. Reads that are already confirmed remain valid.
   */
  dropPending(): void {
    for (const id of this.#pendingReads.keys()) this.#dropRead(id);
  }

  take(applied: number): readonly ReadResult[] {
    const results = this.#results;
    this.#results = [];
    if (applied < this.#lowestConfirmedIndex) return results;
    this.#lowestConfirmedIndex = Infinity;
    for (const [id, index] of this.#confirmedReads) {
      if (index > applied) this.#lowestConfirmedIndex = Math.min(this.#lowestConfirmedIndex, index);
      else {
        this.#confirmedReads.delete(id);
        results.push({ id, isServed: true, index });
      }
    }
    return results;
  }

  #dropRead(id: number): void {
    this.#pendingReads.delete(id);
    this.#results.push({ id, isServed: false });
  }
}

/**
 * Numbers the heartbeat rounds and records the tick at which each was *sent*, which is when a lease starts.
 */
export class HeartbeatRounds {
  #lastRound = 0;
  #firstRoundPerTick: { readonly round: number; readonly tick: number }[] = [];

  get lastRound(): number {
    return this.#lastRound;
  }

  /**
   * Starts a heartbeat round and returns its number.
   * @param keepTicks - How long to retain the send times of earlier rounds.
   */
  start(tick: number, keepTicks: number): number {
    this.#lastRound++;
    if (this.#firstRoundPerTick.at(-1)?.tick !== tick)
      this.#firstRoundPerTick.push({ round: this.#lastRound, tick });
    while ((this.#firstRoundPerTick[0]?.tick ?? tick) < tick - keepTicks) this.#firstRoundPerTick.shift();
    return this.#lastRound;
  }

  /** Returns the tick at which the round was sent, or `undefined` if it is too old to be retained. */
  sentAtTick(round: number): number | undefined {
    return this.#firstRoundPerTick.findLast((sent) => sent.round <= round)?.tick;
  }
}
