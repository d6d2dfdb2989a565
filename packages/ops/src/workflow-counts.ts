// Counts the runs of each workflow by state, for the cluster snapshot. Counting puts load on the store, so it
// happens only on demand and at most every ten seconds, and a snapshot waits only briefly for it.

import type { ClusterInspection } from '@actor/cluster';
import type { Runtime } from '@actor/core';
import { withTimeout } from '@actor/core/plugin';
import type { AdminNode } from './admin-node.ts';
import type { WorkflowSnapshot } from './page/snapshot.ts';
import { isWorkflow, unfinishedStates } from './page/workflows.ts';

const cacheTtlMs = 10_000;
const countWaitMaxMs = 500;
const workflowsMax = 100;

export class WorkflowCounts {
  readonly #node: Pick<AdminNode, 'askConsole'>;
  readonly #runtime: Runtime;
  /** Caches whether each entity type is a workflow. */
  #isWorkflowByType: ReadonlyMap<string, boolean> = new Map();
  #latestCounts: readonly WorkflowSnapshot[] = [];
  /** The time at which the counts become stale, or Infinity while a count is in progress. */
  #staleAtMs = -Infinity;
  /** True while a count is in progress that includes an entity type that may or may not be a workflow. */
  hasUncheckedTypes = false;

  constructor(node: Pick<AdminNode, 'askConsole'>, runtime: Runtime) {
    this.#node = node;
    this.#runtime = runtime;
  }

  /** Returns the latest counts, and starts a new count if they are stale. Never rejects. */
  async get({ nodes }: ClusterInspection): Promise<readonly WorkflowSnapshot[]> {
    const kinds = [...new Set(nodes.flatMap(({ entities }) => entities.map(({ kind }) => kind)))].sort();
    if (kinds.length > 0 && this.#runtime.monotonicMs() >= this.#staleAtMs)
      await withTimeout(() => this.#countRuns(kinds), {
        runtime: this.#runtime,
        timeoutMs: countWaitMaxMs,
        onTimeout: () => {},
      });
    return this.#latestCounts;
  }

  /** Makes the next snapshot count again, because an operator may have changed runs. */
  expire(): void {
    if (Number.isFinite(this.#staleAtMs))
      this.#staleAtMs = Math.min(this.#staleAtMs, this.#runtime.monotonicMs());
  }

  async #countRuns(kinds: readonly string[]): Promise<void> {
    const node = this.#node;
    // Discard the counts if they have been stale for a long time, which happens when no snapshot was
    // requested. Showing no counts is better than showing outdated ones.
    if (this.#runtime.monotonicMs() > this.#staleAtMs + cacheTtlMs)
      this.#latestCounts = this.#latestCounts.map(({ kind }) => ({ kind, runs: {} }));
    this.#staleAtMs = Infinity;
    this.hasUncheckedTypes = kinds.some((kind) => !this.#isWorkflowByType.has(kind));
    const isWorkflowByType = new Map<string, boolean>();
    const snapshots: WorkflowSnapshot[] = [];
    for (const kind of kinds) {
      const isWorkflowType =
        this.#isWorkflowByType.get(kind) ??
        (await node.askConsole('kind', { kind }).then(isWorkflow, () => undefined));
      if (isWorkflowType !== undefined) isWorkflowByType.set(kind, isWorkflowType);
      if (isWorkflowType !== true || snapshots.length === workflowsMax) continue;
      if (!this.#latestCounts.some((workflow) => workflow.kind === kind))
        this.#latestCounts = [...this.#latestCounts, { kind, runs: {} }];
      const counts = unfinishedStates.map(async (state) => {
        const count = await node.askConsole('count', { kind, where: { state } }).catch(() => undefined);
        return [state, count] as const;
      });
      snapshots.push({ kind, runs: Object.fromEntries(await Promise.all(counts)) });
    }
    this.#isWorkflowByType = isWorkflowByType;
    this.hasUncheckedTypes = false;
    this.#latestCounts = snapshots;
    this.#staleAtMs = this.#runtime.monotonicMs() + cacheTtlMs;
  }
}
