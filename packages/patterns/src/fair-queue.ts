// A concurrency limit that tenants share fairly. The scheduler of steps grants its slots, together with a step's other
// permits. A cluster of version 8 stores them in one entity instead, and those holds count until they end.

import { live } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { SlotPool } from '@actor/workflow';
import {
  createSemaphore,
  deadlineOfHold,
  type HoldOptions,
  holdTimeoutError,
  type Semaphore,
  type SemaphoreOptions,
  semaphoreRows,
} from './semaphore.ts';
import type { HoldingRun } from './slot-wait.ts';
import { ticketStepSuffix } from './holder-checks.ts';

/** The options of {@link fairQueue}. */
export interface FairQueueOptions extends SemaphoreOptions {
  /** The number of slots in the whole cluster, up to 500. */
  readonly atOnce: number;
  /**
   * The maximum number of slots that one tenant holds. The others stay free for tenants that arrive later. A
   * tenant gets the same fraction of each node's `stepsMax`.
   * @defaultValue half of `atOnce`, rounded up
   */
  readonly perTenant?: number | undefined;
}

type HoldArguments<T> = [run: HoldingRun, step: string, tenant: string, body: () => T, options?: HoldOptions];

const fairQueueOptions: OptionTable<FairQueueOptions, 'perTenant'> = new OptionTable({
  ...semaphoreRows,
  atOnce: { rule: rules.whole(1, 500), required: true },
  perTenant: { rule: rules.whole(1) },
});

/**
 * Defines a concurrency limit under which one tenant's backlog doesn't delay the others. A free slot goes to the
 * waiting tenant that holds the fewest, and within a tenant to the run that has waited longest.
 * Inside `hold`, tenants also take turns at a step's `limit` that they share, and `priority` orders each tenant's own steps.
 * To avoid starvation, a step that has twice missed its slot or its limit keeps its turn at the limit until it has the slot.
 * @param name - The name of the queue, which no entity type may have. Runs store it with their slots.
 * @example
 * const Senders = fairQueue('senders', { workflows: [Deliver], atOnce: 20 });
 * await Senders.hold(run, 'send', customer, () => run.step('send', () => send(event)));
 */
export function fairQueue(name: string, options: FairQueueOptions): Semaphore {
  const checked = fairQueueOptions.read(options);
  const { atOnce, perTenant = Math.ceil(atOnce / 2) } = checked;
  const pool = new SlotPool(name, { workflows: checked.workflows.map((one) => one.name), atOnce, perTenant });
  const oldProblem = `A run that waits for a limit or a retry keeps its slot of the fair queue "${name}", and can delay other tenants.`;
  const stored = createSemaphore(name, { ...checked, perTenant }, () => 'all', oldProblem);
  return {
    async hold<T>(...[run, step, tenant, body, given]: HoldArguments<T>): Promise<Awaited<T>> {
      if (!pool.isAvailable(run, step + ticketStepSuffix)) return stored.hold(run, step, tenant, body, given);
      const untilMs = deadlineOfHold(run, tenant, given);
      if (untilMs === Infinity) return pool.hold(run, step, tenant, body);
      const hasSlot = pool.timeout(run, step, untilMs);
      return pool.hold(run, step, tenant, async () => {
        if (!(await hasSlot())) throw holdTimeoutError(name, tenant);
        return body();
      });
    },
    host(cluster, hosting) {
      const handle = stored.host(cluster, hosting);
      pool.host(cluster, () => live(cluster.entities(stored.Slots).get('all')).holders().get());
      return {
        status: (tenant) => pool.status(cluster, tenant, handle.status(tenant)),
        forceRelease: async (tenant, runId, call) =>
          (await handle.forceRelease(tenant, runId, call)) ||
          pool.release(cluster, tenant, runId, { timeoutMs: call?.timeoutMs, signal: call?.signal }),
      };
    },
  };
}
