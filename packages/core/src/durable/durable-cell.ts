// The cell of a `durable()` entity. It runs each handler as a transaction, and passes the finished ones to group commit.
//
// Only a handler that can't act on the outside world starts while earlier ones are still being stored. Everything else
// waits until they are. The cell's root context holds the stored state, and `Transactions` the newest one.

import type { Handler, HandlerEntry } from '../cell/behaviour.ts';
import type { CellContext } from '../cell/cell-context.ts';
import { Cell } from '../cell/cell.ts';
import type { RunFailure } from '../cell/activity.ts';
import type { CellInit, Hook } from '../cell/lifecycle.ts';
import type { Mailbox } from '../cell/mailbox.ts';
import { MessageScope } from '../cell/message-scope.ts';
import type { SystemCommand } from '../cell/system-command.ts';
import { isThenable } from '../async/thenable.ts';
import type { ViewedState } from '../cell/view-values.ts';
import {
  handlerCancelledError,
  keyReusedError,
  leaseLostError,
  replyExpiredError,
  terminatedError,
  toCallerError,
} from '../contract/caller-errors.ts';
import { isDeletion } from '../contract/entity-protocol.ts';
import { isOfReminder, isReliableAsk, payloadFingerprintOf, receiptOf } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import type { ReplySink } from '../contract/reply.ts';
import { Draft, endedError } from '../draft/draft.ts';
import { plainCopy } from '../draft/plain-copy.ts';
import { ActorError, isActorError } from '../errors.ts';
import { type MessageCounts, outcomeOf } from '../kernel/counts.ts';
import type { ChangeStager, Tenure } from '../kernel/ownership.ts';
import { type Caller, type OutputGate, Run } from '../kernel/run.ts';
import type { PendingWrite, ReplyLookup, StoredReply } from '../kernel/transaction-store.ts';
import { type CallResult, FinishedCall, skippedError } from './finished-call.ts';
import { GroupCommit, type GroupCommitOwner, type NotStored } from './group-commit.ts';
import { type GatedEntity, TransactionGate } from './output-gate.ts';
import { plainValuesOf, ReadContext } from './read-context.ts';
import { TransactionContext, type TransactionHost } from './transaction-context.ts';
import { type Apply, notAsyncError, type Transaction } from './transaction.ts';
import { type Committed, nothingCommitted, Transactions } from './transactions.ts';

/** The parts of a definition that only `durable()` has. */
export interface DurableSettings {
  readonly runAhead: boolean;
  readonly apply: Apply | undefined;
}

/** The transactions of asynchronous handlers, by the `Run` that their async context carries. */
const transactionsByRun = new WeakMap<Caller, Transaction>();
const viewsOnlyRead = "A view can't change the state. Work on a copy, as with toSorted() or slice().";
const noSender = { sender: undefined, headers: undefined };

export class DurableCell extends Cell implements GatedEntity, GroupCommitOwner, TransactionHost {
  declare readonly ownership: Tenure & Required<Pick<Tenure, 'stager' | 'openTransactions'>>;
  readonly outputGate: OutputGate = new TransactionGate(this);
  readonly #settings: DurableSettings;
  readonly #groups: GroupCommit = new GroupCommit(this);
  /** Set when the state has been loaded. The entity never restarts, so that happens once. */
  #transactions!: Transactions;
  /** True if no message may start until all finished calls are stored. */
  #waitsForStore = false;
  /** The context keeps the last state for `onStop`, but views must not show it after a deletion. */
  #isDeleted = false;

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

  /** A stored state is never changed, so the views share it. A read-only draft costs only as much as they read. */
  protected override followCommits(): ViewedState {
    const stored = (): unknown => (this.#isDeleted ? this.initialState() : this.context?.peekState());
    return { read: () => new Draft(stored(), viewsOnlyRead).state, toPlain: plainCopy, release() {} };
  }

  override enqueueCommand(command: SystemCommand): void {
    if (command.kind === 'stop' && command.reason.kind === 'deleted') {
      this.#isDeleted = true;
      this.lazyFields?.views?.noteCommit();
    }
    super.enqueueCommand(command);
  }

  protected override createState(context: CellContext): boolean {
    if (!super.createState(context)) return false;
    const store = this.ownership.openTransactions(context);
    this.#transactions = new Transactions(context.state, store, this.#groups, this.#settings.apply);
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
    return super.hasHandled(context, receipt) || this.#transactions.store.hasUnwrittenKey(receipt);
  }

  protected override acknowledgeDuplicate(mailbox: Mailbox, counts: MessageCounts): void {
    const error = isReliableAsk(mailbox.reply) ? replyExpiredError(this.address, counts.name) : undefined;
    this.#replyWhenStored(mailbox, counts, { error });
  }

  protected override replyWithoutHandler(mailbox: Mailbox, counts: MessageCounts): boolean {
    const upcoming = (max: number): readonly string[] =>
      mailbox
        .peekRequests(max)
        .flatMap(({ method, reply }) => (isReliableAsk(reply) && receiptOf(method, reply)) || []);
    let found: ReplyLookup;
    try {
      const request = payloadFingerprintOf(mailbox.reply) ?? mailbox.payload;
      found = this.#transactions.store.findReply(mailbox.receipt ?? '', request, upcoming);
    } catch (error) {
      found = { error: isActorError(error) ? error : toCallerError(this.address, counts.name, error) };
    }
    if (found === undefined) return false;
    if (found instanceof Promise) this.handleAgainAfter(found, mailbox);
    else
      this.#replyWhenStored(
        mailbox,
        counts,
        found === 'other-payload' ? { error: keyReusedError(this.address, counts.name) } : found,
      );
    return true;
  }

