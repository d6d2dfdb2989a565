// Implements the server side of a connection, which tracks the peer's pending requests. A request ends with
// its reply, a cancellation, its deadline or the loss of the connection. While the send queue is too long,
// streams wait and replies are dropped. Only the queued data of a value's own kind counts, so large values don't affect
// small ones, and replies don't affect streams.

import { ActorError, isActorError } from '../errors.ts';
import type { Deadlines } from '../runtime/deadlines.ts';
import type { Logger } from '../runtime/logger.ts';
import type { ServingLine } from './line.ts';
import { type Answers, type ServedRequest, ServedStream } from './served-request.ts';

/**
 * The options of {@link Serving}.
 * @experimental
 */
export interface ServingOptions {
  /** The deadline tracker, which many connections can share. */
  readonly deadlines: Deadlines;
  /** The logger for values that can't be sent. */
  readonly logger: Pick<Logger, 'warn'>;
  /**
   * Streams pause while the send queue holds more bytes than this.
   * @defaultValue no limit, so that only credit bounds a stream
   */
  readonly windowMaxBytes?: number | undefined;
  /**
   * While the send queue holds more bytes than this, replies are dropped and their callers get
   * ACTOR_SEND_QUEUE_FULL. It needs a line with `answerIf`.
   * @defaultValue no limit
   */
  readonly answersMaxBytes?: number | undefined;
}

/** A value of up to this size is always written, because an error in its place would take about as much room. */
const negligibleMaxBytes = 1_024;

type WriteResult = 'written' | 'no-room' | 'no-room-for-large';

/** What a stream that waits for room still has to write. */
interface Pause {
  /** True if the stream waits for room among the large values. */
  readonly isLarge: boolean;
  /**
   * The values that found no room. A local handler isn't asked for more than one, and a producer on another node sends
   * at most the stream's credit.
   */
  readonly values: unknown[];
  /** Writes the stream's end or its error, which must follow the values. */
  finish?: () => void;
}

/**
 * Tracks the incoming requests of a connection, and writes their responses.
 * @experimental
 */
export class Serving implements Answers {
  readonly #connection: ServingLine;
  readonly #deadlines: Deadlines;
  readonly #logger: ServingOptions['logger'];
  #pauseStreamsAboveBytes: number;
  #dropRepliesAboveBytes: number;
  readonly #openRequests = new Map<number, ServedRequest>();
  /** The streams that are waiting for space in the send queue, oldest first. */
  readonly #pausedStreams = new Map<ServedStream, Pause>();
  #isStopped = false;

  constructor(line: ServingLine, options: ServingOptions) {
    this.#connection = line;
    this.#deadlines = options.deadlines;
    this.#logger = options.logger;
    this.#pauseStreamsAboveBytes = options.windowMaxBytes ?? Infinity;
    this.#dropRepliesAboveBytes = options.answersMaxBytes ?? Infinity;
  }

  /**
   * Changes the limits of the send queue. `answersMaxBytes`, the queue size above which replies are dropped,
   * is never lowered. Otherwise the data that is already queued could exceed the new limit, and replies would
   * be dropped because of it.
   */
  resize(windowMaxBytes: number, answersMaxBytes: number): void {
    this.#pauseStreamsAboveBytes = windowMaxBytes;
    this.#dropRepliesAboveBytes = Math.max(this.#dropRepliesAboveBytes, answersMaxBytes);
  }

  get size(): number {
    return this.#openRequests.size;
  }

  has(id: number): boolean {
    return this.#openRequests.has(id);
  }

  /**
   * Registers a request so that it can be cancelled or expire. A request that is rejected immediately needn't
   * be added.
   */
  add(request: ServedRequest): void {
    this.#openRequests.set(request.id, request);
    if (request.expires) this.#deadlines.add(request);
  }

  /**
   * Cancels a request because the peer has asked for that.
   * @param reason - the error that the caller received, if the connection transmits it
   */
  cancel(id: number, isExpired: boolean, reason?: unknown): void {
    const request = this.#openRequests.get(id);
    if (request === undefined) return;
    this.remove(request);
    if (isExpired) request.withdraw('expired', reason ?? deadlineError());
    else request.withdraw('cancelled', reason ?? cancellationError());
  }

  grant(id: number, added: number): void {
    const request = this.#openRequests.get(id);
    if (request instanceof ServedStream) request.grant(added);
  }

