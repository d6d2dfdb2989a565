// The gauge of a workflow's runs by state. The counts come from the store's index, so they include runs that
// are not in memory, and ended runs are never read. One node counts for the whole cluster and the others
// report 0, so the gauge can be summed over nodes.

import type { ClusterManager, EntityFinder } from '@actor/cluster';
import type { ActorRef, Counter, Gauge } from '@actor/core';
import type { RunFields } from '../contract/status.ts';

const reportedStates = ['stuck', 'running', 'queued', 'waiting', 'sleeping', 'scheduled'] as const;
const runCountIntervalMinMs = 10_000;
/**
 * The interval between counts is at least this multiple of a count's duration, so counting uses at most about
 * 5 % of a store connection.
 */
const intervalToQueryTimeRatioMin = 20;
const runCountIntervalMaxMs = 300_000;
const countTimeoutMs = 30_000;

type Runs = Pick<EntityFinder<RunFields>, 'count'> & { get(id: string): Pick<ActorRef, 'address'> };

/**
 * Registers the `actor_workflow_runs` gauge for a workflow, and updates it whenever the node's metrics are
 * read. Counting is asynchronous, so each read returns the counts that the previous read triggered.
 */
export function registerRunGauge(cluster: ClusterManager, workflow: string, runs: Runs): void {
  const { metrics } = cluster.system;
  if (metrics.beforeRead === undefined) return;
  const gauge = new RunGauge(cluster, workflow, runs);
  const unsubscribe = metrics.beforeRead(() => {
    if (cluster.status() !== 'stopped' && cluster.status() !== 'failed') return void gauge.update();
    gauge.stopReporting();
    unsubscribe();
  });
}

class RunGauge {
  readonly #cluster: ClusterManager;
  readonly #workflow: string;
  readonly #runs: Runs;
  readonly #gauge: Gauge;
  readonly #failureCounter: Counter;
  #isReporter = false;
  /** The monotonic time of the next count, or Infinity while a count is in flight. */
  #nextCountMs = -Infinity;

  constructor(cluster: ClusterManager, workflow: string, runs: Runs) {
    const { metrics } = cluster.system;
    this.#cluster = cluster;
    this.#workflow = workflow;
    this.#runs = runs;
    this.#gauge = metrics.gauge(
      'actor_workflow_runs',
      'Number of workflow runs that have not ended, by state. One node reports the total for the cluster.',
    );
    this.#failureCounter = metrics.counter(
      'actor_workflow_count_failures_total',
      'Number of failed attempts to count the runs of a workflow.',
    );
    this.#failureCounter.add(0, { workflow });
    this.stopReporting();
  }

  /**
   * Counts the runs if this node is the one that reports them for the cluster, and otherwise sets the gauge
   * to 0. Never rejects.
   */
  async update(): Promise<void> {
    if (!(await this.#isReporterNode())) return this.stopReporting();
    // If this node has just taken over counting the runs, it waits until its metrics are read again before it
    // counts. That gives the previous node time to reset its gauge to 0, so the sum over all nodes counts no
    // run twice.
    if (this.#isReporter) await this.#countRuns();
    else this.#isReporter = true;
  }

  stopReporting(): void {
    this.#isReporter = false;
    for (const state of reportedStates) this.#gauge.set(0, { workflow: this.#workflow, state });
  }

  /**
   * Returns true if this node reports the counts for the whole cluster. That is the node which owns the run
   * id "metrics", whether or not such a run exists, so it is always a live node that hosts the workflow.
   */
  async #isReporterNode(): Promise<boolean> {
    try {
      return (await this.#cluster.locate(this.#runs.get('metrics'))) === this.#cluster.self().nodeId;
    } catch {
      // `locate` rejects while the node is not running.
      return false;
    }
  }

  async #countRuns(): Promise<void> {
    const { runtime } = this.#cluster.system;
    const workflow = this.#workflow;
    const startMs = runtime.monotonicMs();
    if (startMs < this.#nextCountMs) return;
    this.#nextCountMs = Infinity;
    try {
      for (const state of reportedStates) {
        const count = await this.#runs.count({ where: { state } }, { timeoutMs: countTimeoutMs });
        if (!this.#isReporter) break;
        this.#gauge.set(count, { workflow, state });
      }
    } catch {
      // Keep the last counts, because reporting 0 would clear the alert for stuck runs.
      this.#failureCounter.add(1, { workflow });
    }
    const pauseMs = intervalToQueryTimeRatioMin * (runtime.monotonicMs() - startMs);
    this.#nextCountMs = startMs + Math.min(Math.max(pauseMs, runCountIntervalMinMs), runCountIntervalMaxMs);
  }
}
