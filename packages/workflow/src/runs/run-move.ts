// The state of a loaded run that has to move to another node or be passivated. Running steps may finish, and
// the next activation starts the others. The run sets a reminder that should wake it there.
//
// If that reminder fires while a step is still running here, the move is postponed: the workflow function
// continues on this node, so that its other branches aren't blocked. That lasts until the running steps end, or
// the entity is asked to stop again.

import type { StepExecution } from '../steps/execution.ts';
import type { WorkflowNode } from '../worker/workflow-node.ts';

export class RunMove {
  /** True while the run starts no steps. */
  isStopping = false;
  readonly #node: WorkflowNode;
  readonly #executions: ReadonlySet<StepExecution>;
  readonly #onStopping: () => void;
  /** The running steps that have postponed the move. It is undefined unless the move is postponed. */
  #postponingSteps: Set<StepExecution> | undefined;

  constructor(node: WorkflowNode, executions: ReadonlySet<StepExecution>, onStopping: () => void) {
    this.#node = node;
    this.#executions = executions;
    this.#onStopping = onStopping;
  }

  /** Makes the run start no more steps, even if its move was postponed. */
  readonly prepare = (): void => {
    if (this.isStopping) return;
    this.isStopping = true;
    this.#postponingSteps = undefined;
    for (const execution of this.#executions) execution.stop();
    this.#onStopping();
  };

  /** True if the run is stopping, and a wake-up would not postpone that. */
  get isFinal(): boolean {
    return this.isStopping && (this.#executions.size === 0 || this.#node.isLeaving);
  }

  /** Handles a wake-up message. Returns true if that has postponed the move. */
  handleWake(): boolean {
    if (!this.isStopping || this.isFinal) return false;
    this.#postponingSteps = new Set(this.#executions);
    this.isStopping = false;
    return true;
  }

  handleStepEnd(execution: StepExecution): void {
    if (this.#postponingSteps?.delete(execution) && this.#postponingSteps.size === 0) this.prepare();
  }
}
