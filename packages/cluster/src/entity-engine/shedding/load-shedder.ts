// Decides which asks to one entity type an overloaded node rejects. An ask waits in two queues: its entity's mailbox,
// and the node's queue, in which entities wait for the event loop and the store. It is rejected if it would miss its
// deadline. That is checked twice: here on arrival, from the estimated waits, and by its `Ticket` just before its
// handler starts. No ask is rejected until one with an equal or longer timeout has timed out. `RunOverloads` has a
// stricter rule for workflows.
//
// Each entity type measures the node's queue by its own entities, so a slow store sheds only the types that wait for it.
// Tells, streams, outbox messages and reminders are never shed, but their store calls count in that queue.

import type { Runtime } from '@actor/core';
import type { Envelope, ReplySink } from '@actor/core/internal';
import { type Ask, askKindOf } from './ask.ts';
import { Backlog } from './backlog.ts';
import { type HeldAsk, HeldAsks } from './held-asks.ts';
import { Overload } from './overload.ts';
import type { QueuedType, RunOverloads } from './run-overloads.ts';
import { StoreCalls } from './store-calls.ts';
import { hasTimedOut, Ticket, type TicketIssuer } from './ticket.ts';
import { WaitEstimate } from './wait-estimate.ts';
import { readEntityAddress } from '../context/entity-address.ts';
import type { TypeContext } from '../context/type-context.ts';

/** The entity that an ask is for. */
interface Receiver {
  readonly entityId: string;
  readonly backlog: Backlog;
  /** The time since which calls of workflow runs have been waiting in its inbox, if there are any. */
  readonly callsWaitSinceMs?: number | undefined;
}

/** A queue is full if its estimated wait exceeds this fraction of the ask's remaining time. */
const waitFraction = 0.8;
/**
 * Held asks are released until the wait in the node's queue reaches this fraction of their timeout. Such a queue keeps
 * the store busy, but drains quickly.
 */
const refillFraction = 0.4;
/** A queue is long if its wait exceeds this fraction of a timeout. Only a long queue starts or prolongs an overload. */
const overloadedFraction = 0.2;

export class LoadShedder implements TicketIssuer, QueuedType {
  readonly runtime: Runtime;
  readonly config: TypeContext['config'];
  readonly nodeQueue: WaitEstimate = new WaitEstimate();
  readonly callers: Set<string> = new Set();
  readonly #runOverloads: RunOverloads;
  readonly #storeCalls = new StoreCalls();
  readonly #nodeOverload = new Overload();
  readonly #handlerTimes = new Map<string, WaitEstimate>();
  readonly #heldAsks: HeldAsks;

  constructor({ runtime, config, resend }: TypeContext, runOverloads: RunOverloads) {
    this.runtime = runtime;
    this.config = config;
    this.#runOverloads = runOverloads;
    this.#heldAsks = new HeldAsks({ runtime, resend, mustWait: (ask) => this.#pollHeldAsk(ask) });
    runOverloads.types.push(this);
  }

