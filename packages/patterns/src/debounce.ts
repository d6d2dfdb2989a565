// Debounces a workflow for each key.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { InputOf, WorkflowMessages } from '@actor/workflow';
import { createRunQueue, type RunQueue, type RunQueueOptions, runQueueRows } from './run-queue.ts';

/** The options of {@link debounce}. */
export interface DebounceOptions<M extends WorkflowMessages = WorkflowMessages> extends RunQueueOptions<M> {
  /** How long a key must get no new input before its run starts, in milliseconds. */
  readonly waitMs: number;
  /**
   * How long new inputs may keep postponing a run, in milliseconds, or `Infinity`.
   * @defaultValue ten times `waitMs`
   */
  readonly waitMaxMs?: number | undefined;
  /**
   * Returns a number that is higher for a newer input, such as a document's revision. An input with a lower number than
   * an earlier one is discarded, unless its key was cleared or has been idle for a day.
   * @defaultValue the order of the calls of `add`. Between different entities, and for concurrent calls on different
   * nodes, the nodes' clocks decide.
   */
  readonly order?: ((input: InputOf<M>) => number) | undefined;
}

const debounceOptions: OptionTable<DebounceOptions, 'label' | 'migrate' | 'waitMaxMs' | 'order'> =
  new OptionTable({
    ...runQueueRows,
    waitMs: { rule: rules.duration(0), required: true },
    waitMaxMs: { rule: rules.patience },
    order: { rule: rules.callable },
  });

/**
 * Defines a debounce for each key: a run starts with the newest input once the inputs pause, and the previous run has
 * ended. The newest input always runs last. Inputs that replace each other get the same run id.
 * @param name - The entity type of the keys. Their data is stored under this name.
 * @example
 * const Edits = debounce('edits', { workflow: Reindex, by: (edit) => edit.document, waitMs: 2_000 });
 * await Edits.host(cluster).add(edit);
 */
export function debounce<M extends WorkflowMessages>(
  name: string,
  options: DebounceOptions<M>,
): RunQueue<InputOf<M>>;
export function debounce(name: string, given: DebounceOptions): RunQueue<unknown> {
  const { waitMs, waitMaxMs = 10 * waitMs, ...options } = debounceOptions.read(given);
  return createRunQueue(name, { ...options, waitingMax: Infinity, debounce: { waitMs, waitMaxMs } });
}
