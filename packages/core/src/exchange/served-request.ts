// Represents an ask or stream request from a peer. The local handler passes its results to this object, which
// writes them to the connection. A request is closed only once.

import type { Answer, Cause, ReplySink, Stage, StreamSink, Withdrawal } from '../contract/reply.ts';
import type { ActorError } from '../errors.ts';
import type { Pending } from '../runtime/deadlines.ts';
import { keepShape } from '../shapes.ts';

/**
 * Receives the results of incoming requests and sends them to the peer. {@link Serving} implements it.
 * @experimental
 */
export interface Answers {
  started(request: ServedRequest): void;
  resolve(request: ServedRequest, value: unknown): void;
  item(request: ServedStream, value: unknown): void;
  end(request: ServedRequest): void;
  reject(request: ServedRequest, error: ActorError): void;
  expired(request: ServedRequest): void;
}

/**
 * The header fields of a request frame.
 * @experimental
 */
export interface RequestHead {
  readonly id: number;
  readonly method: string;
  readonly cause: Cause | undefined;
  readonly readOnlyFor?: string | undefined;
  /** The deadline on this side's monotonic clock, or Infinity. */
  readonly deadlineMs: number;
}

/**
 * The base class of incoming asks and streams.
 * @experimental
 */
export abstract class ServedRequest implements Pending {
  readonly id: number;
  readonly method: string;
  readonly cause: Cause | undefined;
  readOnlyFor: string | undefined;
  readonly deadlineMs: number;
  // `before` and `after` link this request into the list of pending deadlines.
  before: Pending | undefined = undefined;
  after: Pending | undefined = undefined;
  withdrawn: Withdrawal | undefined = undefined;
  onAbort: ((reason: unknown) => void) | undefined = undefined;
  onClosed: (() => void) | undefined = undefined;
  onAnswer: ((answer: Answer) => void) | undefined = undefined;
  ticket: ReplySink['ticket'] = undefined;
  protected readonly answers: Answers;
  protected isOver = false;
  #stage: Stage = 'delivered';

  constructor(answers: Answers, { id, method, cause, readOnlyFor, deadlineMs }: RequestHead) {
    this.id = id;
    this.method = method;
    this.cause = cause;
    this.readOnlyFor = readOnlyFor;
    this.deadlineMs = deadlineMs;
    this.answers = answers;
  }

  get closed(): boolean {
    return this.isOver;
  }

  /**
   * True if the request has a deadline that this side must enforce, so that it expires even if no
   * cancellation arrives from the peer.
   */
  get expires(): boolean {
    return this.deadlineMs !== Infinity;
  }

  get stage(): Stage {
    return this.#stage;
  }

  set stage(stage: Stage) {
    if (stage === 'started' && this.#stage !== 'started') this.answers.started(this);
    this.#stage = stage;
  }

  reject(error: ActorError): void {
    if (!this.close()) return;
    this.answers.reject(this, error);
    this.onAnswer?.({ error });
  }

  expire(): void {
    this.answers.expired(this);
  }

  /** Closes the request because the caller cancelled, timed out or disconnected. */
  withdraw(why: Withdrawal, reason: unknown): void {
    if (this.isOver) return;
    this.withdrawn = why;
    this.close();
    this.onAnswer?.({ error: reason });
    this.onAbort?.(reason);
  }

  /** Marks the request as closed. Returns false if it was already closed. */
  protected close(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.ticket?.onClosed();
    this.onClosed?.();
    return true;
  }
}

/**
 * An incoming ask.
 * @experimental
 */
export class ServedAsk extends ServedRequest implements ReplySink {
  readonly key: string | undefined;
  readonly generatedKey: ReplySink['generatedKey'];
  readonly askId: string | undefined;

  constructor(
    answers: Answers,
    head: RequestHead,
    key?: string,
    generatedKey?: ReplySink['generatedKey'],
    askId?: string,
  ) {
    super(answers, head);
    this.key = key;
    this.generatedKey = generatedKey;
    this.askId = askId;
  }

  get kind(): 'ask' {
    return 'ask';
  }

  resolve(value: unknown): void {
    if (!this.close()) return;
    this.answers.resolve(this, value);
    this.onAnswer?.({ value });
  }
}

keepShape(ServedAsk, undefined, {});

/**
 * An incoming stream request.
 * @experimental
 */
export class ServedStream extends ServedRequest implements StreamSink {
  /** The encoded size of the most recent value. */
  itemBytes = 0;
  onCredit: ((added: number) => void) | undefined = undefined;
  #credit: number;
  #isPaused = false;
  /**
   * The number of additional values that the consumer requested while the stream was paused. It is passed to
   * `onCredit` when the stream resumes, because that hook is the only way in which a producer on another node
   * learns that it may send more.
   */
  #deferredCredit = 0;

  constructor(answers: Answers, head: RequestHead, credit: number) {
    super(answers, head);
    this.#credit = credit;
  }

  get kind(): 'stream' {
    return 'stream';
  }

  get credit(): number {
    return this.#isPaused ? 0 : this.#credit;
  }

  next(value: unknown): void {
    if (this.isOver) return;
    this.#credit -= 1;
    this.answers.item(this, value);
  }

  end(): void {
    if (!this.close()) return;
    this.answers.end(this);
    this.onAnswer?.({ value: undefined });
  }

  /**
   * Aborts the stream because a value couldn't be sent. The consumer gets the error, and the handler is
   * cancelled.
   */
  breakOff(error: ActorError): void {
    this.withdrawn = 'cancelled';
    this.reject(error);
    this.onAbort?.(error);
  }

  grant(added: number): void {
    if (this.isOver) return;
    this.#credit += added;
    if (this.#isPaused) this.#deferredCredit += added;
    else this.onCredit?.(added);
  }

  /** Stops pulling values from the handler until `resume`, regardless of the remaining credit. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const added = this.#deferredCredit;
    this.#deferredCredit = 0;
    if (!this.isOver && this.#credit > 0) this.onCredit?.(added);
  }
}
