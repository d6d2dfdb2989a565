// The layer of a cell that holds its mailbox. It enqueues, rejects or stashes messages, and describes the current one
// to `ctx`. cell.ts runs the handlers.

import type { MailboxOptions } from '../contract/mailbox.ts';
import { isDeletion } from '../contract/entity-protocol.ts';
import { Envelope, type Headers } from '../contract/envelope.ts';
import {
  callCycleError,
  mailboxFullError,
  overloadedError,
  stoppedError,
  timeoutBeforeRestartError,
  invalidPayloadError,
  stashFullError,
  terminatedError,
} from '../contract/caller-errors.ts';
import type { Method } from '../contract/method.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { Cause, Request } from '../contract/reply.ts';
import { timerMarker, terminatedMarker, isMarker, removeOldestMessage } from './marker-methods.ts';
import type { TenantView } from '../kernel/bridge.ts';
import { StartupAsks } from '../kernel/startup-asks.ts';
import { findCallCycle, Run } from '../kernel/run.ts';
import type { WaitingActor } from '../kernel/waiting-actor.ts';
import { Lifecycle, type CellInit } from './lifecycle.ts';
import { Mailbox } from './mailbox.ts';
import type { RunSignals } from './message-scope.ts';
import { watchKeyOf } from './tree-node.ts';
import { RefHandle } from '../ref/ref-handle.ts';
import { LocalPath } from '../addresses/local-path.ts';
import type { ActorTimer } from './timers.ts';

/** The rate limit for scanning a full mailbox for cancelled requests, in messages per millisecond. */
const scannedMessagesPerMs = 1_000;

export abstract class Receiver extends Lifecycle implements Recipient, WaitingActor, RunSignals {
  /** The mailbox, created when the first message arrives. */
  declare protected mailbox: Mailbox | undefined;

  constructor(seed: CellInit) {
    super(seed);
    this.mailbox = undefined;
  }

  /** The number of queued and running messages. A pool balances its workers by this number. */
  get backlog(): number {
    return (this.mailbox?.length ?? 0) + (this.runId === 0 ? 0 : 1);
  }

  /** The number of queued messages. */
  get waiting(): number {
    return this.mailbox?.length ?? 0;
  }

  get isIdle(): boolean {
    return this.backlog === 0 && this.lazyFields?.streams?.isEmpty !== false;
  }

  get hasAttachments(): boolean {
    const { timers, watchers, watches, children } = this.lazyFields ?? {};
    return (
      [timers, watches, children].some((part) => part?.isEmpty === false) ||
      (watchers?.size ?? 0) + (this.mailbox?.stash?.length ?? 0) > 0
    );
  }

  peek(max: number): TenantView {
    const { mailbox, context, waiting } = this;
    const inHand = mailbox?.method && { name: mailbox.method.name, payload: mailbox.payload };
    return { state: context?.state, inHand, waiting, next: mailbox?.peek(max) ?? [] };
  }

  get mailboxOptions(): MailboxOptions {
    return this.blueprint.mailbox;
  }

  /**
   * Returns a sampled lower bound for how long the oldest queued message has been waiting. The first call
   * returns undefined.
   */
  oldestMs(nowMs: number): number | undefined {
    return this.mailbox?.oldestMessageAgeMs(nowMs);
  }

  tell(method: Method, payload: unknown, sender: ActorRef | undefined): SendResult {
    if (this.phase === 'stopping' || this.phase === 'stopped') {
      return this.rejectAfterStop(new Envelope(method, payload, sender));
    }
    const mailbox = (this.mailbox ??= new Mailbox());
    if (mailbox.length >= this.blueprint.mailbox.capacity) {
      const refused = this.applyOverflowPolicy(mailbox, new Envelope(method, payload, sender));
      if (refused !== undefined) return refused;
    }
    mailbox.addTell(method, payload, sender);
    if (!this.isScheduled && !this.isAwaitingHandler) this.schedule();
    return 'accepted';
  }

  send(envelope: Envelope): SendResult {
    if (this.phase === 'stopping' || this.phase === 'stopped') return this.rejectAfterStop(envelope);
    if (this.phase === 'restarting' && this.rejectIfExpiring(envelope)) return 'rejected';
    const views = this.lazyFields?.views;
    const isForView = views !== undefined && views.handles(envelope);
    // A view doesn't wait for a handler, so reading it can deadlock only while the actor starts.
    const cause = isForView && this.phase === 'running' ? undefined : envelope.reply?.cause;
    if (cause !== undefined && this.runId !== 0 && this.rejectIfCycle(cause, envelope)) return 'rejected';
    if (isForView) return views.send(envelope);
    const mailbox = (this.mailbox ??= new Mailbox());
    if (mailbox.length >= this.blueprint.mailbox.capacity) {
      const refused = this.applyOverflowPolicy(mailbox, envelope);
      if (refused !== undefined) return refused;
    }
    mailbox.add(envelope);
    if (!this.isScheduled && !this.isAwaitingHandler) this.schedule();
    return 'accepted';
  }