  createBacklog(needsLoad: boolean): Backlog {
    return new Backlog(this.nodeQueue, this.#storeCalls, this.runtime, needsLoad);
  }

  /** Releases an entity's held asks if this message would overtake them. Call it first for every new message. */
  preserveOrder(id: string, envelope: Envelope): void {
    const held = this.#heldAsks;
    if (!held.isEmpty && askKindOf(envelope, id, this.config.hooks) !== 'new') held.releaseAllOf(id);
  }

  admit(envelope: Envelope, entity: Receiver, nowMs: number): 'admitted' | 'held' | 'rejected' {
    const [{ entityId }, { hooks }] = [entity, this.config];
    const kind = askKindOf(envelope, entityId, hooks);
    if (kind === undefined) return 'admitted';
    const reply = envelope.reply as ReplySink;
    const message = envelope.method.name;
    const isViewRead = message.endsWith('$get');
    const backlog = isViewRead ? (entity.backlog.viewReads ??= this.createBacklog(false)) : entity.backlog;
    const runQueue = isViewRead ? undefined : hooks?.runQueue;
    const held = this.#heldAsks.findLeaving(envelope);
    const arrivalMs = held?.arrivalMs ?? nowMs;
    const timeoutMs = hooks?.resultWaitMs?.(message, envelope.payload) ?? reply.deadlineMs - arrivalMs;
    const ask = { message, backlog, kind, arrivalMs, timeoutMs, runQueue };
    this.#updateOverloads(backlog, nowMs);
    const caller = reply.cause && readEntityAddress(reply.cause.address);
    if (caller !== undefined) this.callers.add(caller.type);
    if (kind === 'new') {
      const waitMs = (reply.deadlineMs - nowMs) * waitFraction;
      const isNodeFull = this.nodeQueue.isLongerThan(waitMs / backlog.passes, nowMs);
      if (
        this.#runOverloads.sheds(ask, this, nowMs, isViewRead ? undefined : entity.callsWaitSinceMs) ||
        (isNodeFull && this.#nodeOverload.affects(timeoutMs)) ||
        (backlog.overload?.affects(timeoutMs) === true && isMailboxFull(backlog, waitMs, nowMs))
      )
        return 'rejected';
      if (held === undefined && this.#holds(entityId, timeoutMs, isNodeFull, nowMs)) {
        this.#heldAsks.add({ entityId, envelope, arrivalMs, timeoutMs });
        return 'held';
      }
      backlog.startTimeoutMs = timeoutMs;
    }
    reply.ticket = new Ticket(this, reply, ask, nowMs);
    return 'admitted';
  }

  mayReject({ backlog, timeoutMs }: Ask): boolean {
    return backlog.overload?.affects(timeoutMs) === true || this.#nodeOverload.affects(timeoutMs);
  }

  handlerTimesOf({ message }: Ask): WaitEstimate {
    const times = this.#handlerTimes.get(message) ?? new WaitEstimate();
    this.#handlerTimes.set(message, times);
    return times;
  }

  noteTimeout({ backlog, kind, timeoutMs, runQueue }: Ask, isQueued: boolean, nowMs: number): void {
    if (runQueue !== undefined && kind !== 'accepted')
      this.#runOverloads.noteTimeout(runQueue, Math.max(timeoutMs, backlog.startTimeoutMs), nowMs);
    if (!isQueued || kind === 'result') return;
    if (isMailboxLong(backlog, timeoutMs, nowMs))
      (backlog.overload ??= new Overload()).noteTimeout(timeoutMs, nowMs);
    if (this.#isNodeQueueLong(timeoutMs, nowMs)) this.#nodeOverload.noteTimeout(timeoutMs, nowMs);
  }

  #holds(entityId: string, timeoutMs: number, isNodeFull: boolean, nowMs: number): boolean {
    // Hold an ask with an unusually short timeout only to preserve its entity's order. It may not need the store, but
    // would time out while held, and delay the asks behind it until then.
    if (this.#storeCalls.isShortTimeout(timeoutMs)) return this.#heldAsks.hasAnyOf(entityId);
    if (!this.#heldAsks.isEmpty) return true;
    return isNodeFull && this.#storeCalls.isQueueing && this.#isNodeQueueLong(timeoutMs, nowMs);
  }

  /** Returns true if the ask must stay held, and notes if it has timed out. */
  #pollHeldAsk(ask: HeldAsk): boolean {
    const [reply, nowMs] = [ask.envelope.reply as ReplySink, this.runtime.monotonicMs()];
    if (reply.closed && hasTimedOut(reply, ask, nowMs)) this.#nodeOverload.noteTimeout(ask.timeoutMs, nowMs);
    if (reply.closed || this.#nodeOverload.affects(ask.timeoutMs) || !this.#storeCalls.isQueueing)
      return false;
    // Count only the work for asks. Other work may refill the queue forever, and would starve the held asks.
    const extraCount = this.nodeQueue.returningCount - this.nodeQueue.backgroundCount;
    return this.nodeQueue.isLongerThan(ask.timeoutMs * refillFraction, nowMs, extraCount);
  }

  #updateOverloads(backlog: Backlog, nowMs: number): void {
    const [entity, node] = [backlog.overload, this.#nodeOverload];
    entity?.noteQueue(isMailboxLong(backlog, entity.timeoutMs, nowMs), nowMs);
    if (node.timeoutMs > 0) node.noteQueue(this.#isNodeQueueLong(node.timeoutMs, nowMs), nowMs);
  }

  /** Background work neither starts nor prolongs an overload, because rejecting asks would not end it. */
  #isNodeQueueLong(timeoutMs: number, nowMs: number): boolean {
    const [queue, waitMs] = [this.nodeQueue, timeoutMs * overloadedFraction];
    return !this.#heldAsks.isEmpty || queue.isLongerThan(waitMs, nowMs, -queue.backgroundCount);
  }
}

const isMailboxLong = ({ mailbox }: Backlog, timeoutMs: number, nowMs: number): boolean =>
  mailbox.isLongerThan(timeoutMs * overloadedFraction, nowMs);

/**
 * Returns true if the estimated wait exceeds `waitMs`, and recent asks have really waited half that long. The estimate
 * alone is unreliable, because handlers differ in cost. An ask admitted wrongly can still be rejected before it starts.
 */
const isMailboxFull = ({ mailbox }: Backlog, waitMs: number, nowMs: number): boolean =>
  mailbox.isLongerThan(waitMs, nowMs) && mailbox.recentWaitMs(nowMs) > waitMs / 2;
