// The cell of a `durable()` entity. It runs each handler as a transaction, and passes the finished ones to group commit.
//
// Only a handler that can't act on the outside world starts while earlier ones are still being stored. Everything else
// waits until they are. The cell's root context therefore holds the stored state, and `#state` the newest one.

import type { Handler, HandlerEntry } from '../cell/behaviour.ts';
import type { CellContext } from '../cell/cell-context.ts';
import { Cell } from '../cell/cell.ts';
import type { RunFailure } from '../cell/activity.ts';
import type { CellInit, Hook } from '../cell/lifecycle.ts';
import type { Mailbox } from '../cell/mailbox.ts';
import { MessageScope } from '../cell/message-scope.ts';
import { isThenable } from '../cell/thenable.ts';
import {
  handlerCancelledError,
  leaseLostError,
  terminatedError,
  toCallerError,
} from '../contract/caller-errors.ts';
import { isDeletion } from '../contract/entity-protocol.ts';
import { Envelope, isOfReminder } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import type { ReplySink } from '../contract/reply.ts';
import { endedError } from '../draft/draft.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import { ActorError } from '../errors.ts';
import { type MessageCounts, outcomeOf } from '../kernel/counts.ts';
import { type ChangeStager, hasLostLease, type Tenure } from '../kernel/ownership.ts';
import { type Caller, type OutputGate, Run } from '../kernel/run.ts';
import type { FinishedTransaction, PendingWrite, TransactionStore } from '../kernel/transaction-store.ts';
import { type CallResult, FinishedCall, skippedError } from './finished-call.ts';
import { GroupCommit, type GroupCommitOwner, type NotStored } from './group-commit.ts';
import { plainValuesOf, ReadContext } from './read-context.ts';
import { TransactionContext, type TransactionHost } from './transaction-context.ts';
import { type Apply, notAsyncError, Transaction } from './transaction.ts';

/** The parts of a definition that only `durable()` has. */
export interface DurableSettings {
  readonly runAhead: boolean;
  readonly apply: Apply | undefined;
}

const noSender = { sender: undefined, headers: undefined };

export class DurableCell extends Cell implements GroupCommitOwner, OutputGate, TransactionHost {
  declare readonly ownership: Tenure & Required<Pick<Tenure, 'stager' | 'openTransactions'>>;
  readonly #settings: DurableSettings;
  readonly #groups: GroupCommit = new GroupCommit(this);
  #store!: TransactionStore;
  #state: unknown;
  /** The transaction of the running handler or hook. */
  #transaction: Transaction | undefined;
  /** True if no message may start until all finished calls are stored. */
  #waitsForStore = false;
  /** The write that deletes the entity. */
  #deletion: PendingWrite | undefined;

