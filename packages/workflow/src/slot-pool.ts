// The building block of `fairQueue` in @actor/patterns: a concurrency limit that tenants share, and whose slots runs keep
// between steps. replay/holds.ts decides when a run needs a slot, and limits/slot-allocator.ts who gets one.

import { isDeepStrictEqual } from 'node:util';
import type { ClusterManager } from '@actor/cluster';
import type { AskOptions, LiveView } from '@actor/core';
import { createLiveView } from '@actor/core/internal';
import { optionsError, pause } from '@actor/core/plugin';
import type { WaitOptions } from './contract/run-handle.ts';
import { waitOptions } from './handle/call-options.ts';
import { WorkflowDirectory } from './handle/directory.ts';
import { isTransient, retryAsk } from './handle/retry-ask.ts';
import { poolPrefix } from './history/step-options.ts';
import { surveyPool } from './limits/pool-slots.ts';
import { endOfTenant, tenantKeyOf, tenantOfTurn } from './limits/turn.ts';
import { requireRun } from './replay/library-access.ts';
import { WorkflowNode } from './worker/workflow-node.ts';

/**
 * The options of a {@link SlotPool}.
 * @experimental
 */
export interface SlotPoolOptions {
  /** The names of the workflows whose runs call `hold`. */
  readonly workflows: readonly string[];
  readonly atOnce: number;
  readonly perTenant: number;
}

/**
 * A slot that a run has got from another owner than the pool.
 * @experimental
 */
export interface OtherSlot {
  readonly id: string;
  readonly tenant: string;
  readonly runId: string;
}

/**
 * The runs of one tenant of a {@link SlotPool}.
 * @experimental
 */
export interface PoolStatus {
  readonly holders: readonly string[];
  readonly waiting: number;
}

const statusPollMs = 1_000;

/**
 * Throws unless the run's workflow is among those in which the owner of some slots searches for their holders.
 * @experimental
 */
export function requireListedWorkflow(run: object, workflows: readonly string[], owner: string): void {
  const { workflowName } = requireRun(run);
  if (workflows.includes(workflowName)) return;
  const message = `of "${owner}" must include "${workflowName}", which calls hold`;
  throw optionsError([{ path: 'workflows', message }]);
}

/**
 * A concurrency limit that tenants share. Applications use it through `fairQueue` of `@actor/patterns`.
 * @experimental
 */
export class SlotPool {
  readonly #limit: string;
  readonly #options: SlotPoolOptions;

  constructor(name: string, options: SlotPoolOptions) {
    this.#limit = poolPrefix + name;
    this.#options = options;
  }

  /**
   * Returns true if the run's next hold can use a pool. It can't while the previous release must be able to replay the
   * run, or if the history continues with this step of another kind of hold.
   */
  isAvailable(run: object, otherStep: string): boolean {
    return requireRun(run).mayHold(otherStep);
  }

  /** Calls `body` at once. The steps and waits that it requests start when the run has a slot. */
  hold<T>(run: object, name: string, tenant: string, body: () => T): Promise<Awaited<T>> {
    const { workflows, atOnce, perTenant } = this.#options;
    requireListedWorkflow(run, workflows, this.#limit);
    return requireRun(run).hold(
      name,
      { limit: this.#limit, tenantKey: tenantKeyOf(tenant), atOnce, perTenant },
      body,
    );
  }

  /**
   * Returns a function to call first in a hold. It resolves with true once the hold has its slot, and with false if the
   * hold is in the pool's queue at or after `untilMs`.
   */
  timeout(run: object, name: string, untilMs: number): () => Promise<unknown> {
    return requireRun(run).slotTimeout(name, untilMs);
  }

  /** Tells the pool's limit which workflows to search for holders, and which other slots count too. */
  host(cluster: ClusterManager, readOtherSlots: () => Promise<readonly OtherSlot[]>): void {
    WorkflowNode.of(cluster).slots.addPool(this.#limit, {
      workflows: this.#options.workflows,
      otherHolders: async () =>
        (await readOtherSlots()).map(({ id, tenant, runId }) => ({ turn: tenantKeyOf(tenant) + id, runId })),
    });
  }

  /**
   * Returns the ids of the tenant's runs that hold a slot, and the number of those that wait for one. A watch polls.
   * @param other - The status of the tenant's other slots.
   */
  status<S extends PoolStatus>(
    cluster: ClusterManager,
    tenant: string,
    other: Pick<LiveView<S>, 'get'>,
  ): LiveView<S> {
    const { runtime, logger } = cluster.system;
    const get = async (options?: AskOptions): Promise<S> => {
      const status = await other.get(options);
      if (!cluster.hasVersion(9)) return status;
      const { holders, waiting } = await this.#readStatus(cluster, tenant, options);
      return {
        ...status,
        holders: [...holders, ...status.holders].sort(),
        waiting: waiting + status.waiting,
      };
    };
    return createLiveView({
      get,
      async watch(signal, onValue, onStale) {
        for (let last: S | undefined; !signal.aborted; await pause(runtime, statusPollMs, signal)) {
          const status = await get({ signal }).catch((error: unknown) => {
            if (!isTransient(error)) throw error;
          });
          if (status === undefined) onStale();
          else onValue((last = last !== undefined && isDeepStrictEqual(last, status) ? last : status));
        }
      },
      onListenerError: (err) => logger.error({ err }, 'a subscriber of a view threw'),
    });
  }

  #readStatus(
    cluster: ClusterManager,
    tenant: string,
    options: WaitOptions | undefined,
  ): Promise<PoolStatus> {
    const [limit, from] = [this.#limit, tenantKeyOf(tenant)];
    const isOwn = (turn: string): boolean => tenantOfTurn(turn) === from;
    return retry(cluster, options, async (call) => {
      const { workflows, reports, stored } = await surveyPool(cluster, limit, call);
      const query = { where: { limit, turn: { from, before: endOfTenant(from) } }, allowIncomplete: true };
      const directory = WorkflowDirectory.of(cluster);
      const counts = await Promise.all(
        workflows.map((name) => directory.getWorkflowRuns(name).count(query, call)),
      );
      const slots = [...stored, ...reports.flatMap(({ holders }) => holders)].filter(({ turn }) =>
        isOwn(turn),
      );
      return {
        holders: [...new Map(slots.map(({ turn, runId }) => [turn, runId])).values()],
        waiting: counts.reduce(
          (sum, one) => sum + one,
          reports.flatMap(({ waiting }) => waiting).filter(isOwn).length,
        ),
      };
    });
  }

  /** Takes the tenant's slots that a run keeps between steps, and resolves with false if it has none. */
  async release(
    cluster: ClusterManager,
    tenant: string,
    runId: string,
    options?: WaitOptions,
  ): Promise<boolean> {
    if (!cluster.hasVersion(9)) return false;
    const request = { limit: this.#limit, tenantKey: tenantKeyOf(tenant) };
    const { stored } = await retry(cluster, options, (call) => surveyPool(cluster, this.#limit, call));
    const { workflow } =
      stored.find((one) => one.runId === runId && tenantOfTurn(one.turn) === request.tenantKey) ?? {};
    if (workflow === undefined) return false;
    const run = WorkflowDirectory.of(cluster).getWorkflowRuns(workflow).get(runId);
    await retry(cluster, options, (call) => run.ask['workflow-release'](request, call));
    return true;
  }
}

const retry = <T>(
  cluster: ClusterManager,
  options: WaitOptions | undefined,
  ask: (call: AskOptions) => Promise<T>,
) => retryAsk(cluster.system.runtime, waitOptions.read(options), ask);
