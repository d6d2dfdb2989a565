// Tracks whether the changes of the running handler, hook or timer callback must be stored all-or-nothing.
// That is required in two cases:
// - The invocation has used `ctx.outbox` or changed a collection. The outgoing messages and the items must be
//   stored in the same write as the state.
// - The invocation handles a message from the store's outbox queue. The message must be removed from that
//   queue in the same write as the state.
//
// The actor saves when such an invocation returns, and rolls its state back when the invocation throws.

import type { Caller } from '../kernel/run.ts';
import { WaitingWrites } from './waiting-writes.ts';

export class UnitOfWork {
  /** True if the running handler has staged an outbox message, an item or a reminder since its last write. */
  hasStagedChanges = false;
  /**
   * True if the running handler is processing a message from the store's outbox queue, and has not saved or
   * recorded yet.
   */
  hasQueuedMessage = false;
  /**
   * The error of a message or item that the running handler failed to stage. The handler may have caught it after
   * changing the state, so the state is not saved implicitly.
   */
  stagingFailure: { readonly error: unknown } | undefined = undefined;
  /**
   * The receipt of the last message that a handler claimed with `takeOverQueuedMessage`. A save doesn't
   * remove that message from the queue unless the handler has requested it.
   */
  takenOverMessageReceipt: string | undefined = undefined;
  /** The invocation whose transaction, such as that of `db.save`, is running. */
  invocationInTransaction: Caller | undefined = undefined;
  /**
   * Set if background work has staged something that no write has taken yet. It is `waiting` once a write has been
   * requested, which waits for the running handler.
   */
  backgroundChanges: 'staged' | 'waiting' | undefined = undefined;
  /** The invocations that were rolled back. Parts of them may still run, such as the other branches of a `Promise.all`. */
  readonly rolledBackRuns: WeakSet<Caller> = new WeakSet();
  /** Tells whether a state equals the one that the running handler found, if that may have had unsaved changes. */
  equalsStateAtStart: ((state: unknown) => boolean) | undefined = undefined;
  /** The id of the last invocation whose `ctx.save()` was rejected. */
  rejectedSaveRunId = 0;
  /** The id of the last invocation that was cut short and has waited for the writes in flight. */
  writesAwaitedRunId = 0;
  /** The name of the last reliable message or reminder whose handler has used the state, if no write has followed. */
  unsavedConfirmedMessageName: string | undefined = undefined;
  isStateTooLargeToCopy = false;
  hasCheckedConfirmedChange = false;
  loggedWarnings: Set<string> | undefined = undefined;
  readonly waitingWrites: WaitingWrites = new WaitingWrites();

  /**
   * True while the running handler has changes that must be stored together and are not being written yet. A
   * save from background work must wait during this time, or it could store only some of those changes.
   */
  get isOpen(): boolean {
    return this.hasStagedChanges || this.hasQueuedMessage;
  }

  /** Records that an invocation begins to handle a queued message. */
  openForQueuedMessage(equalsStateAtStart: UnitOfWork['equalsStateAtStart']): void {
    this.equalsStateAtStart = equalsStateAtStart;
    this.hasQueuedMessage = true;
    this.takenOverMessageReceipt = undefined;
  }

  /**
   * Records that the handler's changes are being written, or that it has nothing to write. Background writes
   * that were waiting for the handler may then start.
   */
  close(): void {
    this.#reset();
    this.waitingWrites.release();
  }

  /** Records that the handler failed and the state was rolled back, and rejects the writes that were waiting for it. */
  closeAfterRollback(): void {
    this.#reset();
    this.waitingWrites.reject();
  }

  #reset(): void {
    if (this.hasQueuedMessage) this.equalsStateAtStart = undefined;
    this.hasStagedChanges = this.hasQueuedMessage = false;
    this.stagingFailure = undefined;
  }
}
