// A ticket tracks one admitted ask until the ask is closed. It updates the queue estimates, reports a timeout, and
// decides whether the ask has waited too long to start.

import type { Runtime } from '@actor/core';
import type { ReplySink } from '@actor/core/internal';
import type { Ask } from './ask.ts';
import type { WaitEstimate } from './wait-estimate.ts';

export interface TicketIssuer {
  readonly runtime: Runtime;
  mayReject(ask: Ask): boolean;
  /** Returns the handler's durations for asks with this message name. Only asks that started late are measured. */
  handlerTimesOf(ask: Ask): WaitEstimate;
  /** @param isQueued - false if the ask was waiting in a stash */
  noteTimeout(ask: Ask, isQueued: boolean, nowMs: number): void;
}

/** An ask that has waited less than this fraction of its timeout always starts, even if it can't finish in time. */
const promptFraction = 0.2;
/** During an overload, an ask doesn't start if its reply is expected after this fraction of its timeout. */
const replyFraction = 0.9;
/**
 * A reply after this fraction of the timeout counts as a timeout. A poll for a run's result is answered by a timer at
 * the caller's deadline, and that timer may fire a little early.
 */
const deadlineFraction = 0.999;

/**
 * Returns true if a closed ask has timed out. That includes an ask that was cancelled or refused shortly before its
 * deadline, because the caller's timer may fire before this node's.
 */
export const hasTimedOut = (
  { withdrawn, stage }: ReplySink,
  { arrivalMs, timeoutMs }: Pick<Ask, 'arrivalMs' | 'timeoutMs'>,
  nowMs: number,
): boolean =>
  withdrawn === 'expired' ||
  nowMs - arrivalMs >=
    timeoutMs * (withdrawn === undefined && stage === 'started' ? deadlineFraction : replyFraction);

export class Ticket {
  readonly #issuer: TicketIssuer;
  readonly #reply: ReplySink;
  readonly #ask: Ask;
  /** The time at which the ask entered the mailbox. It is later than `arrivalMs` if the ask was held. */
  readonly #admittedMs: number;
  #isInBacklog = true;
  #isInMailbox = true;
  #isRejected = false;
  #lateStartMs: number | undefined = undefined;

  constructor(issuer: TicketIssuer, reply: ReplySink, ask: Ask, nowMs: number) {
    this.#issuer = issuer;
    this.#reply = reply;
    this.#ask = ask;
    this.#admittedMs = nowMs;
    ask.backlog.add(nowMs);
    ask.backlog.mailbox.add(nowMs);
    if (ask.kind === 'new') ask.runQueue?.add(nowMs);
  }

  /** Returns true if the ask must be rejected, and otherwise records its start. Call it when the ask is next to run. */
  isTooLate(): boolean {
    if (!this.#isInMailbox) return false;
    const [issuer, ask] = [this.#issuer, this.#ask];
    const nowMs = issuer.runtime.monotonicMs();
    const waitedMs = nowMs - ask.arrivalMs;
    if (waitedMs > ask.timeoutMs * promptFraction && (ask.kind === 'new' || ask.kind === 'nested')) {
      const handlerMs = issuer.handlerTimesOf(ask).recentWaitMs(nowMs);
      this.#isRejected = waitedMs + handlerMs > ask.timeoutMs * replyFraction && issuer.mayReject(ask);
      if (this.#isRejected) return true;
      this.#lateStartMs = nowMs;
    }
    this.#leaveMailbox(true, nowMs);
    return false;
  }

  onStashed(): void {
    this.#leaveBacklog(this.#issuer.runtime.monotonicMs());
  }

  onClosed(): void {
    const nowMs = this.#issuer.runtime.monotonicMs();
    if (!this.#isRejected && hasTimedOut(this.#reply, this.#ask, nowMs))
      this.#issuer.noteTimeout(this.#ask, this.#isInBacklog, nowMs);
    this.#leaveBacklog(nowMs);
  }

  #leaveMailbox(hasStarted: boolean, nowMs: number): void {
    const { mailbox } = this.#ask.backlog;
    this.#isInMailbox = false;
    mailbox.remove(this.#admittedMs);
    if (hasStarted) mailbox.noteServed(this.#admittedMs, nowMs);
  }

  #leaveBacklog(nowMs: number): void {
    if (!this.#isInBacklog) return;
    this.#isInBacklog = false;
    const ask = this.#ask;
    const hasStarted = this.#reply.stage === 'started';
    if (this.#isInMailbox) this.#leaveMailbox(hasStarted, nowMs);
    if (this.#lateStartMs !== undefined)
      this.#issuer.handlerTimesOf(ask).noteServed(this.#lateStartMs, nowMs);
    if (ask.kind === 'new') ask.runQueue?.remove(this.#admittedMs);
    ask.backlog.remove(hasStarted, this.#reply.withdrawn !== undefined, nowMs);
  }
}