  /** Resumes as many paused streams as now fit into the send queue. */
  resume(): void {
    if (this.#pausedStreams.size === 0) return;
    let expectedBytes = 0;
    for (const [stream, pause] of this.#pausedStreams) {
      const limitBytes = this.#pauseStreamsAboveBytes - expectedBytes;
      if (this.#queuedLike(false, pause.isLarge) >= limitBytes) {
        if (this.#queuedLike(false, !pause.isLarge) >= limitBytes) return;
        continue;
      }
      // A line that can't turn a value down needs room for the next value of each stream that resumes.
      if (this.#connection.answerIf === undefined) expectedBytes += stream.itemBytes;
      this.#resumeStream(stream, pause);
    }
  }

  #resumeStream(stream: ServedStream, { values, finish }: Pause): void {
    this.#pausedStreams.delete(stream);
    for (const value of values) if (!this.#writeItem(stream, value)) return;
    if (finish === undefined) {
      if (!this.#pausedStreams.has(stream)) stream.resume();
    } else if (!this.#deferFinish(stream, finish)) finish();
  }

  /** Cancels all pending requests because the connection is lost. */
  stop(reason: ActorError): void {
    this.#isStopped = true;
    for (const request of [...this.#openRequests.values()]) {
      this.remove(request);
      request.withdraw('link-lost', reason);
    }
  }

  started(request: ServedRequest): void {
    this.#connection.started(request);
  }

  resolve(request: ServedRequest, value: unknown): void {
    this.remove(request);
    const result = this.#write(request, value, true, this.#dropRepliesAboveBytes);
    if (result !== 'written')
      this.#connection.reject(request.id, typeof result === 'string' ? queueFullError() : result);
  }

  item(request: ServedStream, value: unknown): void {
    this.#writeItem(request, value);
  }

  end(request: ServedRequest): void {
    if (this.#deferFinish(request, () => this.end(request))) return;
    this.remove(request);
    if (!this.#isStopped) this.#connection.end(request.id);
  }

  reject(request: ServedRequest, error: ActorError): void {
    if (this.#deferFinish(request, () => this.reject(request, error))) return;
    this.remove(request);
    const lost = this.#isStopped ? undefined : this.#connection.reject(request.id, error);
    if (lost !== undefined) this.#warn(lost);
  }

  expired(request: ServedRequest): void {
    this.#untrack(request);
    request.withdraw('expired', deadlineError());
  }

  /** Stops tracking a request, without writing a response. */
  remove(request: ServedRequest): void {
    if (this.#openRequests.get(request.id) !== request) return;
    this.#untrack(request);
    if (request.expires) this.#deadlines.remove(request);
  }

  #untrack(request: ServedRequest): void {
    this.#openRequests.delete(request.id);
    if (request instanceof ServedStream) this.#pausedStreams.delete(request);
  }

  /** Writes a stream's value, or holds it until there is room. Returns false if the value has failed the stream. */
  #writeItem(stream: ServedStream, value: unknown): boolean {
    const held = this.#pausedStreams.get(stream)?.values;
    if (held !== undefined && held.length > 0) {
      held.push(value);
      return true;
    }
    const { queuedBytes } = this.#connection;
    const largeBytes = this.#queuedLike(false, true);
    const result = this.#write(stream, value, false, this.#pauseStreamsAboveBytes);
    if (typeof result !== 'string') {
      if (stream.closed) this.reject(stream, result);
      else stream.breakOff(result);
      return false;
    }
    if (result !== 'written')
      this.#pause(stream, { isLarge: result === 'no-room-for-large', values: [value] });
    else {
      stream.itemBytes = this.#connection.queuedBytes - queuedBytes;
      const isLarge = this.#queuedLike(false, true) > largeBytes;
      if (this.#queuedLike(false, isLarge) > this.#pauseStreamsAboveBytes)
        this.#pause(stream, { isLarge, values: [] });
    }
    return true;
  }

  #pause(stream: ServedStream, pause: Pause): void {
    stream.pause();
    this.#pausedStreams.set(stream, pause);
  }

  /** Returns true if the request is a stream that holds values. `finish` is then called once they are written. */
  #deferFinish(request: ServedRequest, finish: () => void): boolean {
    const pause = request instanceof ServedStream ? this.#pausedStreams.get(request) : undefined;
    if (pause === undefined || pause.values.length === 0) return false;
    pause.finish = finish;
    return true;
  }

  #queuedLike(isLast: boolean, isLarge: boolean): number {
    return this.#connection.queuedBytesLike?.(isLast, isLarge) ?? this.#connection.queuedBytes;
  }

  /**
   * Writes a reply or stream value, unless more than `limitBytes` of its kind are queued. Returns the error if the value
   * can't be sent at all.
   */
  #write(
    request: ServedRequest,
    value: unknown,
    isLast: boolean,
    limitBytes: number,
  ): WriteResult | ActorError {
    if (this.#isStopped) return 'written';
    const connection = this.#connection;
    try {
      if (connection.answerIf !== undefined && connection.queuedBytes > limitBytes)
        return this.#writeIfRoom(request, value, isLast, limitBytes);
      connection.answer(request, value, isLast);
      return 'written';
    } catch (error) {
      if (!isActorError(error)) throw error;
      const { code, message, details, cause } = error;
      const lost = new ActorError(code, `The reply could not be sent: ${message}`, {
        details,
        cause,
        outcome: 'unknown',
      });
      this.#warn(lost);
      return lost;
    }
  }

  #writeIfRoom(request: ServedRequest, value: unknown, isLast: boolean, limitBytes: number): WriteResult {
    let refusal: WriteResult = 'no-room';
    const isWritten = this.#connection.answerIf?.(request, value, isLast, (bytes, isLarge) => {
      if (isLarge) refusal = 'no-room-for-large';
      return bytes <= negligibleMaxBytes || this.#queuedLike(isLast, isLarge) <= limitBytes;
    });
    return isWritten === true ? 'written' : refusal;
  }

  #warn({ code, message }: ActorError): void {
    this.#logger.warn({ code }, message);
  }
}

const queueFullError = (): ActorError =>
  new ActorError(
    'ACTOR_SEND_QUEUE_FULL',
    "The reply was dropped because the replying side's send queue is full.",
    { outcome: 'unknown' },
  );

const deadlineError = (): DOMException =>
  new DOMException('The deadline of the request has passed.', 'TimeoutError');

const cancellationError = (): DOMException =>
  new DOMException('The caller has cancelled the request.', 'AbortError');
