// A concurrency limit that tenants share fairly. One entity holds all of its slots.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { createSemaphore, type Semaphore, type SemaphoreOptions, semaphoreRows } from './semaphore.ts';

/** The options of {@link fairQueue}. */
export interface FairQueueOptions extends SemaphoreOptions {
  /** The number of slots in the whole cluster, up to 500. */
  readonly atOnce: number;
  /**
   * The maximum number of slots that one tenant holds. The others stay free for tenants that arrive later.
   * @defaultValue half of `atOnce`, rounded up
   */
  readonly perTenant?: number | undefined;
}

const fairQueueOptions: OptionTable<FairQueueOptions, 'perTenant'> = new OptionTable({
  ...semaphoreRows,
  atOnce: { rule: rules.whole(1, 500), required: true },
  perTenant: { rule: rules.whole(1) },
});

/**
 * Defines a concurrency limit under which one tenant's backlog doesn't delay the others. A free slot goes to the
 * waiting tenant that holds the fewest, and within a tenant to the run that has waited longest.
 * @param name - The entity type of the queue. Its data is stored under this name.
 * @example
 * const Senders = fairQueue('senders', { workflows: [Deliver], atOnce: 20 });
 * await Senders.hold(run, 'send', customer, () => run.step('send', () => send(event)));
 */
export function fairQueue(name: string, options: FairQueueOptions): Semaphore {
  const checked = fairQueueOptions.read(options);
  const { atOnce, perTenant = Math.ceil(atOnce / 2) } = checked;
  return createSemaphore(name, { ...checked, perTenant }, () => 'all');
}