  constructor(init: CellInit, settings: DurableSettings) {
    if (init.ownership?.openTransactions === undefined || init.ownership.keeper === undefined) {
      const why = `"${init.blueprint.protocol.name}" is defined with durable(), so it needs a store and a newer @actor/cluster.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } });
    }
    super(init);
    this.#settings = settings;
  }

  get stager(): ChangeStager {
    return this.ownership.stager();
  }

  get outputGate(): OutputGate {
    return this;
  }

  override get isIdle(): boolean {
    return super.isIdle && this.#groups.isIdle;
  }

  protected override get isPaused(): boolean {
    return super.isPaused || this.#waitsForStore || this.#groups.isFull;
  }

  override run(limit: number): number {
    const count = super.run(limit);
    // The write starts after the turn, so that all calls of the turn share it.
    this.#groups.flush();
    return count;
  }

  protected override createState(context: CellContext): boolean {
    if (!super.createState(context)) return false;
    this.#state = context.state;
    this.#store = this.ownership.openTransactions(context);
    return true;
  }

  protected override handle(mailbox: Mailbox, method: Method): void {
    if (this.#groups.isIdle || this.#mayRunAhead(mailbox, method)) return super.handle(mailbox, method);
    mailbox.unshift(mailbox.releaseCurrent());
    this.#waitsForStore = true;
  }

  #mayRunAhead({ receipt, reply }: Mailbox, method: Method): boolean {
    const entry = this.behaviour.entryFor(method);
    if (entry === undefined) return !isDeletion(method);
    // An unwritten transaction may cancel a reminder that is already in the mailbox.
    const isReminder = receipt !== undefined && isOfReminder(receipt);
    return !isReminder && reply?.kind !== 'stream' && !this.#isAsync(entry);
  }

  #isAsync(entry: HandlerEntry): boolean {
    return entry.returnsPromise === true || !this.#settings.runAhead;
  }

  protected override hasHandled(context: CellContext, receipt: string): boolean {
    return super.hasHandled(context, receipt) || this.#store.hasUnwrittenKey(receipt);
  }

  protected override acknowledgeDuplicate(mailbox: Mailbox, counts: MessageCounts): void {
    const call = new FinishedCall(this, counts, mailbox.reply as ReplySink, { outcome: 'ok' }, undefined);
    this.endInvocation();
    this.#groups.add(call, undefined);
  }

  protected override invokeHandler(
    mailbox: Mailbox,
    entry: HandlerEntry,
    payload: unknown,
    context: CellContext,
  ): void {
    const { kernel } = this;
    const { counts } = entry;
    const isAsync = this.#isAsync(entry);
    this.beginInvocation();
    const stopTiming = counts.ok < counts.nextSampleAtOkCount ? undefined : kernel.meter?.startTiming(counts);
    const scope = new MessageScope(this, this.runId, mailbox);
    const transact = (): unknown =>
      this.#transact(context, scope, !isAsync, (ctx) => entry.handler(ctx, payload));
    let result: unknown;
    try {
      const run = this.wrapHandler(mailbox, transact, payload, context);
      result = isAsync ? kernel.runAs(this.getRun(), run) : kernel.runIsolated(run);
      if (isThenable(result))
        return this.awaitInvocation(result, (failure, value) => {
          stopTiming?.();
          this.#endHandler(mailbox, counts, failure, value);
        });
    } catch (error) {
      stopTiming?.();
      return this.#endHandler(mailbox, counts, { error }, undefined);
    }
    stopTiming?.();
    this.#endHandler(mailbox, counts, undefined, result);
  }

  /** Runs `body` in a new transaction. An interceptor may do that late, or more than once, and only the last run counts. */
  #transact(
    context: CellContext,
    scope: MessageScope,
    runsAhead: boolean,
    body: (ctx: TransactionContext) => unknown,
  ): unknown {
    if (!scope.isRunning) throw endedError();
    const { kernel } = this;
    this.#transaction?.rollBack();
    const transaction = new Transaction(this.#state, this.#store, this.#settings.apply, runsAhead);
    this.#transaction = transaction;
    const before = kernel.currentCaller;
    kernel.currentCaller = this;
    try {
      const result = body(new TransactionContext(this, context.boundTo(scope), transaction));
      if (!isThenable(result)) return transaction.finish(result);
      const settled = Promise.resolve(result).then(
        (value) => transaction.finish(value),
        (error: unknown) => Promise.reject(transaction.fail(error)),
      );
      if (!runsAhead) return settled;
      settled.catch(() => {});
      throw notAsyncError('returns a promise');
    } catch (error) {
      throw transaction.fail(error);
    } finally {
      kernel.currentCaller = before;
    }
  }

  #endHandler(mailbox: Mailbox, counts: MessageCounts, failure: RunFailure, value: unknown): void {
    const { isHeld } = this.ownership;
    if (!isHeld && this.waitForLease(() => this.#endHandler(mailbox, counts, failure, value))) return;
    const { receipt } = mailbox;
    const reply = mailbox.reply as ReplySink | undefined;
    const transaction = this.#transaction;
    this.#transaction = undefined;
    let finished = isHeld && failure === undefined ? transaction?.resultFor(receipt) : undefined;
    if (finished === undefined) transaction?.rollBack();
    let write: PendingWrite | undefined;
    let result: CallResult = { outcome: 'ok', value };
    try {
      if (failure !== undefined) throw failure.error;
      if (isHeld) write = this.#commit(finished ?? this.#unchanged(receipt));
    } catch (error) {
      transaction?.rollBack();
      finished = undefined;
      result = this.#reportFailure(error, counts.name);
    }
    if (!isHeld) result = { outcome: 'failed', error: leaseLostError(this.address, 'unknown') };
    else if (reply?.isQueued === true && result.outcome === 'refused') {
      write = this.#commitRefusal(receipt, result.error);
      // That write also tells the sender, so the inbox has nothing left to do.
      if (write !== undefined) result = { outcome: 'refused' };
    }
    this.endInvocation();
    this.#groups.add(new FinishedCall(this, counts, reply, result, finished && transaction), write);
    if (write !== undefined) reply?.onWriteQueued?.();
    if (finished !== undefined && transaction?.stopsEntity === true)
      this.#waitsForStore = !this.#groups.isIdle;
    if (!this.isScheduled) this.#groups.flush();
  }

  #unchanged(receipt: string | undefined): FinishedTransaction {
    return { state: this.#state, growthBytes: 0, receipt };
  }

  #commit(finished: FinishedTransaction): PendingWrite | undefined {
    const write = this.#store.commit(finished, this.#groups.openWrite);
    this.#state = finished.state;
    if (finished.deletes === true) this.#deletion = write;
    return write;
  }

  /** Returns the write that removes a refused outbox message, or undefined if the inbox must store the refusal. */
  #commitRefusal(receipt: string | undefined, refusal: ActorError | undefined): PendingWrite | undefined {
    try {
      return this.#commit({ ...this.#unchanged(receipt), refusal });
    } catch {
      // The state that the entity has loaded is too large or can't be indexed, so it can't be written again.
      return undefined;
    }
  }

  /** Logs the error of a handler, and returns what its caller gets. The entity continues, because nothing has happened. */
  #reportFailure(error: unknown, message: string): CallResult {
    if (this.isAbortReason(error))
      return { outcome: 'cancelled', error: handlerCancelledError(this.address) };
    this.fail(error, { message });
    return { outcome: outcomeOf(error), error: toCallerError(this.address, message, error) };
  }

  protected override callHook(name: Hook, context: CellContext, argument?: unknown): unknown {
    const { definition } = this;
    const hook = (definition[name] as Handler).bind(definition);
    const scope = new MessageScope(this, this.runId, noSender);
    return this.kernel.runAs(this.getRun(), async () => {
      if (!this.#groups.isIdle) await this.#untilStored(undefined);
      if (name === 'onStop') return hook(new ReadContext(context, this.#store), argument);
      await this.#transact(context, scope, false, (ctx) => hook(ctx, argument));
      const transaction = this.#transaction;
      const finished = transaction?.resultFor(undefined);
      if (!scope.isRunning || transaction === undefined || finished === undefined) return undefined;
      this.#transaction = undefined;
      let write: PendingWrite | undefined;
      try {
        write = this.#commit(finished);
      } catch (error) {
        throw transaction.fail(error);
      }
      const notStored = await this.#untilStored(write, transaction);
      if (notStored === undefined) return undefined;
      throw notStored.kind === 'failed' ? notStored.error : skippedError(this.address);
    });
  }

  #untilStored(write: PendingWrite | undefined, transaction?: Transaction): Promise<NotStored | undefined> {
    return new Promise((resolve) => {
      const release = (notStored: NotStored | undefined): void => {
        transaction?.end(notStored === undefined);
        resolve(notStored);
      };
      this.#groups.add({ release }, write);
      this.#groups.flush();
    });
  }

  protected override streamHandlerOf(handler: Handler): Handler {
    return (context, payload) =>
      plainValuesOf(
        handler(new ReadContext(context as CellContext, this.#store), payload) as AsyncIterable<unknown>,
      );
  }

  /** A hook that is cut short is rolled back like any other transaction. */
  protected override rollBackIfCutShort(): undefined {
    return undefined;
  }

  protected override abandonInvocation(): void {
    this.#transaction?.rollBack();
    this.#transaction = undefined;
    super.abandonInvocation();
  }

  protected override abandonMailbox(): void {
    if (!this.#groups.isIdle)
      this.#groups.abort(terminatedError(this.address, 'stopped before its write had finished', 'unknown'));
    super.abandonMailbox();
  }

  createCaller(): Caller {
    return new Run(this, this.kernel.nextRunId(), undefined);
  }

  sendTell({ method, payload, sender, headers }: Envelope, recipient: Recipient): SendResult {
    const { kernel, ownership } = this;
    const transaction = this.#callersTransaction;
    const copy = transaction === undefined ? withoutDrafts(payload) : plainCopy(payload);
    const send = (): SendResult =>
      kernel.send(new Envelope(method, copy, sender, undefined, headers), recipient, ownership);
    if (transaction === undefined) return send();
    transaction.addOutput({ onCommit: send });
    return 'accepted';
  }

  admitRequest(payload: unknown): unknown {
    this.#callersTransaction?.requireAsync('sends an ask, a reliable tell or a stream request');
    return withoutDrafts(payload);
  }

  /** The running transaction, if the calling code belongs to it and is not background work. */
  get #callersTransaction(): Transaction | undefined {
    const transaction = this.#transaction;
    return transaction?.isRunning === true && this.isCalledFromCurrentRun() === true
      ? transaction
      : undefined;
  }

  mayWrite(): boolean {
    return !this.isStopped && !hasLostLease(this.ownership);
  }

  onBusy(): void {
    this.pendingWork?.begin('write');
  }

  onWritten(write: PendingWrite, notStored: NotStored | undefined): void {
    if (notStored?.kind === 'failed')
      this.log.warn({ err: notStored.error }, "failed to persist the entity's state");
    else if (write === this.#deletion) this.enqueueCommand({ kind: 'stop', reason: { kind: 'deleted' } });
    else if (this.context !== undefined) this.context.state = write.state;
  }

  onReleased(isIdle: boolean): void {
    if (isIdle) {
      this.#waitsForStore = false;
      this.pendingWork?.end('write');
    }
    this.lazyFields?.views?.touch();
    this.scheduleIfReady();
  }
}
