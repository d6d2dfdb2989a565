// Passes a workflow's dependencies to its function, as the third parameter.

import type { Run, WorkflowMessages } from './run.ts';
import type { Workflow } from './workflow.ts';

/** `args` is required when the function has a third parameter. */
export type ArgsOption<A> = [A] extends [void]
  ? { readonly args?: undefined }
  : {
      /** Returns the third parameter of the function for the run with this id. It is called for each replay, and is never stored. */
      readonly args: (id: string) => A;
    };

/** Returns the workflow with its dependencies bound. */
export function withArgs<M extends WorkflowMessages>(
  workflow: Workflow<M>,
  args: ((id: string) => unknown) | undefined,
): Workflow<M> {
  if (args === undefined) return workflow;
  return { ...workflow, body: (run, input) => workflow.body(run, input, args((run as Run).id) as never) };
}
