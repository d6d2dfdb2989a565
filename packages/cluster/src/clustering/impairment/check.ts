// A check is one kind of work that a node must complete on time, such as its calls to one store. Once that
// work falls behind, the node watches the check: it runs small probes in each round, and abandons any that
// exceeds its limit.

import type { ActorErrorCode, NodeId, Runtime } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Progress } from '../../primitives/progress.ts';

export interface Check {
  /** The name of the check, which is the same on every node. */
  readonly name: string;
  readonly code: ActorErrorCode;
  /** A clause about a node that fails the check, such as "its disk has stalled". */
  readonly description: string;
  /** The node at the other end, if the check is of a link. */
  readonly peer?: NodeId;
  /** The entity type whose hosts have this check, if the others don't. */
  readonly type?: string;
  /** Whether the work waits for a consensus log. */
  readonly usesLog?: boolean;
  readonly progress: Progress;
  /**
   * Whether each round runs a long series of probes, which also finds a fault that delays only some
   * operations.
   */
  readonly isProbedInSeries?: boolean;
  /** Does one small operation that changes nothing, and that waits behind none of the node's work. */
  probe(): Promise<unknown>;
}

/**
 * The number of rounds after a slow probe in which a witness doesn't count as quick. A few rounds would not
 * be enough, because a witness that shares an intermittent fault often passes several probes in a row.
 */
export const rememberedRounds = 20;
const errorLengthMax = 200;
const probesPerRound = 2;
const probesPerSeries = 8;

/** Holds one duration for each recent round. */
export class RecentDurations {
  readonly #roundsMs: number[] = [];

  /** The longest duration, or undefined before the first one. */
  get longestMs(): number | undefined {
    return this.#roundsMs.length === 0 ? undefined : Math.max(...this.#roundsMs);
  }

  add(ms: number): void {
    if (this.#roundsMs.push(ms) > rememberedRounds) this.#roundsMs.shift();
  }
}

/**
 * Runs the probes of one check, one after another, and records when this node was last late or behind on it.
 */
export class Watch {
  untilRound = 0;
  /** The last round in which the work was late, or a probe failed. */
  lateRound: number = -Infinity;
  /** The latest period in which this node was behind, including interruptions of a few rounds. */
  behind: { readonly fromRound: number; readonly untilRound: number } | undefined;
  /**
   * The failure in the last round that had a result, such as "took 620 ms", or undefined if all probes
   * passed.
   */
  failure: string | undefined;
  /** The slowest probe of each round. A probe that has failed counts as infinitely long. */
  readonly durations: RecentDurations = new RecentDurations();
  readonly #runtime: Pick<Runtime, 'monotonicMs'>;
  #running: { readonly startMs: number } | undefined;
  #probesLeft = 0;
  /** The slowest probe that has ended in the current round. */
  #ended: { readonly ms: number; readonly error?: string } | undefined;

  constructor(runtime: Pick<Runtime, 'monotonicMs'>) {
    this.#runtime = runtime;
  }

  get isProbing(): boolean {
    return this.#running !== undefined;
  }

  startRound(check: Check, isSeries: boolean): void {
    this.#probesLeft = isSeries ? probesPerSeries : probesPerRound;
    if (this.#running === undefined) this.#startProbe(check);
  }

  endRound(limitMs: number): void {
    const [running, ended] = [this.#running, this.#ended];
    if (running === undefined && ended === undefined) return;
    const waitedMs = running === undefined ? 0 : this.#runtime.monotonicMs() - running.startMs;
    this.#probesLeft = 0;
    this.#ended = undefined;
    if (waitedMs > limitMs) {
      this.#running = undefined;
      this.failure = `got no reply in ${Math.round(waitedMs)} ms`;
    } else if (ended?.error !== undefined) this.failure = `failed with "${ended.error}"`;
    else if (ended !== undefined)
      this.failure = ended.ms > limitMs ? `took ${Math.round(ended.ms)} ms` : undefined;
    this.durations.add(this.failure === undefined ? Math.max(waitedMs, ended?.ms ?? 0) : Infinity);
  }

  /** Abandons the probe that is running, and so starts no other. */
  stop(): void {
    this.#running = undefined;
  }

  #startProbe(check: Check): void {
    const probe = (this.#running = { startMs: this.#runtime.monotonicMs() });
    this.#probesLeft -= 1;
    const end = (result: { readonly ms: number; readonly error?: string }): void => {
      if (this.#running !== probe) return;
      this.#running = undefined;
      if (result.ms >= (this.#ended?.ms ?? 0)) this.#ended = result;
      if (this.#probesLeft > 0 && result.error === undefined) this.#startProbe(check);
    };
    check.probe().then(
      () => end({ ms: this.#runtime.monotonicMs() - probe.startMs }),
      (error: unknown) => end({ ms: Infinity, error: messageOf(error).slice(0, errorLengthMax) }),
    );
  }
}
