// What carries frames between two sides: a session between two nodes, the port of a thread, a socket. A line encodes and sends, in the order
// of the calls, and decides nothing. Its other end decodes, and calls the exchange there.

import type { Envelope } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';
import type { ActorError } from '../errors.ts';

/**
 * An ask or a stream that waits for the other side.
 * @experimental
 */
export interface OpenRequest<To extends Recipient = Recipient> {
  /** The number that the answer repeats. */
  readonly id: number;
  readonly to: To;
  readonly envelope: Envelope;
  readonly sink: ReplySink | StreamSink;
  /** Where the line has put it. Both belong to the line. */
  batch: unknown;
  offset: number;
}

/**
 * A request of the other side, as the line sees it.
 * @experimental
 */
export interface AnsweredRequest {
  readonly id: number;
  /** The name of its message. */
  readonly method: string;
  /** It was answered or withdrawn. */
  readonly closed: boolean;
}

/**
 * What a side writes that sends and asks. `To` is the line's own kind of recipient.
 * @experimental
 */
export interface AskingLine<To extends Recipient> {
  /** False while too much waits for the other side. */
  readonly hasRoom: boolean;
  /** What a request is refused with that finds no room. */
  queueFull(to: To): ActorError;
  /**
   * Writes a tell, or the ask or stream of `request`. The line raises the `stage` of its sink when it leaves.
   * @throws {@link ActorError} when it can't travel; nothing is written then.
   */
  message(to: To, envelope: Envelope, request: OpenRequest<To> | undefined): void;
  /** The reader of a stream takes so many more values. */
  credit(id: number, added: number): void;
  /** Makes a request void that has not left yet. False when it has. */
  takeBack(request: OpenRequest<To>): boolean;
  /** Nobody waits for a request any more that has left. `reason` is what its caller was told. */
  cancel(id: number, isExpired: boolean, reason: unknown): void;
}

/**
 * What a side writes that answers.
 * @experimental
 */
export interface ServingLine {
  /** What waits for the other side. A line that has no queue of its own says 0. */
  readonly queuedBytes: number;
  /**
   * Writes the answer to an ask, which is the last, or one value of a stream.
   * @throws {@link ActorError} when it can't travel; nothing is written then.
   */
  answer(request: AnsweredRequest, value: unknown, isLast: boolean): void;
  /** A stream has ended in good order. */
  end(id: number): void;
  /** Returns what was written instead of a refusal that can't travel whole. */
  reject(id: number, error: ActorError): ActorError | undefined;
  /** The handler has begun. That is worth a frame only if the request is still open when the next frames leave. */
  started(request: AnsweredRequest): void;
}

/**
 * What both sides of a death watch write.
 * @experimental
 */
export interface WatchingLine<To extends Recipient> {
  /** False when no actor can be reached at that address. */
  watch(id: number, to: To): boolean;
  unwatch(id: number): void;
  /** The actor has ended that the other side watches under this number. */
  terminated(id: number): void;
}

/**
 * All that one side can say to the other.
 * @experimental
 */
export interface Line<To extends Recipient> extends AskingLine<To>, ServingLine, WatchingLine<To> {}
