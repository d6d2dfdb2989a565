// Tracks the open asks and streams of one session, and sends their results to the client.

import { weightOf } from '@actor/client/wire';
import {
  aboutEntity,
  type AnsweredRequest,
  type Deadlines,
  Envelope,
  isPresenceJoin,
  isReliableAsk,
  reliableAskKey,
  sendEnvelope,
  ServedAsk,
  Serving,
  type ServingLine,
  toWire,
} from '@actor/core/internal';
import { ActorError, type ActorRef, type Protocol, type User } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { AccessContext } from '../access/access.ts';
import { prepareDelivery } from '../access/delivery.ts';
import { type ExposedMessage, hasViewPrefix, readReliableName } from '../access/exposures.ts';
import {
  isForClient,
  markIfStored,
  toFailure,
  tellNotAcceptedError,
  publicError,
  timeoutError,
  unavailable,
} from '../access/failures.ts';
import { toDeduplicationKey, requireShortString } from '../access/authorizer.ts';
import type { Login } from '../access/login.ts';
import { validateOutgoing } from '../access/outgoing.ts';
import { parsePayload } from '../access/payload.ts';
import { isNotDurableError, toFingerprintedKey } from '../access/reliable-asks.ts';
import { describeExcess, markCausedByLimit, type Limit } from '../limits.ts';
import { defaultAskTimeoutMs } from '../options.ts';
import { readView, toViewSource, type ViewRequest } from '../views/view-request.ts';
import { ClientStream, readCredit } from './client-stream.ts';
import { readGeneratedKey } from './frame.ts';
import type { Reply } from './held-replies.ts';
import type { QueuedCall } from './queued-call.ts';
import type { SendQueue } from './send-queue.ts';

export interface CallsContext extends AccessContext {
  readonly deadlines: Deadlines;
}

export interface CallerSession {
  readonly version: number;
  readonly user: User;
  readonly sendQueue: SendQueue;
  readonly isDisconnected: boolean;
  /**
   * Frees space for an outgoing frame in the user's memory budget, by ending disconnected sessions if
   * necessary. Returns false if the frame still doesn't fit.
   */
  tryFitInBudget(bytes: number, isStreamItem: boolean): boolean;
  /** Sends the final frame of an ask or reliable tell, after the changes that it made to the client's views. */
  sendReply(reply: Reply): void;
  /** Fails a call, and records the limit that caused the error, if any. Only refusals of `protocol` reach the client. */
  sendError(id: number | null, error: unknown, protocol?: Protocol): void;
  /** Called when a call has ended or subscriptions no longer delay calls, so that queued calls can start. */
  startQueuedCalls(): void;
}

interface OpenCall {
  readonly sink: ServedAsk | ClientStream;
  readonly exposed: ExposedMessage;
  readonly key: string;
  readonly ref: ActorRef;
  /** True for a stream that the client opens again after a reconnect. */
  readonly resumes?: boolean;
}

const limitErrorCodes: readonly string[] = ['ACTOR_FRAME_TOO_LARGE', 'ACTOR_SEND_QUEUE_FULL'];
const notDurableError = (): ActorError =>
  publicError('ACTOR_CONFIG_INVALID', 'A reliable ask needs a workflow run, or a durable() entity.');
const disconnectedError = (): ActorError => unavailable('The connection was lost.');

export class SessionCalls implements ServingLine {
  readonly serving: Serving;
  readonly #context: CallsContext;
  readonly #caller: CallerSession;
  readonly #openCalls = new Map<number, OpenCall>();
  #openAskCount = 0;
  #presenceJoinCount = 0;

  constructor(context: CallsContext, caller: CallerSession) {
    this.#context = context;
    this.#caller = caller;
    const { deadlines, clientLog, settings } = context;
    // Don't log a warning for a value that exceeded a size limit, because `Limits` already counts and logs
    // that.
    const warn = (fields: { readonly code: string }, text: string): void => {
      if (!limitErrorCodes.includes(fields.code)) clientLog.warn(fields, text);
    };
    const logger = { warn } as typeof clientLog;
    this.serving = new Serving(this, { deadlines, logger, windowMaxBytes: settings.sessionMaxBytes });
  }

