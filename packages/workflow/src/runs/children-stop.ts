// Stops the children of a cancelled run, which is the first phase of its cancellation. The undo starts afterwards, even
// if a child could not be reached.

import type { Scheduler } from '../replay/scheduler.ts';
import { Attempt } from '../steps/attempt.ts';
import { mayHaveChildren, type ParentRun, stopChildren, stopChildrenMaxMs } from './children.ts';

export class ChildrenStop {
  readonly #run: ParentRun;
  readonly #onStopped: () => void;
  #attempt: Attempt | undefined;

  constructor(run: ParentRun, onStopped: () => void) {
    this.#run = run;
    this.#onStopped = onStopped;
  }

  /** Starts to stop the children, unless that has already started, and tells the scheduler when it has ended. */
  start(scheduler: Scheduler): void {
    const run = this.#run;
    if (this.#attempt !== undefined || scheduler.areChildrenStopped) return;
    if (!mayHaveChildren(run.journal.history)) return void (scheduler.areChildrenStopped = true);
    const options = { name: 'stopping the children', timeoutMs: stopChildrenMaxMs };
    const attempt = (this.#attempt = new Attempt(run.host.node.runtime, options, ({ signal }) =>
      run.flush().then(() => stopChildren(run, signal)),
    ));
    void attempt.outcome.then((outcome) => {
      if (attempt !== this.#attempt) return;
      if ('error' in outcome)
        run.log.warn(
          { err: outcome.error },
          'failed to stop all children of a cancelled run; starting its undo anyway',
        );
      scheduler.areChildrenStopped = true;
      this.#onStopped();
    });
  }

  /** Abandons the attempt, because its scheduler has stopped. */
  abandon(reason: unknown): void {
    this.#attempt?.abandon(reason);
    this.#attempt = undefined;
  }
}
