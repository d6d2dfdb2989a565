// Prevents a rolling deploy from interrupting the same long step more than once.
//
// When a node shuts down, its runs move to other nodes, which the deploy may stop next. So the leaving node
// announces the steps that it has interrupted. A node that has not been upgraded yet postpones those steps
// until the deploy is over. When that node is stopped in turn, the runs move again, and an upgraded node
// restarts the steps immediately.
//
// The announcements are not stored. If one is lost, the step may simply be interrupted again.

import type { ClusterManager } from '@actor/cluster';
import { isActorError, topic } from '@actor/core';
import { causeChain } from '@actor/core/plugin';
import type { Outcome, Task } from '../replay/scheduler-types.ts';

interface InterruptedStep {
  readonly step: string;
  /** The application version of the leaving node. */
  readonly appVersion: string;
  /**
   * The time since the first node of this deploy left. A node that started within this time counts as already
   * upgraded.
   */
  readonly deployAgeMs: number;
}

const interruptionsTopic = topic<InterruptedStep>('workflow-cut-offs');

const trackedStepsMax = 10_000;
/**
 * How often a step whose restart is delayed checks again whether it may start. Its run may have moved to an
 * upgraded node in the meantime.
 */
const restartRecheckIntervalMs = 10_000;
/**
 * A step is delayed for at most this multiple of `deployGapMs`, because nodes may join and leave forever, as
 * under an autoscaler.
 */
const restartDelayToDeployGapRatioMax = 30;

const buildTaskKey = ({ kind, work }: Task): string => `${kind} ${work.key}`;

const isTransient = (error: unknown): boolean => isActorError(error) && error.retryable;

export class StepRestarts {
  readonly #cluster: ClusterManager;
  readonly #deployWatch = new DeployWatch();
  /** For each step that another node interrupted, the time of the interruption, oldest first. */
  readonly #interruptedAtMs = new Map<string, number>();
  readonly #startedMs: number;
  #appVersion: string | undefined;

  constructor(cluster: ClusterManager) {
    this.#cluster = cluster;
    this.#startedMs = this.#nowMs;
    // Both subscriptions end when the node stops.
    void this.#followMembers();
    void this.#followInterruptions();
  }

  /**
   * Announces an interrupted step to the other workers if this node is leaving. Call it whenever a running
   * step is dropped.
   */
  announceInterruption(task: Task, gapMs: number): void {
    if (task.work.isInternal === true || this.#cluster.status() !== 'leaving') return;
    const deployAgeMs = this.#deployWatch.computeDeployAgeMs(gapMs, this.#nowMs);
    this.#cluster.publish(interruptionsTopic, {
      step: buildTaskKey(task),
      appVersion: this.#ownAppVersion,
      deployAgeMs,
    });
  }

  /**
   * Returns the task with one extra attempt if this node's shutdown may have caused its failure, and
   * otherwise the task unchanged. During a shutdown, entities stop before the running steps end, so a step
   * that asks an entity may get no reply. Such a step must run again, like an interrupted step, instead of
   * failing its run.
   */
  allowRetryIfLeaving(task: Task, outcome: Outcome, attempt: number): Task {
    if (!('error' in outcome) || this.#cluster.status() !== 'leaving') return task;
    const { error } = outcome;
    if (!causeChain(error).slice(0, 2).some(isTransient)) return task;
    const retry = { ...task.work.retry, max: attempt, when: () => true };
    return { ...task, work: { ...task.work, retry } };
  }

  /**
   * Returns how long to delay the restart of a step that the current deploy has interrupted, or 0 if the step
   * may start. After the delay, the caller must ask again.
   */
  computeRestartDelayMs(task: Task, gapMs: number): number {
    const interruptedAtMs =
      this.#interruptedAtMs.size === 0 ? undefined : this.#interruptedAtMs.get(buildTaskKey(task));
    if (interruptedAtMs === undefined) return 0;
    const leftMs =
      Math.min(
        this.#deployWatch.estimateDeployEndMs(gapMs),
        interruptedAtMs + restartDelayToDeployGapRatioMax * gapMs,
      ) - this.#nowMs;
    if (leftMs > 0) return Math.min(leftMs, restartRecheckIntervalMs);
    this.#interruptedAtMs.delete(buildTaskKey(task));
    return 0;
  }

  get #nowMs(): number {
    return this.#cluster.system.runtime.monotonicMs();
  }

  get #ownAppVersion(): string {
    return (this.#appVersion ??= this.#cluster.inspect().appVersion ?? '');
  }

  async #followMembers(): Promise<void> {
    for await (const { kind } of this.#cluster.events())
      if (kind === 'member-up') this.#deployWatch.noteArrival(this.#nowMs);
      else if (kind === 'member-left') this.#deployWatch.noteDeparture(this.#nowMs);
  }

  async #followInterruptions(): Promise<void> {
    for await (const { step, appVersion, deployAgeMs } of this.#cluster.subscribe(interruptionsTopic, {
      bufferMax: trackedStepsMax,
    })) {
      const nowMs = this.#nowMs;
      this.#deployWatch.noteDeparture(nowMs);
      const isUpgraded = appVersion !== this.#ownAppVersion || nowMs - this.#startedMs < deployAgeMs;
      this.#interruptedAtMs.delete(step);
      if (!isUpgraded) this.#interruptedAtMs.set(step, nowMs);
      const [oldest = ''] = this.#interruptedAtMs.keys();
      if (this.#interruptedAtMs.size > trackedStepsMax) this.#interruptedAtMs.delete(oldest);
    }
  }
}

interface MembershipChange {
  readonly atMs: number;
  readonly isDeparture: boolean;
}

const trackedMembershipChangesMax = 1_000;

/**
 * Infers from the nodes that join and leave whether a rolling deploy is in progress. Joins and departures that are at
 * most `gapMs` apart count as one deploy. The caller passes all times, on the monotonic clock.
 */
class DeployWatch {
  readonly #changes: MembershipChange[] = [];

  noteArrival(atMs: number): void {
    this.#recordChange({ atMs, isDeparture: false });
  }

  noteDeparture(atMs: number): void {
    this.#recordChange({ atMs, isDeparture: true });
  }

  /**
   * Returns the time at which the deploy counts as finished, unless another node joins or leaves before then.
   */
  estimateDeployEndMs(gapMs: number): number {
    return (this.#changes.at(-1)?.atMs ?? -Infinity) + gapMs;
  }

  /** Returns how long ago the first node of the current deploy left, or 0 if none has. */
  computeDeployAgeMs(gapMs: number, nowMs: number): number {
    let [laterMs, startMs] = [nowMs, nowMs];
    for (const { atMs, isDeparture } of this.#changes.toReversed()) {
      if (laterMs - atMs > gapMs) break;
      laterMs = atMs;
      if (isDeparture) startMs = atMs;
    }
    return nowMs - startMs;
  }

  #recordChange(change: MembershipChange): void {
    const last = this.#changes.at(-1);
    // A leaving node announces each step that it interrupts, and each announcement is recorded as a
    // departure. Merge changes of the same kind that arrive within a second, so that they don't fill the
    // list.
    if (last?.isDeparture === change.isDeparture && change.atMs - last.atMs < 1_000) return;
    if (this.#changes.push(change) > trackedMembershipChangesMax) this.#changes.shift();
  }
}
