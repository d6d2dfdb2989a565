// Holds the writes from background work that wait for the running handler, and limits that wait.
// explicit-save-cell.ts decides which writes must wait.

import { ActorError } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** The longest time that a write from background work waits for the running handler's write. */
const backgroundWaitMaxMs = 30_000;
/**
 * How long such a write waits for a handler that has never staged anything. The write then starts anyway, because
 * the handler may be awaiting it.
 */
const unknownHandlerWaitMs = 2_000;

export class WaitingWrites {
  /** The id of the last invocation during which a write from background work has started without waiting any longer. */
  overtakenRunId = 0;
  /** True for the few microtasks in which the writes that were waiting start. They don't wait again. */
  isReleasing = false;
  /** The writes from background work that wait until the invocation has written or has been rolled back. */
  readonly #writes = new Set<(error?: ActorError) => void>();

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  release(): void {
    if (this.isEmpty) return;
    this.isReleasing = true;
    for (const settle of this.#writes) settle();
    void Promise.resolve().then(() => (this.isReleasing = false));
  }

  /** Rejects the waiting writes, because the changes that they were going to store are lost with those of the handler. */
  reject(): void {
    for (const settle of this.#writes) settle(handlerFailedError());
  }

  /**
   * Resolves when the running handler has started its own write, or has ended. Background work must await this
   * before it saves. Rejects if the handler's changes are discarded, or if a handler that stages takes too long.
   * @param isKnownToStage - returns true if the handler is all-or-nothing, or an earlier invocation of it has staged something
   */
  wait(runtime: Pick<Runtime, 'after'>, runId: number, isKnownToStage: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error?: ActorError): void => {
        timer.cancel();
        this.#writes.delete(settle);
        if (error === undefined) resolve();
        else reject(error);
      };
      let timer = runtime.after(unknownHandlerWaitMs, () => {
        if (isKnownToStage())
          timer = runtime.after(backgroundWaitMaxMs - unknownHandlerWaitMs, () =>
            settle(waitedTooLongError()),
          );
        else {
          this.overtakenRunId = runId;
          this.release();
        }
      });
      this.#writes.add(settle);
    });
  }
}

export function handlerFailedError(): ActorError {
  const why =
    "A handler failed before its write, so the entity's unsaved changes were rolled back, including those of this save.";
  return new ActorError('ACTOR_TERMINATED', why, { outcome: 'none' });
}

function waitedTooLongError(): ActorError {
  const why = `A save from background work waited ${backgroundWaitMaxMs} ms for a handler that uses the outbox or a collection. That handler must save first, so it must not wait for the background work.`;
  return new ActorError('ACTOR_ASK_TIMEOUT', why, { outcome: 'none' });
}
