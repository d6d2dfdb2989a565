// The bodies of the internal steps with which a run starts and cancels its children.

import type { ChildOptions, RunUndoContext, StepContext } from '../contract/run.ts';
import type { ChildAddress, RunStatus } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import { type DetachedChild, isDetachedChild } from '../history/detached-children.ts';
import {
  findChildAddress,
  findChildOutcome,
  type History,
  type ParentRunAddress,
} from '../history/history.ts';
import { type StepIdentity, stepIdOf } from '../history/step-id.ts';
import { type Serialized, truncate } from '../history/values.ts';
import type { StepWork } from './replay.ts';
import type { Child, RoundOptions } from './run-services.ts';

/** The outcome of a child, as its parent stores it. */
export type ChildOutcome = Pick<RunStatus, 'result' | 'cancelled' | 'error'>;

/** The step options for starting or cancelling a child, which is retried for about 15 minutes. */
export const childStepOptions: Omit<StepWork, 'key' | 'body'> = {
  retry: { max: 20 },
  timeoutMs: 600_000,
  limit: undefined,
  priority: 0,
  isInternal: true,
};

export const resolveChildRun = ({ workflow, id }: ChildAddress, parent: ParentRunAddress): Child => ({
  workflow,
  id: id ?? `${truncate(parent.id, 40)}/${parent.key}`,
  parent,
});

/** The steps of one call of `run.child`. */
export class ChildSteps {
  readonly #parent: RoundOptions;
  readonly #history: History;
  readonly #requested: ChildAddress;

  /** @param requested - The child that the code asks for. A child that the history records takes precedence. */
  constructor(parent: RoundOptions, history: History, requested: ChildAddress) {
    this.#parent = parent;
    this.#history = history;
    this.#requested = requested;
  }

  async start(step: StepIdentity, input: Serialized, { key, signal }: StepContext): Promise<void> {
    const { services, round } = this.#parent;
    // A child that has reported its outcome may have been deleted since, and starting it would then run it
    // a second time.
    if (findChildOutcome(this.#history, key) !== undefined) return;
    const { isDeleted } = await services.startChild(
      this.#childAt(step, key),
      services.values.read(input),
      signal,
      {
        subject: round.startedBy,
        label: round.label,
      },
    );
    // A child is deleted only after its report, so a run that lacks the report was restored.
    if (isDeleted === true && findChildOutcome(this.#history, key) === undefined)
      throw new WorkflowError(
        'WORKFLOW_DELETED',
        `The child "${step.name}" was deleted, and this run lacks its result. A retry starts it again once its id is free: in a few minutes, or after delete() if you chose the id.`,
      );
  }

  /** Cancels the child, and calls `undo` if it was already done. */
  async cancel(
    step: StepIdentity,
    context: RunUndoContext,
    undo: ChildOptions<unknown>['undo'],
  ): Promise<void> {
    const { services } = this.#parent;
    const { key, signal } = context;
    // Use the child's outcome if it has already reported one, because the child's entity may have been
    // deleted since.
    const known = services.values.read(findChildOutcome(this.#history, key)) as ChildOutcome | undefined;
    if (known !== undefined && isDetachedChild(this.#history, key))
      await services.cancelChild(this.#childAt(step, key), signal);
    const status = known ?? (await services.cancelChild(this.#childAt(step, key), signal));
    const isDone = 'state' in status ? status.state === 'done' : status.cancelled === undefined;
    if (isDone) await undo?.(status.result, context);
  }

  #childAt(step: StepIdentity, key: string): Child {
    const { workflow, id } = this.#parent;
    const address = findChildAddress(this.#history, stepIdOf(step)) ?? this.#requested;
    return resolveChildRun(address, { workflow: workflow.protocol.name, id, key });
  }
}

/** Returns the work that cancels children for which the code has no step, newest first. */
export function createUndoOfChildren(
  { workflow, id, round, services }: RoundOptions,
  children: readonly DetachedChild[],
): StepWork {
  const body = async ({ signal }: StepContext): Promise<void> => {
    for (const child of children.toReversed()) {
      const parent = { workflow: workflow.protocol.name, id, key: child.key };
      await services.cancelChild(resolveChildRun(child, parent), signal);
    }
  };
  return { ...childStepOptions, key: `${round.token}-earlier-children`, body };
}
