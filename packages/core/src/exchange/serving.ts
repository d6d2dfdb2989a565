// The side of a line that answers: the requests of the other side that are open here. Each ends by its answer, by a word of the other side,
// by its deadline, or with the line. Streams pause while too much waits for the other side.

import { ActorError, isActorError } from '../errors.ts';
import type { Deadlines } from '../runtime/deadlines.ts';
import type { Logger } from '../runtime/logger.ts';
import type { ServingLine } from './line.ts';
import { type Answers, type ServedRequest, ServedStream } from './served-request.ts';

/** @experimental */
export interface ServingOptions {
  /** Many lines can share one. */
  readonly deadlines: Deadlines;
  /** Hears of values that can't travel. */
  readonly logger: Pick<Logger, 'warn'>;
  /**
   * Streams pause while more than this waits on the line.
   * @defaultValue they never do, and their credit alone bounds them
   */
  readonly windowMaxBytes?: number | undefined;
  /**
   * Answers are given up while more than this waits on the line.
   * @defaultValue they never are
   */
  readonly answersMaxBytes?: number | undefined;
}

/** @experimental */
export class Serving implements Answers {
  readonly #line: ServingLine;
  readonly #deadlines: Deadlines;
  readonly #logger: ServingOptions['logger'];
  #windowMaxBytes: number;
  #answersMaxBytes: number;
  readonly #open = new Map<number, ServedRequest>();
  /** Streams that wait until there is room for their next value, in turn. */
  readonly #paused = new Set<ServedStream>();
  #isStopped = false;

  constructor(line: ServingLine, options: ServingOptions) {
    this.#line = line;
    this.#deadlines = options.deadlines;
    this.#logger = options.logger;
    this.#windowMaxBytes = options.windowMaxBytes ?? Infinity;
    this.#answersMaxBytes = options.answersMaxBytes ?? Infinity;
  }

  /** Other bounds from now on. That of answers only grows: what waits already must not cost an answer. */
  resize(windowMaxBytes: number, answersMaxBytes: number): void {
    this.#windowMaxBytes = windowMaxBytes;
    this.#answersMaxBytes = Math.max(this.#answersMaxBytes, answersMaxBytes);
  }

  get size(): number {
    return this.#open.size;
  }

  // What the line hears from the other side.

  has(id: number): boolean {
    return this.#open.has(id);
  }

  /** From now on it can be withdrawn. One that is refused at once need not be added. */
  add(request: ServedRequest): void {
    this.#open.set(request.id, request);
    if (request.expires) this.#deadlines.add(request);
  }

  /** @param reason - what the caller was told, where the line carries that */
  cancel(id: number, isExpired: boolean, reason?: unknown): void {
    const request = this.#open.get(id);
    if (request === undefined) return;
    this.remove(request);
    if (isExpired) request.withdraw('expired', reason ?? pastDeadline());
    else request.withdraw('cancelled', reason ?? cancelled());
  }

  grant(id: number, added: number): void {
    const request = this.#open.get(id);
    if (request instanceof ServedStream) request.grant(added);
  }

  /** The other side has taken something: as many streams go on as there is room for. */
  resume(): void {
    if (this.#paused.size === 0) return;
    let roomBytes = this.#windowMaxBytes - this.#line.queuedBytes;
    for (const stream of this.#paused) {
      if (roomBytes <= 0) return;
      roomBytes -= stream.itemBytes;
      this.#paused.delete(stream);
      stream.resume();
    }
  }

  /** The line is lost. */
  stop(reason: ActorError): void {
    this.#isStopped = true;
    for (const request of [...this.#open.values()]) {
      this.remove(request);
      request.withdraw('link-lost', reason);
    }
  }

  // What handlers do with the requests.

  started(request: ServedRequest): void {
    this.#line.started(request);
  }

  resolve(request: ServedRequest, value: unknown): void {
    this.remove(request);
    const failure = this.#write(request, value, true);
    if (failure !== undefined) this.#line.reject(request.id, failure);
  }

  item(request: ServedStream, value: unknown): void {
    const before = this.#line.queuedBytes;
    const failure = this.#write(request, value, false);
    if (failure !== undefined) return request.breakOff(failure);
    const after = this.#line.queuedBytes;
    request.itemBytes = after - before;
    if (after <= this.#windowMaxBytes) return;
    request.pause();
    this.#paused.add(request);
  }

  end(request: ServedRequest): void {
    this.remove(request);
    if (!this.#isStopped) this.#line.end(request.id);
  }

  reject(request: ServedRequest, error: ActorError): void {
    this.remove(request);
    const lost = this.#isStopped ? undefined : this.#line.reject(request.id, error);
    if (lost !== undefined) this.#warn(lost);
  }

  expired(request: ServedRequest): void {
    this.#forget(request);
    request.withdraw('expired', pastDeadline());
  }

  /** It is not open any more. Nothing is written. */
  remove(request: ServedRequest): void {
    if (this.#open.get(request.id) !== request) return;
    this.#forget(request);
    if (request.expires) this.#deadlines.remove(request);
  }

  #forget(request: ServedRequest): void {
    this.#open.delete(request.id);
    if (request instanceof ServedStream) this.#paused.delete(request);
  }

  /** Returns why the value can't be written. */
  #write(request: ServedRequest, value: unknown, isLast: boolean): ActorError | undefined {
    if (this.#isStopped) return undefined;
    if (this.#line.queuedBytes > this.#answersMaxBytes) {
      const why = 'The side that answered has a full send queue.';
      return new ActorError('ACTOR_SEND_QUEUE_FULL', why, { outcome: 'unknown' });
    }
    try {
      this.#line.answer(request, value, isLast);
      return undefined;
    } catch (error) {
      if (!isActorError(error)) throw error;
      const { code, message, details, cause } = error;
      const lost = new ActorError(code, `The answer was lost: ${message}`, {
        details,
        cause,
        outcome: 'unknown',
      });
      this.#warn(lost);
      return lost;
    }
  }

  #warn({ code, message }: ActorError): void {
    this.#logger.warn({ code }, message);
  }
}

const pastDeadline = (): DOMException =>
  new DOMException('The deadline of the request has passed.', 'TimeoutError');

const cancelled = (): DOMException => new DOMException('The caller has cancelled the request.', 'AbortError');
