// Distributes the runs that are waiting in this node's batches to idle worker nodes.
//
// A run can't be sent to an arbitrary node: when it leaves its batch, it moves to the node that owns its id.
// The load balancer therefore asks each other worker how many steps it can start, and then picks waiting runs
// whose ids that worker owns. The batch executes the remaining runs itself. Short jobs are never moved,
// because a move costs a few writes and takes longer than the job.

import type { BatchRunRequest } from '../handle/messages.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';
import type { WorkerLoad } from '../worker/worker.ts';
import { runIdAt, type BatchPosition } from '../handle/batch-ids.ts';

interface Backlog {
  waitingRuns(): readonly BatchPosition[];
  queryRun(request: BatchRunRequest): unknown;
}

const rebalanceIntervalMs = 250;
/**
 * The threshold for treating jobs as short, which keeps them from being moved to other nodes. Jobs are short
 * if this node started at least this many steps in the last rebalancing interval. If steps are waiting
 * because the node has reached its concurrency limit (`stepsMax`), the threshold is raised to `stepsMax` if
 * that is higher.
 */
const shortJobStartCountThreshold = 50;
/** The maximum number of waiting runs that are considered per interval. */
const scannedRunsMax = 1_000;
/**
 * The maximum number of extra runs that an idle worker receives beyond its free capacity, as a multiple of
 * `stepsMax`. The limit is needed because that worker may turn out to be slow, and it can't give runs back.
 */
const workerOvercommitFactorMax = 8;
/**
 * How long to wait before asking a node for its load again. `busyNodeRecheckDelayMs` applies if the node was busy with
 * its own batches. `absentNodeRecheckDelayMs` applies if it reported no load, for example because it doesn't run this
 * workflow.
 */
const [busyNodeRecheckDelayMs, absentNodeRecheckDelayMs] = [2_000, 10_000];

const balancersByHost = new WeakMap<WorkflowHost, BatchLoadBalancer>();

export class BatchLoadBalancer {
  readonly #host: WorkflowHost;
  /** The watched batches, oldest first. */
  readonly #batches = new Set<Backlog>();
  /** For each skipped node, the monotonic time at which it is asked again. */
  readonly #skipUntilMsByNode = new Map<string, number>();
  #isRebalanceScheduled = false;

  private constructor(host: WorkflowHost) {
    this.#host = host;
  }

  static of(host: WorkflowHost): BatchLoadBalancer {
    const spreader = balancersByHost.get(host) ?? new BatchLoadBalancer(host);
    balancersByHost.set(host, spreader);
    return spreader;
  }

  /** Watches the batch until all its runs have ended or left. */
  add(batch: Backlog): void {
    this.#batches.add(batch);
    if (!this.#isRebalanceScheduled) this.#scheduleRebalance();
  }

  #scheduleRebalance(): void {
    const { node, stepPermits } = this.#host;
    this.#isRebalanceScheduled = this.#batches.size > 0;
    if (!this.#isRebalanceScheduled) return;
    const before = stepPermits.admittedCount;
    node.runtime.after(
      rebalanceIntervalMs,
      () => void this.#rebalance(stepPermits.admittedCount - before).then(() => this.#scheduleRebalance()),
    );
  }

  /**
   * Hands waiting runs over to idle workers if the jobs are long.
   * @param started - The number of steps that this node started in the last interval.
   */
  async #rebalance(started: number): Promise<void> {
    const { stepPermits, node: workflowNode, workflow, batches } = this.#host;
    const waiting: { readonly batch: Backlog; readonly position: BatchPosition }[] = [];
    for (const batch of this.#batches) {
      if (!batches.has(batch)) this.#batches.delete(batch);
      else if (waiting.length < scannedRunsMax)
        waiting.push(...batch.waitingRuns().map((position) => ({ batch, position })));
    }
    const areLong =
      started < shortJobStartCountThreshold ||
      (stepPermits.waitingCount > 0 && started < stepPermits.permitsMax);
    if (waiting.length === 0 || !areLong) return;
    const capacities = await this.#computeCapacities(waiting.length, started);
    for (const { batch, position } of waiting) {
      if (capacities.size === 0) return;
      const node =
        (await workflowNode.worker.ownerOf(
          workflowNode.getRunRef(workflow.protocol.name, runIdAt(position)),
        )) ?? '';
      const count = capacities.get(node);
      if (count === undefined || !batch.waitingRuns().some(({ at }) => at === position.at)) continue;
      batch.queryRun({ at: position.at, leaves: true });
      if (count > 1) capacities.set(node, count - 1);
      else capacities.delete(node);
    }
  }

  /**
   * Returns how many waiting runs to move to each other worker node, by node id. Each worker gets one run for
   * each step that it can start now. A worker without batches of its own also gets an equal share of all
   * waiting runs.
   *
   * That share is handed over in advance, because each run can only move to one node: the owner of its id.
   * This node keeps working through its batches in the meantime. If it waited until a worker was idle again,
   * it might already have executed all the runs that could have moved to that worker.
   */
  async #computeCapacities(backlog: number, started: number): Promise<Map<string, number>> {
    const loads = await this.#fetchPeerLoads();
    const total = loads.reduce((sum, { free }) => sum + Math.max(0, -free), backlog);
    const extraRuns = Math.min(
      Math.floor(total / (loads.length + 1)),
      workerOvercommitFactorMax * this.#host.stepPermits.permitsMax + started,
    );
    const counts = loads.map(
      ({ node, free, hasBatches }) => [node, free + (hasBatches ? 0 : extraRuns)] as const,
    );
    return new Map(counts.filter(([, count]) => count > 0));
  }

  /** Returns the loads of the other workers, except for workers that are busy with their own batches. */
  async #fetchPeerLoads(): Promise<readonly (WorkerLoad & { readonly node: string })[]> {
    const { node: workflowNode, workflow } = this.#host;
    const nowMs = workflowNode.runtime.monotonicMs();
    for (const [node, untilMs] of this.#skipUntilMsByNode)
      if (untilMs <= nowMs) this.#skipUntilMsByNode.delete(node);
    const nodes = workflowNode.worker.peers.filter((node) => !this.#skipUntilMsByNode.has(node));
    const loads = await Promise.all(
      nodes.map((node) => workflowNode.worker.fetchNodeLoad(node, workflow.protocol.name)),
    );
    return nodes.flatMap((node, at) => {
      const load = loads[at];
      if (load !== undefined && (load.free > 0 || !load.hasBatches)) return { ...load, node };
      this.#skipUntilMsByNode.set(
        node,
        nowMs + (load === undefined ? absentNodeRecheckDelayMs : busyNodeRecheckDelayMs),
      );
      return [];
    });
  }
}
