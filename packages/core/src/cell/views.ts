// Serves the requests for an actor's views, which contract/view-frame.ts lists. They bypass the mailbox, and wait only
// for the actor to start and for a turn. An error of a view fails its readers, and never the actor.

import {
  invalidPayloadError,
  leaseLostError,
  streamEndedError,
  toCallerError,
  overloadedError,
  viewStreamsFullError,
} from '../contract/caller-errors.ts';
import { Envelope } from '../contract/envelope.ts';
import type { StopReason } from '../contract/event.ts';
import { intercepted } from '../contract/interceptor.ts';
import { ParsedMethod } from '../contract/parsed-method.ts';
import type { ViewCall } from '../contract/prepared-view.ts';
import type { SendResult } from '../contract/ref.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';
import { conform } from '../contract/standard-schema.ts';
import { afterWritesHeader, viewMethodsOf, type ViewPosition } from '../contract/view-frame.ts';
import { toWire } from '../values/wire-value.ts';
import { type ActorError, isActorError } from '../errors.ts';
import type { TriedView } from '../kernel/bridge.ts';
import { outcomeOf } from '../kernel/counts.ts';
import { RingBuffer } from '../ring-buffer.ts';
import { messageOf } from '../thrown.ts';
import { withInterceptors } from './behaviour.ts';
import type { Blueprint } from './blueprint.ts';
import { type StreamOwner, Streams } from './streams.ts';
import type { ViewRequestType } from './view-function.ts';
import { type ViewedActor, type ViewQuery, ViewValues } from './view-values.ts';

const deferredRequestsMax = 100_000;

export class Views {
  readonly values: ViewValues;
  readonly #owner: StreamOwner;
  readonly #blueprint: Blueprint;
  readonly #actor: ViewedActor;
  #streams: Streams | undefined;
  /** The requests that wait for the actor to start. */
  #waiting: Envelope[] = [];
  /** The requests that have arrived after the end of the dispatcher's turn. */
  #deferred: RingBuffer<Envelope> | undefined;
  #isServing = false;
  #stopReason: StopReason | undefined;

  constructor(owner: StreamOwner, blueprint: Blueprint, actor: ViewedActor) {
    this.#owner = owner;
    this.#blueprint = blueprint;
    this.#actor = actor;
    this.values = new ViewValues(actor);
  }

  get isWatched(): boolean {
    return this.#streams?.isEmpty === false;
  }

  handles(envelope: Envelope): boolean {
    return this.#typeOf(envelope) !== undefined;
  }

