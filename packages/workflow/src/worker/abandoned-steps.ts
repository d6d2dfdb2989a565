// Tracks abandoned steps: step bodies that are still running after their attempt has timed out, or after
// their run was cancelled or moved. Such a body still counts towards `stepsMax` and its limit until it ends.
// A body that never ends therefore blocks other steps, so the node logs it and includes it in its capacity
// report.

import type { ClusterManager } from '@actor/cluster';
import type { CapacityUsage, Logger } from '@actor/core';
import type { Task } from '../replay/scheduler-types.ts';
import type { History } from '../history/history.ts';
import { hasStepSucceeded } from '../replay/undo.ts';
import type { Limit } from '../contract/run.ts';
import type { PrioritySemaphore } from './priority-semaphore.ts';

interface StepOwner {
  readonly host: {
    readonly workflow: { readonly protocol: { readonly name: string } };
    readonly stepPermits: PrioritySemaphore;
  };
  readonly log: Logger;
}

interface AbandonedStep {
  readonly workflow: string;
  readonly stepsMax: number;
  readonly step: string;
  /** The step's idempotency key, or undefined for an undo. */
  readonly key: string | undefined;
  readonly limit: Limit | undefined;
  readonly log: Logger;
  readonly sinceMs: number;
  warnAtMs: number;
}

const warnAfterMs = 10_000;
const warnIntervalMs = 600_000;
const undoWaitMaxMs = 600_000;
const undoPollMinMs = 1_000;
const undoPollMaxMs = 30_000;

export class AbandonedSteps {
  readonly #cluster: ClusterManager;
  /** The abandoned steps. Their number is bounded by the `stepsMax` of the node's workflows. */
  readonly #steps = new Set<AbandonedStep>();
  #hasCapacityReport = false;

  constructor(cluster: ClusterManager) {
    this.#cluster = cluster;
  }

  /**
   * Tracks an abandoned step body, and calls `release` to free its slots when `ended` resolves. For the
   * engine's internal tasks, which hold no slots, it calls `release` immediately.
   */
  add({ host, log }: StepOwner, { kind, name, work }: Task, ended: Promise<void>, release: () => void): void {
    if (work.isInternal === true) return release();
    const sinceMs = this.#cluster.system.runtime.monotonicMs();
    const step = {
      workflow: host.workflow.protocol.name,
      stepsMax: host.stepPermits.permitsMax,
      step: name,
      key: kind === 'undo' ? undefined : work.key,
      limit: work.limit,
      log,
      sinceMs,
      warnAtMs: sinceMs + warnAfterMs,
    };
    this.#steps.add(step);
    void ended.then(() => {
      this.#steps.delete(step);
      release();
    });
  }

  /**
   * Returns how long an undo must be postponed because an abandoned body of its step is still running, or 0.
   * That body could take effect after the undo has checked for the effect.
   */
  undoDelayMs(task: Task, history: History): number {
    const { kind, work } = task;
    const body = kind === 'undo' ? [...this.#steps].findLast(({ key }) => key === work.key) : undefined;
    if (body === undefined || hasStepSucceeded(history, work.key)) return 0;
    const forMs = this.#cluster.system.runtime.monotonicMs() - body.sinceMs;
    return forMs >= undoWaitMaxMs ? 0 : Math.min(undoPollMaxMs, Math.max(undoPollMinMs, forMs / 2));
  }

  /** Logs a warning for each body that has been abandoned for too long. Call it every few seconds. */
  warnOfLongAbandonedSteps(): void {
    const nowMs = this.#cluster.system.runtime.monotonicMs();
    for (const abandoned of this.#steps) {
      if (nowMs < abandoned.warnAtMs) continue;
      const { workflow, step, limit, log, sinceMs } = abandoned;
      abandoned.warnAtMs = nowMs + warnIntervalMs;
      log.warn(
        { workflow, step, limit: limit?.name, forMs: Math.round(nowMs - sinceMs) },
        'a step is ignoring its aborted signal and holds its slot until it ends; pass the signal to the calls in the step, or restart this node',
      );
      this.#registerCapacityReport();
    }
  }

  #registerCapacityReport(): void {
    if (this.#hasCapacityReport) return;
    this.#hasCapacityReport = true;
    const idle = async (): Promise<void> => {};
    const part = {
      name: 'abandoned workflow steps',
      start: idle,
      stop: idle,
      capacity: () => this.#capacity(),
    };
    // Registering a component with the node only fails if the node has stopped, and then there is nothing to
    // report.
    this.#cluster.open(part).catch(() => {});
  }

  #capacity(): readonly CapacityUsage[] {
    const usages = new Map<string, CapacityUsage>();
    for (const { workflow: scope, stepsMax: max } of this.#steps)
      usages.set(scope, {
        limit: 'workflow.abandonedSteps',
        scope,
        used: (usages.get(scope)?.used ?? 0) + 1,
        max,
      });
    return [...usages.values(), ...this.#slotUsages()];
  }

  /**
   * Returns how many slots of each concurrency limit are held by abandoned steps. The entries are labelled
   * with the workflow instead of the limit's name, which may contain a user id. If a workflow has several
   * limits, the capacity report shows the fullest.
   */
  #slotUsages(): readonly CapacityUsage[] {
    const counts = new Map<string, number>();
    const untilMs = this.#cluster.system.runtime.monotonicMs() - warnAfterMs;
    return [...this.#steps].flatMap(({ workflow: scope, limit, sinceMs }) => {
      if (limit?.atOnce === undefined || sinceMs > untilMs) return [];
      const used = (counts.get(limit.name) ?? 0) + 1;
      counts.set(limit.name, used);
      return { limit: 'workflow.abandonedSlots', scope, used, max: limit.atOnce };
    });
  }
}
