// Follows one ask from its arrival at the entity's owner until it is closed.

import type { Runtime } from '@actor/core';
import type { QueueEstimate, ReplySink } from '@actor/core/internal';
import type { Backlog } from './backlog.ts';

/**
 * - `new`: an ask from outside the actors.
 * - `nested`: an ask from a handler, which has already done part of its work.
 * - `accepted`: an ask that belongs to accepted work, and is never shed.
 * - `result`: like `accepted`, and its caller waits for the result of a workflow run.
 */
export type AskKind = 'new' | 'nested' | 'accepted' | 'result';

export type Ask = Pick<Ticket, 'backlog' | 'kind' | 'arrivalMs' | 'timeoutMs' | 'runQueue'>;

export interface TicketIssuer {
  readonly runtime: Runtime;
  isTooLate(ticket: Ticket): boolean;
  noteTimeout(ticket: Ticket, nowMs: number): void;
}

/** An ask that is cancelled or rejected after this part of its timeout has timed out on another clock. */
const nearlyExpiredFraction = 0.9;

export class Ticket {
  readonly backlog: Backlog;
  readonly kind: AskKind;
  readonly arrivalMs: number;
  /** The time for which the caller waits from the arrival. */
  readonly timeoutMs: number;
  /** The queue of runs, if the ask is for one. A start has a place in it before its run is loaded. */
  readonly runQueue: QueueEstimate | undefined;
  isInBacklog = true;
  readonly #issuer: TicketIssuer;
  readonly #reply: ReplySink;

  constructor(issuer: TicketIssuer, reply: ReplySink, ask: Ask) {
    this.#issuer = issuer;
    this.#reply = reply;
    this.backlog = ask.backlog;
    this.kind = ask.kind;
    this.arrivalMs = ask.arrivalMs;
    this.timeoutMs = ask.timeoutMs;
    this.runQueue = ask.runQueue;
    this.backlog.add(this.arrivalMs);
    if (this.kind === 'new') this.runQueue?.add(this.arrivalMs);
  }

  isTooLate(): boolean {
    return this.#reply.stage !== 'started' && this.#issuer.isTooLate(this);
  }

  onStashed(): void {
    this.#leaveBacklog(this.#issuer.runtime.monotonicMs());
  }

  onClosed(): void {
    const nowMs = this.#issuer.runtime.monotonicMs();
    const { withdrawn, stage } = this.#reply;
    const isAnswered = withdrawn === undefined && stage === 'started';
    const limitMs = this.timeoutMs * (isAnswered ? 1 : nearlyExpiredFraction);
    if (withdrawn === 'expired' || nowMs - this.arrivalMs >= limitMs) this.#issuer.noteTimeout(this, nowMs);
    this.#leaveBacklog(nowMs);
  }

  #leaveBacklog(nowMs: number): void {
    if (!this.isInBacklog) return;
    if (this.kind === 'new') this.runQueue?.remove(this.arrivalMs);
    this.backlog.remove(this.arrivalMs, this.#reply.stage === 'started', nowMs);
    this.isInBacklog = false;
  }
}
