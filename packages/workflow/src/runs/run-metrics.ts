// The gauge of a workflow's runs by state. The numbers come from the store's index, so they include runs that are not in memory, and runs
// that have ended are never read. One node counts for the whole cluster and the others report 0, so the gauge can be summed over nodes.

import type { ClusterManager, EntityFinder } from '@actor/cluster';
import type { ActorRef, Counter, Gauge } from '@actor/core';
import type { RunFields } from '../status.ts';

const states = ['stuck', 'running', 'queued', 'waiting', 'sleeping', 'scheduled'] as const;
const intervalMinMs = 10_000;
/** After a slow count the pause is this many times as long, so counting takes at most about 5 % of a connection to the store. */
const pauseFactor = 20;
const intervalMaxMs = 300_000;
const countTimeoutMs = 30_000;

type Runs = Pick<EntityFinder<RunFields>, 'count'> & { get(id: string): Pick<ActorRef, 'address'> };

/** Updates the gauge whenever the node's metrics are read. Counting is asynchronous, so a read returns what the read before it started. */
export function reportRuns(cluster: ClusterManager, workflow: string, runs: Runs): void {
  const { metrics } = cluster.system;
  if (metrics.beforeRead === undefined) return;
  const gauge = new RunGauge(cluster, workflow, runs);
  const unsubscribe = metrics.beforeRead(() => {
    if (cluster.status() !== 'stopped' && cluster.status() !== 'failed') return void gauge.update();
    gauge.resign();
    unsubscribe();
  });
}

class RunGauge {
  readonly #cluster: ClusterManager;
  readonly #workflow: string;
  readonly #runs: Runs;
  readonly #gauge: Gauge;
  readonly #failures: Counter;
  #isReporter = false;
  /** By the monotonic clock; Infinity while a count is in flight. */
  #nextCountMs = -Infinity;

  constructor(cluster: ClusterManager, workflow: string, runs: Runs) {
    const { metrics } = cluster.system;
    this.#cluster = cluster;
    this.#workflow = workflow;
    this.#runs = runs;
    this.#gauge = metrics.gauge(
      'actor_workflow_runs',
      'Runs that have not ended. One node reports all of them.',
    );
    this.#failures = metrics.counter(
      'actor_workflow_count_failures_total',
      'Attempts to count the runs of a workflow that have failed.',
    );
    this.#failures.add(0, { workflow });
    this.resign();
  }

  /** Never rejects. */
  async update(): Promise<void> {
    if (!(await this.#isChosen())) return this.resign();
    // A new reporter skips one read. By its next one, the node that reported before has been read as 0.
    if (this.#isReporter) await this.#count();
    else this.#isReporter = true;
  }

  resign(): void {
    this.#isReporter = false;
    for (const state of states) this.#gauge.set(0, { workflow: this.#workflow, state });
  }

  /** The reporter is the owner of one fixed id, which need not exist. So it is a live node that hosts the workflow. */
  async #isChosen(): Promise<boolean> {
    try {
      return (await this.#cluster.locate(this.#runs.get('metrics'))) === this.#cluster.self().nodeId;
    } catch {
      // The node is not running.
      return false;
    }
  }

  async #count(): Promise<void> {
    const { runtime } = this.#cluster.system;
    const workflow = this.#workflow;
    const startMs = runtime.monotonicMs();
    if (startMs < this.#nextCountMs) return;
    this.#nextCountMs = Infinity;
    try {
      for (const state of states) {
        const count = await this.#runs.count({ where: { state } }, { timeoutMs: countTimeoutMs });
        if (!this.#isReporter) break;
        this.#gauge.set(count, { workflow, state });
      }
    } catch {
      // The last numbers stay: a 0 would end the alert for stuck runs.
      this.#failures.add(1, { workflow });
    }
    const pauseMs = pauseFactor * (runtime.monotonicMs() - startMs);
    this.#nextCountMs = startMs + Math.min(Math.max(pauseMs, intervalMinMs), intervalMaxMs);
  }
}