  /**
   * Applies the overflow policy of a full mailbox. Returns undefined if there is now space for the message.
   */
  private applyOverflowPolicy(mailbox: Mailbox, envelope: Envelope): SendResult | undefined {
    const { overflow, capacity } = this.blueprint.mailbox;
    if (this.dropWithdrawnRequests(mailbox)) return undefined;
    const victim = (overflow === 'drop-oldest' ? removeOldestMessage(mailbox) : undefined) ?? envelope;
    this.kernel.discard(victim, this.address, victim.reply?.withdrawn ?? 'mailbox-full');
    victim.reply?.reject(mailboxFullError(this.address, capacity));
    if (victim !== envelope) return undefined;
    return overflow === 'reject' ? 'rejected' : 'dropped';
  }

  /** Drops the requests whose callers have stopped waiting. Returns true if there were any. */
  private dropWithdrawnRequests(mailbox: Mailbox): boolean {
    const nowMs = this.kernel.runtime.monotonicMs();
    // Scans are rate-limited, so that a flood of rejected messages doesn't scan the whole mailbox for each
    // one.
    if (nowMs < mailbox.nextCancellationScanMs) return false;
    mailbox.nextCancellationScanMs = Math.ceil(nowMs + mailbox.length / scannedMessagesPerMs);
    if (!mailbox.hasWithdrawnRequests) return false;
    mailbox.retain((envelope) => !this.discardIfWithdrawn(envelope));
    return true;
  }

  /**
   * Turns a request that was cancelled or has timed out into a dead letter, and returns true. Returns false
   * for any other message.
   */
  private discardIfWithdrawn(envelope: Envelope): boolean {
    const reason = envelope.reply?.withdrawn;
    if (reason !== undefined) this.kernel.discard(envelope, this.address, reason);
    return reason !== undefined;
  }

  /** The actor's address. An entity has the same address on every node. */
  override get address(): string {
    return this.tenure === undefined ? super.address : this.self.address;
  }

  override get path(): string {
    return this.tenure === undefined ? super.path : this.self.path;
  }

  private rejectAfterStop(envelope: Envelope, isFromMailbox = false): SendResult {
    if (this.tenure !== undefined) {
      this.tenure.inherit(envelope, isFromMailbox);
      return 'accepted';
    }
    this.kernel.discard(envelope, this.address, 'terminated');
    envelope.reply?.reject(stoppedError(this.address, this.stopReason));
    return 'no-route';
  }

  /**
   * Rejects a request that would time out before the actor's restart backoff ends. The caller then learns
   * immediately why the actor failed. Returns true if the request was rejected.
   */
  private rejectIfExpiring(envelope: Envelope): boolean {
    const { reply } = envelope;
    const { pendingRestart } = this;
    if (reply === undefined || pendingRestart === undefined || reply.deadlineMs > pendingRestart.untilMs)
      return false;
    if (reply.closed) return false;
    const isDeleteCall = isDeletion(envelope.method) && reply.kind === 'ask' && reply.key === undefined;
    if (isDeleteCall && this.tenure !== undefined) {
      // The caller wants to delete an entity that has failed and is waiting to restart. Deleting doesn't need
      // a running entity, so the entity stops instead of restarting, and the cluster then performs the
      // deletion.
      this.tenure.failed(pendingRestart.error);
      this.stop({ kind: 'failed', error: pendingRestart.error });
      return false;
    }
    this.kernel.discard(envelope, this.address, 'expired');
    reply.reject(timeoutBeforeRestartError(this.address, pendingRestart.error));
    return true;
  }

  protected override rejectExpiringRequests(): void {
    this.mailbox?.retain((envelope) => !this.rejectIfExpiring(envelope));
  }

  private rejectIfCycle(cause: Cause, envelope: Envelope): boolean {
    const path = findCallCycle(cause, this.address, this.runId);
    if (path !== undefined) this.rejectCycle(path, envelope);
    return path !== undefined;
  }

  protected rejectCycle(path: readonly string[], envelope: Envelope): void {
    this.kernel.discard(envelope, this.address, envelope.reply?.withdrawn ?? 'call-cycle');
    envelope.reply?.reject(callCycleError(path, envelope.method));
  }

  asWaitingActor(): WaitingActor {
    return this;
  }

  get blockedAfterMs(): number {
    return this.blueprint.blockedAfterMs;
  }

  get currentRequest(): Request | undefined {
    return this.mailbox?.isStashed === false ? this.mailbox.reply : undefined;
  }

  queuedRequests(max: number): readonly Envelope[] {
    return this.mailbox?.peekRequests(max) ?? [];
  }

  rejectDeadlocked(cycle: readonly string[], envelope: Envelope): void {
    this.mailbox?.retain((queued) => queued !== envelope);
    this.rejectCycle(cycle, envelope);
  }

  protected shed(envelope: Envelope): void {
    this.kernel.discard(envelope, this.address, 'overloaded');
    envelope.reply?.reject(overloadedError(this.address));
  }

  protected rejectPayload(envelope: Envelope, reason: string): void {
    this.kernel.discard(envelope, this.address, 'payload-invalid');
    envelope.reply?.reject(invalidPayloadError(this.address, envelope.method, reason));
  }

