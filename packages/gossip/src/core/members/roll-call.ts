// A node holds a roll call before it declares a member dead, to find out on which side of a partition it is.
// If a majority of the members ack, only the members whose suspicions have expired are dead. Otherwise all
// silent members are declared dead together, so that the member count is the real size of this node's side.
import type { Body } from '../message.ts';
import type { SwimSettings } from '../settings.ts';
import type { ProbeOrder } from './probe-order.ts';

/** The sequence number of the pings that count a node's side of a partition. Probes start at 1. */
export const rollCallSequence = 0;

/**
 * How long a node waits at least for silent members when it counts its side. This doesn't follow `stallTimeoutMs`,
 * because those members may have crashed.
 */
export const rollCallMinMs = 5_000;

export const isRollCall = (body: Body): boolean => 'sequence' in body && body.sequence === rollCallSequence;

export interface RollCallOptions {
  readonly settings: SwimSettings;
  readonly peers: ProbeOrder;
  /** The time after which a silent member counts as unreachable, even if no suspicion of it has expired. */
  readonly deadlineMs: number;
  /** The time before which a silent member with an open connection counts as stalled, and not as unreachable. */
  readonly stallDeadlineMs: number;
  readonly isLinked: (row: number) => boolean;
  readonly ping: (row: number) => void;
  /** Asks a helper to ping a member. Returns the sequence number of the ack. */
  readonly pingThrough: (helper: number, row: number) => number;
  /** Returns the members whose suspicions have expired. */
  readonly expired: () => readonly number[];
}

export interface RollCallResult {
  readonly dead: readonly number[];
  readonly hasMajority: boolean;
}

/** Up to this number of members, all are pinged. A larger cluster starts with a random sample. */
const exactMembersMax = 100;
const sampleSize = 24;
/** The acks from a sample that stand for a majority. Half of a cluster gets as many once in 50,000 samples. */
const sampleAcksMin = 22;
/** The number of pings after each probe timeout, while a sample is sent or silent members are pinged again. */
const pingsPerRound = 6;

/** Returns how long it takes to send the sample. A roll call starts that long before a suspicion expires. */
export const samplingMs = (peers: ProbeOrder, settings: SwimSettings): number =>
  peers.count < exactMembersMax ? 0 : (sampleSize / pingsPerRound - 1) * settings.probeTimeoutMs;

export class RollCall {
  readonly #options: RollCallOptions;
  readonly #acked = new Set<number>();
  /** These members aren't silent, but they don't count for a majority: they may consider this node dead. */
  readonly #ackedIndirectly = new Set<number>();
  /** The members that were pinged through a helper, by sequence number. */
  readonly #indirectPings = new Map<number, number>();
  #isSample: boolean;
  /** The members of the sample that have not been pinged yet. */
  #unsent: number[];
  /**
   * The members that got a last ping, once the outcome is known. The network may have healed during the roll
   * call, and they must be able to refute a suspicion that they couldn't hear before.
   */
  #lastCalled: Set<number> | undefined;
  #dueMs: number;

  constructor(options: RollCallOptions, nowMs: number) {
    const { peers, settings, ping } = options;
    this.#options = options;
    this.#isSample = peers.count >= exactMembersMax;
    this.#dueMs = nowMs + settings.probeTimeoutMs;
    this.#unsent = this.#isSample ? [...peers.pick(sampleSize)] : [];
    if (this.#startLastCall(nowMs)) return;
    for (const row of this.#isSample ? this.#unsent.splice(0, pingsPerRound) : this.#findSilent()) ping(row);
  }

  get dueMs(): number {
    return this.#dueMs;
  }

  ack(row: number, nowMs: number): void {
    this.#acked.add(row);
    if (this.#lastCalled === undefined && this.#hasMajority) this.#startLastCall(nowMs);
  }

  /** Records an ack that a helper has forwarded. Returns the member, or undefined for another ping's ack. */
  ackIndirect(sequence: number): number | undefined {
    const row = this.#indirectPings.get(sequence);
    if (row !== undefined) this.#ackedIndirectly.add(row);
    return row;
  }

  /** Drops a member that has died or left. */
  forget(row: number): void {
    for (const [sequence, each] of this.#indirectPings)
      if (each === row) this.#indirectPings.delete(sequence);
    this.#acked.delete(row);
    this.#ackedIndirectly.delete(row);
    this.#lastCalled?.delete(row);
    this.#unsent = this.#unsent.filter((each) => each !== row);
  }

  /** Returns the result, or undefined while the roll call continues. */
  advance(nowMs: number): RollCallResult | undefined {
    if (nowMs < this.#dueMs) return undefined;
    const { settings, ping, expired } = this.#options;
    this.#dueMs = nowMs + settings.probeTimeoutMs;
    if (this.#lastCalled === undefined && this.#unsent.length > 0) {
      for (const row of this.#unsent.splice(0, pingsPerRound)) ping(row);
      return undefined;
    }
    const hasMajority = this.#hasMajority;
    if (expired().length === 0) return { dead: [], hasMajority };
    if (this.#lastCalled !== undefined) {
      const lastCalled = this.#lastCalled;
      return { dead: this.#findUnreachable().filter((row) => lastCalled.has(row)), hasMajority };
    }
    if (this.#startLastCall(nowMs)) return undefined;
    const silent = this.#findSilent();
    for (const row of silent.slice(0, this.#isSample ? undefined : pingsPerRound)) ping(row);
    this.#pingIndirectly(silent.slice(0, pingsPerRound));
    this.#isSample = false;
    return undefined;
  }

  /** Pings silent members through members that have acked. */
  #pingIndirectly(silent: readonly number[]): void {
    const { peers, pingThrough } = this.#options;
    const helpers = peers.pick(peers.count).filter((row) => this.#acked.has(row));
    for (const [index, row] of silent.entries()) {
      const helper = helpers[index % helpers.length];
      if (helper !== undefined) this.#indirectPings.set(pingThrough(helper, row), row);
    }
  }

  get #hasMajority(): boolean {
    const acks = this.#acked.size;
    return (acks + 1) * 2 > this.#options.peers.count + 1 || (this.#isSample && acks >= sampleAcksMin);
  }

  /** Starts the last call and returns true, unless the outcome still depends on a silent member. */
  #startLastCall(nowMs: number): boolean {
    const { settings, deadlineMs, stallDeadlineMs, isLinked, ping, expired } = this.#options;
    const unreachable = this.#findUnreachable();
    const isEarly = nowMs < deadlineMs || (nowMs < stallDeadlineMs && unreachable.some(isLinked));
    if (unreachable.length > expired().length && isEarly) return false;
    this.#lastCalled = new Set(unreachable);
    this.#dueMs = nowMs + settings.probeTimeoutMs;
    for (const row of unreachable) ping(row);
    this.#pingIndirectly(unreachable);
    return true;
  }

  #findUnreachable(): readonly number[] {
    const expired = this.#options.expired();
    return this.#hasMajority ? expired : [...new Set([...expired, ...this.#findSilent()])];
  }

  /** Returns the members that haven't acked, starting at a random one. */
  #findSilent(): readonly number[] {
    const { peers } = this.#options;
    return peers.pick(peers.count).filter((row) => !this.#acked.has(row) && !this.#ackedIndirectly.has(row));
  }
}