  /** Serves a request that `handles` accepts, as soon as the actor has started. */
  send(envelope: Envelope): SendResult {
    if (this.#isServing) return this.#serveInTurn(envelope);
    const { viewStreamsMax } = this.#blueprint;
    if (this.#waiting.length >= viewStreamsMax)
      this.#waiting = this.#waiting.filter((one) => !this.#discardIfClosed(one));
    if (this.#waiting.length >= viewStreamsMax) return this.#rejectAsFull(envelope);
    this.#waiting.push(envelope);
    return 'accepted';
  }

  /** Called when the actor has started or restarted. */
  start(): void {
    this.#isServing = true;
    for (const envelope of this.takeWaiting()) this.send(envelope);
  }

  /** Called when the actor begins to stop or restart. */
  end(reason: StopReason): void {
    this.#isServing = false;
    this.#stopReason = reason;
    for (let next = this.#deferred?.shift(); next !== undefined; next = this.#deferred?.shift())
      this.#waiting.push(next);
    this.#streams?.end(reason);
  }

  takeWaiting(): readonly Envelope[] {
    return this.#waiting.splice(0);
  }

  /** Computes each view that needs nothing from a reader. */
  tryAll(): readonly TriedView[] {
    const types = [...(this.#blueprint.viewRequests?.values() ?? [])];
    return types
      .filter(({ view, method }) => method === view.method)
      .map((type): TriedView => {
        const { name } = type.method;
        const query = parseQuery(type, new Envelope(type.method, undefined, undefined, undefined, undefined));
        if ('why' in query || type.view.mayNeedRequest || !this.#isServing)
          return { name, outcome: 'skipped' };
        const { series, release } = this.values.acquire(query);
        release();
        const { failure } = series;
        return failure === undefined || isActorError(failure.error, 'ACTOR_REFUSED')
          ? { name, outcome: 'computed' }
          : { name, outcome: 'failed', error: failure.error };
      });
  }

  #typeOf({ method, reply }: Envelope): ViewRequestType | undefined {
    const type = this.#blueprint.viewRequests?.get(method.name);
    return type?.method.kind === reply?.kind ? type : undefined;
  }

  /** Serving a request may compute a view, so it counts against the dispatcher's turn. Requests stay in order. */
  #serveInTurn(envelope: Envelope): SendResult {
    const { dispatcher } = this.#owner.kernel;
    if (this.#deferred === undefined && dispatcher.tryBeginItem()) {
      const result = this.#serve(envelope);
      dispatcher.endItem(true);
      return result;
    }
    if (this.#deferred === undefined) dispatcher.schedule(this);
    else if (this.#deferred.length >= deferredRequestsMax) return this.#rejectAsOverload(envelope);
    (this.#deferred ??= new RingBuffer()).push(envelope);
    return 'accepted';
  }

  #rejectAsOverload(envelope: Envelope): SendResult {
    const { kernel, address } = this.#owner;
    kernel.discard(envelope, address, 'overloaded');
    envelope.reply?.reject(overloadedError(address));
    return 'rejected';
  }

  /** Serves the deferred requests. */
  run(limit: number): number {
    const { dispatcher } = this.#owner.kernel;
    let count = 0;
    for (let next = this.#deferred?.shift(); next !== undefined; next = this.#deferred?.shift()) {
      this.#serve(next);
      count += 1;
      if (!dispatcher.endItem(true) || count === limit) break;
    }
    if (this.#deferred?.length === 0) this.#deferred = undefined;
    else dispatcher.schedule(this);
    return count;
  }

  #serve(envelope: Envelope): SendResult {
    const { kernel, address, tenure } = this.#owner;
    const type = this.#typeOf(envelope);
    const { reply } = envelope;
    if (type === undefined || reply === undefined || this.#discardIfClosed(envelope)) return 'dropped';
    if (tenure?.isHeld === false) {
      tenure.inherit(envelope);
      return 'accepted';
    }
    if (reply.kind === 'stream' && (this.#streams?.size ?? 0) >= this.#blueprint.viewStreamsMax)
      return this.#rejectAsFull(envelope);
    const query = parseQuery(type, envelope);
    if ('why' in query) {
      kernel.discard(envelope, address, 'payload-invalid');
      reply.reject(invalidPayloadError(address, type.view.method, query.why));
      return 'dropped';
    }
    reply.stage = 'started';
    const request = new Envelope(type.method, query.payload, envelope.sender, reply, envelope.headers);
    if (reply.kind === 'stream') this.#serveStream(request, reply, query);
    else if (type.method === viewMethodsOf(type.view.method).get) void this.#serveRead(request, reply, query);
    else {
      kernel.processedMessageCount += 1;
      const series = this.values.find(query);
      reply.resolve({ life: series?.life ?? '', seq: series?.seq ?? 0 } satisfies ViewPosition);
    }
    return 'accepted';
  }

  #serveStream(request: Envelope, sink: StreamSink, query: ViewQuery): void {
    const { counts } = this.#blueprint;
    const { method } = query.view;
    const releases: (() => void)[] = [];
    const onEnd = (): void => {
      counts.viewStreamCount -= 1;
      for (const release of releases.splice(0)) release();
    };
    counts.viewStreamCount += 1;
    // `ViewValues` has already reported an error of the view, and this class enforces the limit.
    this.#streams ??= new Streams(
      this.#owner,
      { streamsMax: Infinity, subjectStreamsMax: Infinity },
      () => {},
    );
    const named = new Envelope(method, request.payload, request.sender, sink, request.headers);
    this.#streams.serve(named, { sink, counts: counts.getOrCreate(method.name), onEnd }, ({ signal }) =>
      this.#intercept(request, query, { isWatch: true, signal }, () => {
        // An asynchronous interceptor may continue after the stream has ended.
        signal.throwIfAborted();
        const { series, release } = this.values.acquire(query);
        releases.push(release);
        return series.read(request.method === method ? 'values' : 'frames', signal);
      }),
    );
  }

  async #serveRead(request: Envelope, reply: ReplySink, query: ViewQuery): Promise<void> {
    const { kernel, address } = this.#owner;
    const { counts } = this.#blueprint;
    const { name } = query.view.method;
    const call = {
      isWatch: false,
      // Few views need the signal, so it is created on demand.
      get signal(): AbortSignal {
        const controller = new AbortController();
        const abort = (reason: unknown): void => controller.abort(reason);
        if (reply.closed) controller.abort();
        else reply.onAbort = abort;
        return controller.signal;
      },
    };
    const read = this.#intercept(request, query, call, () => {
      const unavailable = this.#unavailableError();
      if (unavailable !== undefined) return reply.reject(unavailable);
      const { series, release } = this.values.acquire(query);
      release();
      return series.frameFrom(undefined);
    });
    const written =
      request.headers?.[afterWritesHeader] === undefined ? undefined : this.#actor.whenWritten();
    try {
      // After a failed write, the entity stops, and the reader asks its next activation.
      if (written !== undefined && !(await written))
        return reply.reject(streamEndedError(address, { kind: 'stopped' }));
      reply.resolve(await kernel.runIsolated(read));
      counts.getOrCreate(name).ok += 1;
    } catch (error) {
      reply.reject(toCallerError(address, name, error));
      counts.getOrCreate(name)[outcomeOf(error)] += 1;
    }
  }

  /** Returns an error if the actor has stopped or lost its lease while an interceptor was waiting. */
  #unavailableError(): ActorError | undefined {
    const { address, tenure } = this.#owner;
    if (tenure?.isHeld === false) return leaseLostError(address, 'none');
    return this.#isServing ? undefined : streamEndedError(address, this.#stopReason ?? { kind: 'stopped' });
  }

  #intercept(request: Envelope, { view }: ViewQuery, call: ViewCall, serve: () => unknown): () => unknown {
    const { interceptors } = this.#blueprint;
    const run = (): unknown => {
      const context = view.prepare && this.#isServing && this.#actor.memory();
      const prepared = context ? view.prepare?.(context as never, call) : undefined;
      return prepared === undefined ? serve() : prepared.then(serve);
    };
    return interceptors === undefined
      ? run
      : withInterceptors(interceptors, intercepted(request, this.#owner.address), run);
  }

  #discardIfClosed(envelope: Envelope): boolean {
    const { reply } = envelope;
    if (reply?.closed === true)
      this.#owner.kernel.discard(envelope, this.#owner.address, reply.withdrawn ?? 'cancelled');
    return reply?.closed === true;
  }

  #rejectAsFull(envelope: Envelope): SendResult {
    const { kernel, address } = this.#owner;
    kernel.discard(envelope, address, 'streams-full');
    envelope.reply?.reject(viewStreamsFullError(address, this.#blueprint.viewStreamsMax));
    return 'rejected';
  }
}

/** Validates the parameters and the user of a request. `payload` holds the parameters as the schema has parsed them. */
function parseQuery(
  { view, method: own }: ViewRequestType,
  { method, payload, headers }: Envelope,
): (ViewQuery & { readonly payload: unknown }) | { readonly why: string } {
  const isParsed = method instanceof ParsedMethod && method.wasParsedBySchemaOf(own);
  const checked = own.payload === undefined || isParsed ? { value: payload } : conform(own.payload, payload);
  if (checked.why !== undefined) return checked;
  const isPerUser = view.method.view?.perUser === true;
  const subject = isPerUser ? headers?.['subject'] : undefined;
  if (isPerUser && subject === undefined)
    return { why: 'a userView needs the "subject" header. Read it through withHeaders(ref, { subject }).' };
  try {
    return { view, subject, params: toWire(checked.value), payload: checked.value };
  } catch (error) {
    return { why: `the parameters of a view must be plain data: ${messageOf(error)}.` };
  }
}
