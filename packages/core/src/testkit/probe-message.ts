// The objects that a probe returns for received messages. They expose the payload and let the test send the
// reply.

import type { Envelope } from '../contract/envelope.ts';
import { ActorError } from '../errors.ts';
import type { AskSpec, Messages, StreamSpec, TellSpec } from '../contract/protocol.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';

interface ReceivedMessage<K, P> {
  readonly name: K;
  readonly payload: P;
  readonly sender: ActorRef | undefined;
}

/** A tell that the probe received. */
export interface ProbeTell<K, P> extends ReceivedMessage<K, P> {
  readonly kind: 'tell';
}

/** An ask that the probe received, to which the test can reply. */
export interface ProbeAsk<K, P, R> extends ReceivedMessage<K, P> {
  readonly kind: 'ask';
  /**
   * Whether the caller is still waiting. It is false after a reply, or after the caller cancelled or timed
   * out.
   */
  readonly isWaiting: boolean;
  reply(value: R): void;
  fail(error: ActorError): void;
}

/** A stream request that the probe received, to which the test can send values. */
export interface ProbeStream<K, P, T> extends ReceivedMessage<K, P> {
  readonly kind: 'stream';
  readonly isWaiting: boolean;
  /** The number of values that the consumer is ready to receive. */
  readonly credit: number;
  /**
   * Sends a value to the consumer.
   * @throws {@link ActorError} ACTOR_ASSERTION if there is no credit.
   */
  next(value: T): void;
  end(): void;
  fail(error: ActorError): void;
}

/** The object that a probe returns for one message of its protocol. */
export type ProbeMessage<M extends Messages, K extends keyof M> =
  M[K] extends TellSpec<infer P, unknown, unknown>
    ? ProbeTell<K, P>
    : M[K] extends AskSpec<infer P, unknown, unknown, unknown, infer R>
      ? ProbeAsk<K, P, R>
      : M[K] extends StreamSpec<infer P, unknown, unknown, unknown, infer T>
        ? ProbeStream<K, P, T>
        : never;

/** A received message of any protocol. */
export type AnyMessage =
  | ProbeTell<string, unknown>
  | ProbeAsk<string, unknown, unknown>
  | ProbeStream<string, unknown, unknown>;

/** @internal Converts an envelope to the object that the test receives. */
export function toProbeMessage({ method, payload, sender, reply }: Envelope): AnyMessage {
  const common = { name: method.name, payload, sender };
  if (reply === undefined || method.kind === 'tell') return { kind: 'tell', ...common };
  return reply.kind === 'ask' ? new PendingAsk(common, reply) : new PendingStream(common, reply);
}

class PendingRequest<S extends ReplySink | StreamSink> implements ReceivedMessage<string, unknown> {
  readonly name: string;
  readonly payload: unknown;
  readonly sender: ActorRef | undefined;
  protected readonly sink: S;

  constructor(common: ReceivedMessage<string, unknown>, sink: S) {
    this.name = common.name;
    this.payload = common.payload;
    this.sender = common.sender;
    this.sink = sink;
  }

  get isWaiting(): boolean {
    return !this.sink.closed;
  }

  fail(error: ActorError): void {
    this.sink.reject(error);
  }
}

class PendingAsk extends PendingRequest<ReplySink> implements ProbeAsk<string, unknown, unknown> {
  readonly kind = 'ask';

  reply(value: unknown): void {
    this.sink.resolve(value);
  }
}

class PendingStream extends PendingRequest<StreamSink> implements ProbeStream<string, unknown, unknown> {
  readonly kind = 'stream';

  get credit(): number {
    return this.sink.credit;
  }

  next(value: unknown): void {
    if (this.sink.credit === 0) {
      throw new ActorError(
        'ACTOR_ASSERTION',
        `The consumer of "${this.name}" has not requested another value. Check credit before calling next().`,
      );
    }
    this.sink.next(value);
  }

  end(): void {
    this.sink.end();
  }
}
