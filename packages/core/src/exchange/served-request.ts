// An ask or a stream of the other side, as the handler on this side sees it: a sink that gives its answers to the line. It closes once.

import type { Answer, Cause, ReplySink, Stage, StreamSink, Withdrawal } from '../contract/reply.ts';
import type { ActorError } from '../errors.ts';
import type { Pending } from '../runtime/deadlines.ts';
import { keepShape } from '../shapes.ts';

/**
 * Takes what becomes of requests: the {@link Serving} of the line that they came by.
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
 * What the frame of a request says.
 * @experimental
 */
export interface RequestHead {
  readonly id: number;
  readonly method: string;
  readonly cause: Cause | undefined;
  /** On this side's monotonic clock; Infinity for none. */
  readonly deadlineMs: number;
}

/** @experimental */
export abstract class ServedRequest implements Pending {
  readonly id: number;
  readonly method: string;
  readonly cause: Cause | undefined;
  readonly deadlineMs: number;
  // Its place among the deadlines.
  before: Pending | undefined = undefined;
  after: Pending | undefined = undefined;
  withdrawn: Withdrawal | undefined = undefined;
  onAbort: ((reason: unknown) => void) | undefined = undefined;
  onClosed: (() => void) | undefined = undefined;
  onAnswer: ((answer: Answer) => void) | undefined = undefined;
  protected readonly answers: Answers;
  protected isOver = false;
  #stage: Stage = 'delivered';

  constructor(answers: Answers, { id, method, cause, deadlineMs }: RequestHead) {
    this.id = id;
    this.method = method;
    this.cause = cause;
    this.deadlineMs = deadlineMs;
    this.answers = answers;
  }

  get closed(): boolean {
    return this.isOver;
  }

  /** Whether this side ends it at its deadline, also when the other side can't say so. */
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

  /** The asking side has given up, or is gone. */
  withdraw(why: Withdrawal, reason: unknown): void {
    if (!this.close()) return;
    this.withdrawn = why;
    this.onAnswer?.({ error: reason });
    this.onAbort?.(reason);
  }

  /** False when it was closed before. */
  protected close(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.onClosed?.();
    return true;
  }
}

/** @experimental */
export class ServedAsk extends ServedRequest implements ReplySink {
  readonly key: string | undefined;

  constructor(answers: Answers, head: RequestHead, key?: string) {
    super(answers, head);
    this.key = key;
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

/** @experimental */
export class ServedStream extends ServedRequest implements StreamSink {
  /** How many bytes its last value took. */
  itemBytes = 0;
  onCredit: ((added: number) => void) | undefined = undefined;
  #credit: number;
  #isPaused = false;
  /** Granted during a pause. A handler on a third side knows of no more credit than it is told. */
  #untold = 0;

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

  /** A value is lost: the reader gets the error, and the handler is stopped. */
  breakOff(error: ActorError): void {
    this.withdrawn = 'cancelled';
    this.reject(error);
    this.onAbort?.(error);
  }

  grant(added: number): void {
    if (this.isOver) return;
    this.#credit += added;
    if (this.#isPaused) this.#untold += added;
    else this.onCredit?.(added);
  }

  /** Whatever the reader has granted, the handler is asked for no value until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const added = this.#untold;
    this.#untold = 0;
    if (!this.isOver && this.#credit > 0) this.onCredit?.(added);
  }
}
