// Defines `Line`, the interface of a connection that carries frames between two peers. Examples are a session
// between nodes, a worker thread's port and a WebSocket. An implementation only encodes frames and sends them
// in call order. The receiving end decodes them and passes them to its `Exchange`.

import type { Envelope } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';
import type { ActorError } from '../errors.ts';

/**
 * An ask or stream that is waiting for the peer's response.
 * @experimental
 */
export interface OpenRequest<To extends Recipient = Recipient> {
  /** The request id, which the response repeats. */
  readonly id: number;
  readonly to: To;
  readonly envelope: Envelope;
  readonly sink: ReplySink | StreamSink;
  /**
   * The batch of outgoing frames in which the connection has queued this request. `offset` is the request's
   * position in that batch. Only the connection uses these two fields.
   */
  batch: unknown;
  offset: number;
}

/**
 * The fields of an incoming request that a connection needs to write the response.
 * @experimental
 */
export interface AnsweredRequest {
  readonly id: number;
  /** The name of the request's message. */
  readonly method: string;
  /** True if the request was settled or withdrawn. */
  readonly closed: boolean;
}

/**
 * The methods with which the client side of a connection writes frames. `To` is the connection's recipient
 * type.
 * @experimental
 */
export interface AskingLine<To extends Recipient> {
  /** False while the send queue is full. */
  readonly hasRoom: boolean;
  /** Creates the error for a request that finds the send queue full. */
  queueFull(to: To): ActorError;
  /**
   * Writes a tell, or the ask or stream in `request`. The connection updates the sink's `stage` when the
   * frame is sent.
   * @throws {@link ActorError} if the message can't be sent. Nothing is written in that case.
   */
  message(to: To, envelope: Envelope, request: OpenRequest<To> | undefined): void;
  /** Grants the producer of a stream credit for `added` more values. */
  credit(id: number, added: number): void;
  /** Removes a request from the send queue. Returns false if it was already sent. */
  takeBack(request: OpenRequest<To>): boolean;
  /** Cancels a request that was already sent. `reason` is the error that its caller received. */
  cancel(id: number, isExpired: boolean, reason: unknown): void;
}

/**
 * The methods with which the server side of a connection writes frames.
 * @experimental
 */
export interface ServingLine {
  /** The number of bytes in the send queue, or 0 if the connection has no queue. */
  readonly queuedBytes: number;
  /**
   * Returns the part of `queuedBytes` that belongs to replies (`isLast`) or to the values of streams, and of those either
   * to the large ones or to the others, which overtake them.
   * @defaultValue `queuedBytes`
   */
  queuedBytesLike?(isLast: boolean, isLarge: boolean): number;
  /**
   * Writes the reply to an ask (`isLast`) or one value of a stream.
   * @throws {@link ActorError} if the value can't be sent. Nothing is written in that case.
   */
  answer(request: AnsweredRequest, value: unknown, isLast: boolean): void;
  /**
   * Like `answer`, but writes nothing and returns false if `hasRoom` rejects the encoded value.
   * @defaultValue `answer` is called however full the queue is, so it must bound the queue itself
   */
  answerIf?(
    request: AnsweredRequest,
    value: unknown,
    isLast: boolean,
    hasRoom: (bytes: number, isLarge: boolean) => boolean,
  ): boolean;
  /** Writes the normal end of a stream. */
  end(id: number): void;
  /**
   * Writes an error response. If the error is a refusal whose details can't be encoded, another error is
   * written instead and is returned.
   */
  reject(id: number, error: ActorError): ActorError | undefined;
  /**
   * Tells the caller that the handler has started. The frame may be omitted if the request completes before
   * the next flush.
   */
  started(request: AnsweredRequest): void;
}

/**
 * The frames that both sides of a death watch write.
 * @experimental
 */
export interface WatchingLine<To extends Recipient> {
  /** Starts a watch on the peer. Returns false if the address is unreachable. */
  watch(id: number, to: To): boolean;
  unwatch(id: number): void;
  /** Reports the termination of the actor that the peer watches under this id. */
  terminated(id: number): void;
}

/**
 * A connection to a peer, with a method for each kind of frame that can be sent over it.
 * @experimental
 */
export interface Line<To extends Recipient> extends AskingLine<To>, ServingLine, WatchingLine<To> {}
