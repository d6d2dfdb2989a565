// The caller's side of an ask: a promise with a deadline and an abort signal. It settles exactly once, with
// whichever comes first of reply, error, timeout and abort.

import { onAbort } from '../abort.ts';
import type { Pending } from '../runtime/deadlines.ts';
import { type ActorError, isActorError } from '../errors.ts';
import { invalidReplyError, askTimeoutError } from '../contract/caller-errors.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Method } from '../contract/method.ts';
import type { Answer, ReplySink, Stage, Withdrawal } from '../contract/reply.ts';
import { conform } from '../contract/standard-schema.ts';
import type { PendingWork } from '../kernel/pending-work.ts';
import type { OpenRequest, Run } from '../kernel/run.ts';
import { keepShape } from '../shapes.ts';

/**
 * The option with which a gateway passes the `askId` of a plain ask, and the `generatedKey` that describes it.
 * @experimental
 */
export const askIdOption: unique symbol = Symbol('askId');

/**
 * The option which says that the payload of a plain ask holds the application's key, as for a call to a workflow run.
 * @experimental
 */
export const hasKeyOption: unique symbol = Symbol('hasKey');

export interface InternalAskOptions {
  readonly [hasKeyOption]?: boolean;
  readonly [askIdOption]?: Pick<ReplySink, 'askId' | 'generatedKey'>;
}

export class PendingAsk implements ReplySink, Pending, OpenRequest {
  declare readonly cause: Run | undefined;
  declare readOnlyFor: string | undefined;
  declare readonly key: string | undefined;
  declare readonly deadlineMs: number;
  stage: Stage = 'queued';
  withdrawn: Withdrawal | undefined = undefined;
  closed = false;
  loopback: ReplySink['loopback'] = undefined;
  isLongPoll = false;
  ticket: ReplySink['ticket'] = undefined;
  generatedKey: ReplySink['generatedKey'] = undefined;
  askId: string | undefined = undefined;
  onAbort: ((reason: unknown) => void) | undefined = undefined;
  onClosed: (() => void) | undefined = undefined;
  onAnswer: ((answer: Answer) => void) | undefined = undefined;
  before: Pending | undefined = undefined;
  after: Pending | undefined = undefined;
  olderRequest: OpenRequest | undefined = undefined;
  newerRequest: OpenRequest | undefined = undefined;
  declare private readonly kernel: Kernel;
  declare readonly recipient: Recipient;
  declare readonly method: Method;
  declare readonly timeoutMs: number;
  declare private readonly resolvePromise: (value: unknown) => void;
  declare private readonly rejectPromise: (error: unknown) => void;
  private removeAbortListener: (() => void) | undefined = undefined;
  private pendingWork: PendingWork | undefined = undefined;

  constructor(
    kernel: Kernel,
    recipient: Recipient,
    method: Method,
    timeoutMs: number,
    cause: Run | undefined,
    resolve: (value: unknown) => void,
    reject: (error: unknown) => void,
    key?: string,
  ) {
    this.cause = cause;
    this.readOnlyFor = cause?.readOnlyFor;
    this.key = key;
    this.deadlineMs = kernel.runtime.monotonicMs() + timeoutMs;
    this.kernel = kernel;
    this.recipient = recipient;
    this.method = method;
    this.timeoutMs = timeoutMs;
    this.resolvePromise = resolve;
    this.rejectPromise = reject;
    kernel.deadlines.add(this);
    if (cause !== undefined) kernel.deadlocks.trackRequest(cause, this);
  }

  get kind(): 'ask' {
    return 'ask';
  }

  resolve(result: unknown): void {
    let value = result;
    try {
      if (this.loopback !== undefined && !this.closed) value = this.loopback.value(result);
    } catch (error) {
      return this.reject(error as ActorError);
    }
    const { reply } = this.method;
    if (reply === undefined || this.closed) {
      this.fulfilWith(value);
      return;
    }
    const checked = conform(reply, value);
    if (checked.why === undefined) this.fulfilWith(checked.value);
    else this.reject(invalidReplyError(this.recipient.address, this.method, checked.why));
  }

  private fulfilWith(value: unknown): void {
    if (!this.close()) return;
    this.kernel.meter?.recordAskSuccess(this);
    this.onAnswer?.({ value });
    if (this.cause?.isRunning === true) this.resumeCaller(this.resolvePromise, value);
    else this.resolvePromise(value);
  }

  reject(given: ActorError): void {
    if (!this.close()) return;
    const error = this.loopback?.error(given) ?? given;
    this.kernel.meter?.recordAskFailure(this, error.code);
    this.onAnswer?.({ error });
    // An ask that never left its queue may have been rejected as it was sent. A caller that retries without a pause
    // must use up the dispatcher's turn, or it would block the event loop, and with it the cause of the rejection.
    if (this.cause?.isRunning === true || this.stage === 'queued')
      this.resumeCaller(this.rejectPromise, error);
    else this.rejectPromise(error);
  }

  private resumeCaller(settle: (result: unknown) => void, result: unknown): void {
    this.kernel.dispatcher.resumeWithReply(() => settle(result));
  }

  /** Called by the timing wheel when the deadline has passed. */
  expire(): void {
    this.withdraw('expired', askTimeoutError(this.recipient.address, this.method, this), false);
  }

  /** Counts this ask as pending work of an entity until the ask closes. */
  trackIn(pendingWork: PendingWork): void {
    pendingWork.begin('other');
    this.pendingWork = pendingWork;
  }

  /** Cancels the ask when the signal aborts, unless `staysOpen` returns true. The signal must not be aborted yet. */
  cancelOn(signal: AbortSignal, staysOpen?: () => boolean): void {
    this.removeAbortListener = onAbort(signal, () => {
      if (staysOpen?.() !== true) this.withdraw('cancelled', signal.reason, true);
    });
  }

  private withdraw(withdrawal: Withdrawal, reason: unknown, inWheel: boolean): void {
    if (this.closed) return;
    this.withdrawn = withdrawal;
    this.close(inWheel);
    this.kernel.meter?.recordAskFailure(this, isActorError(reason) ? reason.code : withdrawal);
    this.onAnswer?.({ error: reason });
    this.onAbort?.(reason);
    this.rejectPromise(reason);
  }

  private close(inWheel = true): boolean {
    if (this.closed) return false;
    this.closed = true;
    if (inWheel) this.kernel.deadlines.remove(this);
    if (this.cause !== undefined) this.kernel.deadlocks.untrackRequest(this.cause, this);
    if (this.removeAbortListener !== undefined) this.removeAbortListener();
    if (this.ticket !== undefined) this.ticket.onClosed();
    if (this.onClosed !== undefined) this.onClosed();
    if (this.pendingWork !== undefined) this.pendingWork.end('other');
    return true;
  }
}

keepShape(
  PendingAsk,
  { runtime: { monotonicMs: () => 0.5 }, deadlines: { add() {} } },
  undefined,
  undefined,
  0,
);