  /** Answers the current message without its handler. The answer may rest on a write that has not ended, so it waits for that. */
  #replyWhenStored(mailbox: Mailbox, counts: MessageCounts, { value, error }: StoredReply): void {
    if (mailbox.reply !== undefined) mailbox.reply.stage = 'started';
    const result: CallResult = { outcome: error === undefined ? 'ok' : outcomeOf(error), value, error };
    const call = new FinishedCall(this, counts, mailbox.envelope(), result, undefined);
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

  /** Runs `body` in a new transaction. It throws if an interceptor calls it after the message has been answered. */
  #transact(
    context: CellContext,
    scope: MessageScope,
    runsAhead: boolean,
    body: (ctx: TransactionContext) => unknown,
  ): unknown {
    if (!scope.isRunning) throw endedError();
    const { kernel } = this;
    const transaction = this.#transactions.begin(runsAhead);
    if (!runsAhead) transactionsByRun.set(this.getRun(), transaction);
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
    const { receipt } = mailbox;
    const reply = mailbox.reply as ReplySink | undefined;
    let committed = nothingCommitted;
    let result: CallResult = { outcome: 'ok', value };
    try {
      if (failure !== undefined) throw failure.error;
      if (isHeld) committed = this.#transactions.commit(receipt, value);
    } catch (error) {
      result = this.#reportFailure(error, counts.name);
    }
    this.#transactions.rollBack();
    // A refusal with an unknown outcome came from another actor, so it counts as an error of the handler.
    const isOwnAnswer = isReliableAsk(reply) && result.error?.outcome === 'none';
    if (!isHeld) result = { outcome: 'failed', error: leaseLostError(this.address, 'unknown') };
    else if (result.outcome === 'refused' && (reply?.isQueued === true || isOwnAnswer)) {
      try {
        committed = this.#transactions.commitRefusal(receipt, result.error);
        // The write also stores the failure report for the sender, so the inbox must not get the error.
        if (reply?.isQueued === true && committed.write !== undefined) result = { outcome: 'refused' };
      } catch (error) {
        // The inbox stores the refusal of a queued message in another way.
        if (reply?.isQueued !== true) result = this.#reportFailure(error, counts.name);
      }
    }
    const { transaction, write } = committed;
    const call = new FinishedCall(this, counts, mailbox.envelope(), result, transaction);
    this.endInvocation();
    this.#groups.add(call, write);
    if (write !== undefined) reply?.onWriteQueued?.();
    if (transaction?.stopsEntity === true) this.#waitsForStore = !this.#groups.isIdle;
    if (!this.isScheduled) this.#groups.flush();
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
      if (!this.#groups.isIdle) await this.#untilStored(nothingCommitted);
      if (name === 'onStop') return hook(new ReadContext(context, this.#transactions.store), argument);
      await this.#transact(context, scope, false, (ctx) => hook(ctx, argument));
      let committed: Committed;
      try {
        committed = this.#transactions.commit(undefined);
      } finally {
        this.#transactions.rollBack();
      }
      const notStored = await this.#untilStored(committed);
      if (notStored === undefined) return undefined;
      throw notStored.kind === 'failed' ? notStored.error : skippedError(this.address);
    });
  }

  #untilStored({ transaction, write }: Committed): Promise<NotStored | undefined> {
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
        handler(
          new ReadContext(context as CellContext, this.#transactions.store),
          payload,
        ) as AsyncIterable<unknown>,
      );
  }

  /** A hook that is cut short is rolled back like any other transaction. */
  protected override rollBackIfCutShort(): undefined {
    return undefined;
  }

  protected override abandonInvocation(): void {
    this.#transactions?.rollBack();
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

  get callersTransaction(): Transaction | undefined {
    const caller = this.kernel.caller();
    return caller === this ? this.#transactions?.current : caller && transactionsByRun.get(caller);
  }

  mayWrite(): boolean {
    return !this.isStopped && this.ownership.isHeld;
  }

  onBusy(): void {
    this.pendingWork?.begin('write');
  }

  onWritten(write: PendingWrite, notStored: NotStored | undefined): void {
    if (notStored?.kind === 'failed') {
      if (!this.logIfRefusal(notStored.error))
        this.log.warn({ err: notStored.error }, "failed to persist the entity's state");
    } else if (write.deletes) this.enqueueCommand({ kind: 'stop', reason: { kind: 'deleted' } });
    else if (this.context !== undefined && !Object.is(this.context.peekState(), write.state)) {
      this.context.state = write.state;
      this.lazyFields?.views?.noteCommit();
    }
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