  terminated(of: Recipient): void {
    if (this.isStopped) return;
    this.mailbox ??= new Mailbox();
    this.mailbox.addTell(terminatedMarker, watchKeyOf(of), undefined);
    this.scheduleIfReady();
  }

  protected override enqueueTimer(timer: ActorTimer): boolean {
    const mailbox = (this.mailbox ??= new Mailbox());
    if (mailbox.length >= this.blueprint.mailbox.capacity) return false;
    mailbox.addTell(timerMarker, timer, undefined);
    this.scheduleIfReady();
    return true;
  }

  get headers(): Headers | undefined {
    return this.mailbox?.headers;
  }

  get message(): Pick<Mailbox, 'sender' | 'headers'> | undefined {
    return this.isCalledFromCurrentRun() === true ? this.mailbox : undefined;
  }

  get messageName(): string | undefined {
    return this.mailbox?.method?.name;
  }

  signalOf(runId: number): AbortSignal {
    if (runId === 0 || runId !== this.runId)
      return AbortSignal.abort(terminatedError(this.address, 'has finished handling this message'));
    const controller = this.abortController();
    const reply = this.mailbox?.reply;
    const abort = (reason: unknown): void => this.abort(reason, controller);
    if (reply?.closed === true) controller.abort();
    else if (reply !== undefined) reply.onAbort = abort;
    return controller.signal;
  }

  get hookSignal(): AbortSignal | undefined {
    const isHook = this.mailbox?.method === undefined && this.isCalledFromCurrentRun() !== false;
    return isHook ? this.signalOf(this.runId) : undefined;
  }

  get signal(): AbortSignal {
    return this.hookSignal ?? this.signalOf(this.isCalledFromCurrentRun() === true ? this.runId : 0);
  }

  get ownReceipt(): string | undefined {
    if (this.isCalledFromCurrentRun() !== true || this.mailbox?.isStashed !== false) return undefined;
    return this.mailbox.receipt;
  }

  stash(): void {
    const { mailbox } = this;
    if (mailbox?.method === undefined || mailbox.isStashed || this.isCalledFromCurrentRun() === false) return;
    this.addToStash(mailbox, mailbox.envelope());
    mailbox.isStashed = true;
  }

  protected addToStash(mailbox: Mailbox, envelope: Envelope): void {
    const { stashMax } = this.blueprint;
    const stash = (mailbox.stash ??= []);
    if (stash.length >= stashMax) mailbox.stash = stash.filter((one) => !this.discardIfWithdrawn(one));
    if (mailbox.stash.length >= stashMax) throw stashFullError(this.address, stashMax);
    mailbox.stash.push(envelope);
    if (envelope.reply?.kind === 'ask') envelope.reply.ticket?.onStashed();
    envelope.reply?.onAside?.();
  }

  unstashAll(): void {
    const { mailbox } = this;
    if (mailbox?.stash === undefined) return;
    for (const envelope of mailbox.stash.splice(0).reverse()) mailbox.unshift(envelope);
    // If background work calls this method while the actor is idle, nothing else would schedule the actor to
    // handle the unstashed messages.
    this.scheduleIfReady();
  }

  protected override createRun(runId: number): Run {
    if (this.phase !== 'starting') return new Run(this, runId, this.mailbox?.reply);
    const asks: StartupAsks = new StartupAsks(this.kernel.runtime, () => {
      if (this.runId === runId) this.rejectStartupDeadlocks(asks);
      return this.runId === runId;
    });
    return new Run(this, runId, undefined, asks);
  }

  /**
   * Rejects each queued ask that comes from an actor for whose reply `onStart` is waiting. Such an ask would
   * deadlock, because this actor handles no message before `onStart` finishes.
   */
  private rejectStartupDeadlocks(asks: StartupAsks): void {
    this.mailbox?.retain((envelope) => {
      const path = asks.findCycle(envelope.reply?.cause, this.address, isRunActive);
      if (path !== undefined) this.rejectCycle(path, envelope);
      return path === undefined;
    });
  }

  protected override hasMessages(): boolean {
    return this.mailbox !== undefined && this.mailbox.length > 0;
  }

  protected override abandonMailbox(): void {
    this.unstashAll();
    const { mailbox } = this;
    this.mailbox = undefined;
    for (let left = mailbox?.shift(); left !== undefined; left = mailbox?.shift()) {
      if (!isMarker(left.method)) this.rejectAfterStop(left, true);
    }
    for (const left of this.lazyFields?.views?.takeWaiting() ?? []) this.rejectAfterStop(left);
  }
}

/**
 * Returns true if the recipient is still executing the handler invocation with this id. That can't be checked
 * for a remote actor, so it is assumed to be true.
 */
function isRunActive(recipient: Recipient, run: number): boolean {
  const inner = RefHandle.unwrap(recipient);
  const receiver = inner instanceof LocalPath ? inner.currentActor() : inner;
  return !(receiver instanceof Receiver) || receiver.runId === run;
}
