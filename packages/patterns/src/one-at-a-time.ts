// A FIFO queue of workflow runs for each key.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { InputOf, WorkflowMessages } from '@actor/workflow';
import { createRunQueue, type RunQueue, type RunQueueOptions, runQueueRows } from './run-queue.ts';

/** The options of {@link oneAtATime}. */
export interface OneAtATimeOptions<M extends WorkflowMessages = WorkflowMessages> extends RunQueueOptions<M> {
  /**
   * The maximum number of inputs that wait for one key. Further inputs of entities and runs wait in their outboxes, and the
   * handle's `add` backs off.
   * @defaultValue 10_000
   */
  readonly waitingMax?: number | undefined;
}

const oneAtATimeOptions: OptionTable<OneAtATimeOptions, 'label' | 'migrate'> = new OptionTable({
  ...runQueueRows,
  waitingMax: { rule: rules.whole(1), default: 10_000 },
});

/**
 * Defines a FIFO queue for each key: runs with the same key execute one at a time, in the order in which they were
 * added. The next run starts when the previous one is done, or is cancelled and has undone its steps.
 * Inputs from runs of the queue's own workflow, their children and cancelled runs may exceed `waitingMax`.
 * @param name - The entity type of the queues. Their data is stored under this name.
 * @example
 * const Deliveries = oneAtATime('deliveries', { workflow: Deliver, by: (event) => event.endpoint });
 * const runId = await Deliveries.host(cluster).add(event);
 */
export function oneAtATime<M extends WorkflowMessages>(
  name: string,
  options: OneAtATimeOptions<M>,
): RunQueue<InputOf<M>>;
export function oneAtATime(name: string, given: OneAtATimeOptions): RunQueue<unknown> {
  return createRunQueue(name, oneAtATimeOptions.read(given));
}