  get size(): number {
    return this.#openCalls.size;
  }

  /** Presence joins count towards `viewsMax` instead of `openCallsMax`. */
  get presenceJoinCount(): number {
    return this.#presenceJoinCount;
  }

  /**
   * True if the session has reached its limit of open asks. Further asks are delayed instead of rejected,
   * because every open ask has a deadline and will free its slot.
   */
  get areAsksFull(): boolean {
    return this.#openAskCount >= this.#context.settings.openCallsMax;
  }

  /**
   * True if the session has reached its limit of open streams. Further streams are rejected, because the open
   * ones may never end.
   */
  get areStreamsFull(): boolean {
    const streamCount = this.#openCalls.size - this.#openAskCount - this.#presenceJoinCount;
    return streamCount >= this.#context.settings.openCallsMax;
  }

  async start(call: QueuedCall): Promise<void> {
    const { kind, head: id, fields } = call.frame;
    const { exposures, authorizer, settings, clientLog } = this.#context;
    const { user } = this.#caller;
    let exposed: ExposedMessage | undefined;
    let ref: ActorRef | undefined;
    try {
      const view =
        kind === 'ask' && hasViewPrefix(fields['m'])
          ? exposures.findView(fields['to'], fields['m'])
          : undefined;
      const reliableName = kind === 'ask' ? readReliableName(fields['m']) : undefined;
      exposed =
        view ??
        exposures.message(
          requireShortString('name', fields['to']),
          requireShortString('message', reliableName ?? fields['m']),
          [kind],
        );
      if (kind === 'stream' && this.areStreamsFull && !isPresenceJoin(exposed.method)) {
        const reason = `This client already has ${settings.openCallsMax} open streams (openCallsMax).`;
        throw markCausedByLimit('openCallsMax', publicError('ACTOR_STREAMS_FULL', reason));
      }
      const key = requireShortString('key', fields['key'] ?? '');
      const isReliable = kind === 'tell' ? id !== null : reliableName !== undefined;
      const userKey = isReliable ? toDeduplicationKey(user, exposed.method, fields['once']) : undefined;
      const payload = parsePayload(exposed.method, fields['p'], true);
      const sentKey = userKey && toFingerprintedKey(userKey, payload);
      const once = sentKey !== undefined && kind === 'ask' ? reliableAskKey(sentKey) : sentKey;
      this.#throwIfExpired(call);
      ref = await authorizer.authorizeCall(exposed, user, key);
      if (id === null && call.catchUp !== undefined) await call.catchUp.paceTell(ref);
      if (call.isCancelled) return;
      this.#throwIfExpired(call);
      const resumes = kind === 'stream' && (fields['resumes'] === 1 || isPresenceJoin(exposed.method));
      if (this.#caller.isDisconnected && resumes) throw disconnectedError();
      const { subject } = user;
      if (view !== undefined) return this.#readView(call, { exposed, key, ref, params: payload, subject });
      const delivery = prepareDelivery(ref, exposed.method, payload, { subject });
      const sink =
        id === null ? undefined : this.#registerCall(id, call, { exposed, key, ref, resumes }, once);
      this.#send(delivery.ref, new Envelope(exposed.method, delivery.payload, undefined, sink));
    } catch (error) {
      // The client gets only the code of any other error, so the log is the only place that shows the cause.
      if (!isForClient(error))
        clientLog.warn(
          { err: error, name: exposed?.protocol.name, ...aboutEntity(ref?.address) },
          'a WebSocket call failed',
        );
      if (!call.isCancelled) this.#sendError(id, error, exposed);
    }
  }

  /**
   * Ends the streams that the client reopens if it reconnects, so that entities and presence lists learn that it has gone.
   *
   * A lost connection may be a closed tab: a browser drops the socket right after its close frame, and the frame
   * is lost if the gateway is writing at that moment. Waiting for the session to expire would report that too late.
   */
  endResumableStreams(): void {
    for (const { sink, resumes } of this.#openCalls.values())
      if (sink.kind === 'stream' && resumes === true) sink.breakOff(disconnectedError());
  }

  /** Ends the streams that the user is no longer allowed to read. */
  async recheck(login: Login): Promise<void> {
    const checks = [...this.#openCalls.values()].map(async ({ sink, exposed, key, ref }) => {
      if (sink.kind !== 'stream') return;
      await this.#context.authorizer
        .reauthorizeStream(exposed, login, key, ref)
        .catch((error: ActorError) => {
          if (!sink.closed) sink.breakOff(error);
        });
    });
    await Promise.all(checks);
  }

  // The following members implement `ServingLine`, the interface through which `Serving` sends replies and
  // stream items.

  get queuedBytes(): number {
    const { unackedBytes, isFull } = this.#caller.sendQueue;
    return isFull ? Math.max(unackedBytes, this.#context.settings.sessionMaxBytes + 1) : unackedBytes;
  }

  answer({ id }: AnsweredRequest, value: unknown, isLast: boolean): void {
    const { settings } = this.#context;
    const call = this.#openCalls.get(id) as OpenCall;
    const { method } = call.exposed;
    let checked = method.kind === 'tell' ? undefined : value;
    // `readView` has already applied the schema of a view.
    if (method.kind !== 'tell' && method.view === undefined) checked = validateOutgoing(method, value);
    let text: string;
    try {
      const p = checked === undefined ? undefined : toWire(checked);
      text = JSON.stringify({ [isLast ? 'value' : 'item']: id, p });
    } catch (cause) {
      const reason = `A value returned by "${method.name}" can't be serialized for a client: ${messageOf(cause)}.`;
      throw new ActorError('ACTOR_NOT_SERIALIZABLE', reason, { cause });
    }
    if (text.length > settings.sessionMaxBytes) {
      this.#reportLimit('sessionMaxBytes', { message: method.name, bytes: text.length });
      throw new ActorError(
        'ACTOR_FRAME_TOO_LARGE',
        describeExcess(`A value returned by "${method.name}"`, text, settings.sessionMaxBytes),
      );
    }
    if (!this.#caller.tryFitInBudget(weightOf(text), !isLast))
      throw new ActorError(
        'ACTOR_SEND_QUEUE_FULL',
        "The data queued for this user's clients exceeds subjectMaxBytes.",
      );
    this.#write(text, call);
    if (this.#caller.sendQueue.unackedBytes > settings.sessionMaxBytes) this.#reportLimit('sessionMaxBytes');
  }

  end(id: number): void {
    this.#caller.sendQueue.write(`{"end":${id}}`);
  }

  reject(id: number, error: ActorError): undefined {
    const call = this.#openCalls.get(id);
    if (call?.sink.kind === 'ask' && isReliableAsk(call.sink)) markIfStored(error);
    this.#sendError(id, isNotDurableError(error) ? notDurableError() : error, call?.exposed, call);
  }

  /**
   * Called when a handler starts. The gateway doesn't report this to the client, which assumes that every
   * call it has sent may have run.
   */
  started(): void {}

  /**
   * Returns the deadline of a call. The timeout counts from the call's arrival, so it includes the time that
   * the call was queued.
   */
  #deadlineMs({ frame: { kind, head, fields }, arrivedMs }: QueuedCall): number {
    if (kind === 'stream' || head === null) return Infinity;
    const { ms } = fields;
    return (
      arrivedMs + Math.min(typeof ms === 'number' ? ms : defaultAskTimeoutMs, this.#context.settings.askMaxMs)
    );
  }

  #throwIfExpired(call: QueuedCall): void {
    if (this.#deadlineMs(call) > this.#context.runtime.monotonicMs()) return;
    if (this.#isTimeoutCapped(call)) this.#reportLimit('askMaxMs');
    throw timeoutError('none');
  }

  #isTimeoutCapped({ frame: { fields } }: QueuedCall): boolean {
    const { ms } = fields;
    return (typeof ms === 'number' ? ms : defaultAskTimeoutMs) > this.#context.settings.askMaxMs;
  }

  #registerCall(
    id: number,
    call: QueuedCall,
    details: Omit<OpenCall, 'sink'>,
    once: string | undefined,
  ): OpenCall['sink'] {
    const { kind, fields } = call.frame;
    const deadlineMs = this.#deadlineMs(call);
    const head = { id, method: details.exposed.method.name, cause: undefined, deadlineMs };
    const sink =
      kind === 'stream'
        ? new ClientStream(this.serving, head, readCredit(fields['credit']))
        : new ServedAsk(
            this.serving,
            head,
            once,
            once === undefined ? undefined : this.#generatedKeyOf(call),
          );
    sink.stage = 'queued';
    const { subject } = this.#caller.sendQueue;
    // Don't count a stream's payload towards the user's memory budget while the stream is open. A stream may
    // never end, and would leave less of the budget for asks.
    const heldBytes = sink.kind === 'ask' ? call.frameBytes : 0;
    const isTimeoutCapped = this.#isTimeoutCapped(call);
    const isJoin = isPresenceJoin(details.exposed.method);
    subject.reserveIncoming(heldBytes);
    const closed = (): void => {
      this.#openCalls.delete(id);
      subject.releaseIncoming(heldBytes);
      if (sink.kind === 'ask') this.#openAskCount -= 1;
      if (isJoin) this.#presenceJoinCount -= 1;
      if (sink.withdrawn === 'expired' && isTimeoutCapped)
        this.#reportLimit('askMaxMs', { message: sink.method });
      if (sink.withdrawn === 'expired') this.#sendError(id, timeoutError('unknown'), undefined);
      this.#caller.startQueuedCalls();
    };
    sink.onAnswer = closed;
    this.#openCalls.set(id, { ...details, sink });
    if (sink.kind === 'ask') this.#openAskCount += 1;
    if (isJoin) this.#presenceJoinCount += 1;
    this.serving.add(sink);
    return sink;
  }

  #generatedKeyOf({ frame, arrivedMs }: QueuedCall): ServedAsk['generatedKey'] {
    const { runtime } = this.#context;
    return readGeneratedKey(frame, runtime.wallMs() - (runtime.monotonicMs() - arrivedMs));
  }

  #readView(call: QueuedCall, request: ViewRequest): void {
    const { runtime } = this.#context;
    const source = toViewSource(request);
    const { exposed, key, ref } = request;
    const sink = this.#registerCall(call.id as number, call, { exposed, key, ref }, undefined) as ServedAsk;
    const controller = new AbortController();
    sink.onAbort = (reason) => controller.abort(reason);
    const timeoutMs = Math.max(1, sink.deadlineMs - runtime.monotonicMs());
    readView(source, { timeoutMs, signal: controller.signal }).then(
      (value) => sink.resolve(value),
      (error: ActorError) => sink.reject(error),
    );
  }

  #send(ref: ActorRef, envelope: Envelope): void {
    const result = sendEnvelope(ref, envelope);
    if (result !== 'accepted' && envelope.reply === undefined)
      throw tellNotAcceptedError(envelope.method.name, result);
  }

  #sendError(id: number | null, error: unknown, exposed: ExposedMessage | undefined, call?: OpenCall): void {
    this.#context.limits.recordHitFromError(error, { subject: this.#caller.user.subject });
    this.#write(JSON.stringify({ error: id, ...toFailure(error, exposed?.protocol) }), call);
  }

  /** An error counts as a reply too, because the handler may have saved before it failed. */
  #write(text: string, call: OpenCall | undefined): void {
    if (call?.sink.kind !== 'ask') return this.#caller.sendQueue.write(text);
    this.#caller.sendReply({ text, address: call.ref.address, deadlineMs: call.sink.deadlineMs });
  }

  #reportLimit(limit: Limit, fields?: object): void {
    this.#context.limits.recordHit(limit, { subject: this.#caller.user.subject, ...fields });
  }
}
