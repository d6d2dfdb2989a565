// The layer of a cell that keeps background work and `onStop` from saving half of a handler's change. A handler may
// change the state, await something, and stage its outbox message only then. Whether it will do so can't be known,
// so this layer guesses from staging-history.ts, and holds the writes in waiting-writes.ts.
//
// The guesses are documented behaviour of `entity()` and `actor()`, and are frozen. The three files can be deleted
// together once background work can no longer save.

import type { StopReason } from '../contract/event.ts';
import { RunLoop } from './run-loop.ts';
import { UnitOfWork } from './unit-of-work.ts';
import { handlerFailedError } from './waiting-writes.ts';

export abstract class BackgroundWriteGuard extends RunLoop {
  abstract get stopReason(): StopReason | undefined;

  protected unitOfWork(): UnitOfWork {
    return (this.ensureLazyFields().unitOfWork ??= new UnitOfWork());
  }

  /** Records that the running invocation has staged a message or an item. */
  protected recordStaging({ waitingWrites }: UnitOfWork): void {
    if (this.phase === 'running') this.blueprint.stagingHistory.add(this.messageName);
    if (waitingWrites.overtakenRunId !== this.runId) return;
    waitingWrites.overtakenRunId = 0;
    this.kernel.log(
      'warn',
      { ...this.logFields, method: this.messageName },
      'background work saved the state while a slow handler had not yet staged its message or item, so a crash could have separated the two; change the state and stage without an await in between',
    );
  }

  /** Returns undefined if a write from background work may start now, and otherwise the promise that it must await. */
  protected beforeBackgroundWrite(existing: UnitOfWork | undefined): Promise<void> | undefined {
    const { runId, messageName } = this;
    const { stagingHistory } = this.blueprint;
    if (stagingHistory.mayStage && this.isAfterFailure) return Promise.reject(handlerFailedError());
    const writes = existing?.waitingWrites;
    const hasWaited = writes?.isReleasing === true || writes?.overtakenRunId === runId;
    if (existing?.isOpen !== true && (hasWaited || !this.mayStillStage)) return undefined;
    const unit = this.unitOfWork();
    const isKnownToStage = (): boolean => unit.isOpen || stagingHistory.has(messageName);
    return unit.waitingWrites.wait(this.kernel.runtime, runId, isKnownToStage);
  }

  /** Keeps `onStop` from saving, if the handler that is being abandoned may have changed the state for a message that it hasn't staged yet. */
  protected blockWritesIfHandlerMayStage(): void {
    if (this.mayStillStage && !this.blueprint.stagingHistory.isEmpty) this.ownership?.stager?.().abandon();
  }

  /** True if `onStop` could save a change that a failed handler has made for a message that it hadn't staged yet. */
  protected get mayOnStopSaveUnfinishedChanges(): boolean {
    const { definition, stagingHistory } = this.blueprint;
    return definition.onStop !== undefined && !stagingHistory.isEmpty;
  }

  /** True if a handler or timer callback is awaiting something, and may stage a message afterwards. */
  private get mayStillStage(): boolean {
    return this.isAwaitingHandler && this.phase === 'running' && this.blueprint.stagingHistory.mayStage;
  }

  /** True if the actor is stopping or restarting because it has failed. */
  protected get isAfterFailure(): boolean {
    return this.stopReason?.kind === 'restarting' || this.stopReason?.kind === 'failed';
  }

  get hasUnfinishedChanges(): boolean {
    const lazy = this.lazyFields;
    if (this.blueprint.stagingHistory.mayStage && this.isAfterFailure) return true;
    return lazy?.unitOfWork?.isOpen === true || (this.mayStillStage && lazy?.lastWriterRunId !== this.runId);
  }

  protected override resumeWaitingWrites(unit: UnitOfWork): void {
    const { pendingWork } = this;
    if (this.phase !== 'running' || pendingWork === undefined) {
      unit.waitingWrites.reject();
      return;
    }
    // The writes start in the next microtasks. Until then, no other handler may change the state.
    pendingWork.isYielding = true;
    unit.waitingWrites.release();
    void Promise.resolve().then(() => {
      pendingWork.isYielding = false;
      this.scheduleIfReady();
    });
  }
}
