// A check is one kind of work that a node must complete on time, such as its calls to one store. Once that work falls
// behind, the node watches the check: it runs small probes in each round.

import type { ActorErrorCode, NodeId, Runtime } from '@actor/core';
import type { Progress } from '../../primitives/progress.ts';

/** The work at which an impaired node fails. */
export interface Problem {
  readonly code: ActorErrorCode;
  /** A clause about the node, such as "its disk has stalled". */
  readonly description: string;
}

export interface Check extends Problem {
  /** The name of the check, which is the same on every node. */
  readonly name: string;
  /** The node at the other end, if the check is of a link. */
  readonly peer?: NodeId;
  /** The entity type whose hosts have this check, if the others don't. */
  readonly type?: string;
  /** Whether the work waits for a consensus log. */
  readonly usesLog?: boolean;
  readonly progress: Progress;
  /** Whether each round runs a series of probes, which also finds a fault that delays only some operations. */
  readonly isProbedInSeries?: boolean;
  /** Does one small operation that changes nothing. It must settle eventually. */
  probe(): Promise<unknown>;
}

/** The number of rounds for which a result counts as recent. */
export const recentRounds = 6;
/** The number of rounds for which a late probe discredits a witness. A node that shares a rare fault often passes a few probes. */
export const rememberedRounds = 20;
const probesPerSeries = 8;

interface Probe {
  readonly round: number;
  readonly startMs: number;
  /** Whether the previous probe was still running when this one started. */
  readonly isReplacement: boolean;
}

/** The probes of one check. A probe normally waits for the previous one, so that probes don't pile up in a store that hangs. */
export class WatchedCheck {
  /** The round after which the check is dropped, unless something prolongs it. */
  watchedUntilRound = 0;
  /** The last round in which this node's own work or probe was late. */
  lateAtRound: number = -Infinity;
  readonly #runtime: Pick<Runtime, 'monotonicMs'>;
  /** The duration of the slowest probe in each recent round, oldest first. A probe that has failed counts as infinitely long. */
  readonly #recentMs: number[] = [];
  /** The probe that is running. */
  #probe: Probe | undefined;
  /** The probes that may still start in the current round, and the durations of those that have ended in it. */
  #round = { number: 0, probesLeft: 0, endedMs: [] as number[] };
  /** The latest period in which other nodes did better, including interruptions of a few rounds. */
  readonly #behind = { fromRound: -Infinity, untilRound: -Infinity };

  constructor(runtime: Pick<Runtime, 'monotonicMs'>) {
    this.#runtime = runtime;
  }

  /** The duration of the slowest recent probe, or infinity before the first result. */
  get slowestMs(): number {
    return this.#recentMs.length === 0 ? Infinity : Math.max(...this.#recentMs);
  }

  /** Starts the probes of a round. A probe that is still running counts as the first of them, unless it is replaced. */
  startRound(check: Check, round: number, hasGivenUp: boolean): void {
    // Returning must be harder than staying, or a fault near the threshold would make the node flap.
    const isSeries = check.isProbedInSeries === true || (hasGivenUp && this.#behind.untilRound > -Infinity);
    this.#round = { number: round, probesLeft: isSeries ? probesPerSeries : 1, endedMs: [] };
    if (this.#probe === undefined || this.#shouldReplace(this.#probe, hasGivenUp)) this.#startProbe(check);
    else this.#round.probesLeft -= 1;
  }

  /** Ends a round. Returns how long its slowest probe took, or has taken so far, and undefined if there is none. */
  endRound(): number | undefined {
    this.stop();
    const durationsMs = this.#round.endedMs.splice(0);
    if (this.#probe !== undefined) durationsMs.push(this.#runtime.monotonicMs() - this.#probe.startMs);
    if (durationsMs.length === 0) return undefined;
    const ms = Math.max(...durationsMs);
    if (this.#recentMs.push(ms) > rememberedRounds) this.#recentMs.shift();
    return ms;
  }

  /** Records that another node did much better in this round. Returns for how many rounds that has been going on. */
  markBehind(round: number): number {
    if (!this.isBehind(round)) this.#behind.fromRound = round;
    this.#behind.untilRound = round;
    return round - this.#behind.fromRound;
  }

  /** Returns whether another node has recently done much better. */
  isBehind(round: number): boolean {
    return round - this.#behind.untilRound <= recentRounds;
  }

  /** Starts no further probe before the next round. */
  stop(): void {
    this.#round.probesLeft = 0;
  }

  /** Returns whether to stop waiting for a probe of an earlier round. */
  #shouldReplace(probe: Probe, hasGivenUp: boolean): boolean {
    const round = this.#round.number;
    // A lost probe would hang beyond the end of the fault, so it is replaced after a few rounds.
    if (hasGivenUp || !this.isBehind(round)) return round - probe.round >= recentRounds - 1;
    // Healthy nodes also lose a probe now and then, so one late probe counts against the node for only one round. If its
    // replacement is late too, the fault is confirmed, and the replacement counts for as long as it runs.
    return !probe.isReplacement && this.#behind.untilRound === round;
  }

  #startProbe(check: Check): void {
    const probe: Probe = {
      round: this.#round.number,
      startMs: this.#runtime.monotonicMs(),
      isReplacement: this.#probe !== undefined,
    };
    this.#probe = probe;
    this.#round.probesLeft -= 1;
    const end = (tookMs: number): void => {
      if (this.#probe !== probe) return;
      this.#probe = undefined;
      this.#round.endedMs.push(tookMs);
      if (this.#round.probesLeft > 0 && tookMs < Infinity) this.#startProbe(check);
    };
    check.probe().then(
      () => end(this.#runtime.monotonicMs() - probe.startMs),
      () => end(Infinity),
    );
  }
}
