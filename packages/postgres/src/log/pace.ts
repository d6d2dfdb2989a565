// How quick a node is with the database. It follows from the lease and the election timeout, which the cluster may change while it runs.

import type { AgreedSettings, Runtime } from '@actor/core';
import { clockDriftMax, type ConsensusContext, optionsError } from '@actor/core/plugin';

/** A restart of the database should take no entity away. */
export const defaultLeaseMs = 10_000;
const beatsPerLeadership = 3;
const beatsPerLease = 5;
/** Less than a leadership lasts: a leader that is lost stands in nobody's way. */
const beatsOfSilence = 2.5;

export class Pace {
  readonly #runtime: Runtime;
  /** By the config of this node. */
  readonly #own: { readonly leaseMs: number; readonly electionTimeoutMs: number };
  readonly #longestLeaseMs: () => number;
  #everyMs: number;
  #agreed: AgreedSettings = {};
  /** Until all nodes have seen a quicker pace, some beat as before. */
  #former = { everyMs: 0, untilMs: 0 };

  constructor({
    runtime,
    timing,
    leaseMs = defaultLeaseMs,
    longestLeaseMs = () => 0,
  }: Pick<ConsensusContext, 'runtime' | 'timing' | 'leaseMs' | 'longestLeaseMs'>) {
    this.#longestLeaseMs = longestLeaseMs;
    this.#runtime = runtime;
    this.#own = { leaseMs, electionTimeoutMs: timing.electionTimeoutMs };
    this.#everyMs = this.#everyMsWith({});
  }

  /** From one beat to the next. */
  get everyMs(): number {
    return this.#everyMs;
  }

  /** For how long this node asks to lead. Each new term waits for the longest lease again, so a term lasts as long as on the node with that lease. */
  get leadsForMs(): number {
    return beatsPerLeadership * Math.max(this.#everyMs, this.#longestEveryMs);
  }

  /** For how long another node may lead without a word. */
  get patienceMs(): number {
    return beatsPerLeadership * this.#slowestMs;
  }

  /** After so long without a word, another node doesn't count as there. */
  get silenceMs(): number {
    return beatsOfSilence * this.#slowestMs;
  }

  /** Until no node acts by entries any more that the database has lost. It is by the longest lease of any config, as an agreed lease may be among those. */
  get pauseMs(): number {
    return Math.max(this.#own.leaseMs, this.#longestLeaseMs()) * (1 + clockDriftMax);
  }

  /**
   * Returns what applies the settings, and says whether the pace is another one then.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a lease that would outlast the pause.
   */
  prepare(agreed: AgreedSettings): () => boolean {
    const { leaseMs = 0 } = agreed;
    if (leaseMs > this.#own.leaseMs) {
      const message = `must be at most the leaseMs of the config, ${this.#own.leaseMs}, not ${leaseMs}: after a failover of PostgreSQL the nodes wait only that long`;
      const hint = `first agree on ${this.#own.leaseMs}, so that the nodes count alike; then raise it in all configs by a rolling restart, and repeat this call`;
      throw optionsError([{ path: 'leaseMs', message, hint, value: leaseMs }]);
    }
    return () => {
      const everyMs = this.#everyMsWith(agreed);
      this.#agreed = agreed;
      if (everyMs === this.#everyMs) return false;
      // One beat until a leader sees the change, and then what is left of its time.
      const untilMs = this.#runtime.monotonicMs() + this.#slowestMs + this.patienceMs;
      this.#former = { everyMs: this.#slowestMs, untilMs };
      this.#everyMs = everyMs;
      return true;
    };
  }

  /** From one beat to the next, on the node with the longest lease. */
  get #longestEveryMs(): number {
    return this.#everyMsWith({ ...this.#agreed, leaseMs: this.#longestLeaseMs() });
  }

  get #slowestMs(): number {
    const { everyMs, untilMs } = this.#former;
    return Math.max(this.#everyMs, this.#longestEveryMs, this.#runtime.monotonicMs() < untilMs ? everyMs : 0);
  }

  /** A leader that is cut off has to notice before it takes the others for lost. */
  #everyMsWith({
    leaseMs = this.#own.leaseMs,
    electionTimeoutMs = this.#own.electionTimeoutMs,
  }: AgreedSettings): number {
    return Math.min(electionTimeoutMs, leaseMs / beatsPerLease);
  }
}
