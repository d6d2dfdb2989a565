// Defines interceptors, which wrap every send or handler call for tracing, metrics, authorization or
// multi-tenancy. They are attached when a ref or actor is created, so a system without interceptors pays
// nothing per message.

import type { Envelope, Headers } from './envelope.ts';
import type { SendResult } from './ref.ts';
import type { MessageKind } from './method.ts';
import type { Answer } from './reply.ts';
import { declaredNameOf } from './view-frame.ts';

/** A message as an interceptor sees it. */
export interface Intercepted {
  readonly kind: MessageKind;
  readonly name: string;
  /** The name of the message's protocol, or undefined for an untyped message. */
  readonly protocol?: string | undefined;
  readonly payload: unknown;
  /** The address of the receiving actor. */
  readonly recipient: string;
  /** The address of the sending actor, or undefined if the message didn't come from an actor. */
  readonly sender: string | undefined;
  readonly headers: Headers | undefined;
}

/**
 * Registers a listener that is called once with the reply, the end of the stream or the error. It is called
 * immediately if the result is already known, or if the message is a plain tell. The listener must not send
 * messages, and its errors are logged.
 */
export type WhenAnswered = (listener: (answer: Answer) => void) => void;

/** An attempt of a workflow step, as an interceptor sees it. */
export interface InterceptedStep {
  /** The name of the workflow's protocol. */
  readonly workflow: string;
  readonly runId: string;
  /** The kind of step: `step`, `undo`, or `child` for the start of a child run. */
  readonly kind: string;
  readonly name: string;
  /** The attempt number, starting at 1. */
  readonly attempt: number;
  /** The headers `traceparent` and `tracestate` of the message that started the run, if it had them. */
  readonly headers: Headers | undefined;
}

/**
 * Middleware around sends, handlers and workflow steps. In a list of interceptors, the first is the
 * outermost.
 * @example
 * const tagTenant: Interceptor = { send: (message, next) => next({ ...message.headers, tenant: 'acme' }) };
 * const system = new ActorSystem({ interceptors: [tagTenant] });
 */
export interface Interceptor {
  /**
   * Wraps a send. Call `next` once, synchronously, to send the message. Headers passed to `next` replace
   * those of the message, and the sender gets the result of `next`. The system always passes `whenAnswered`.
   *
   * Throw to reject the message. It then becomes a dead letter: a tell returns `dropped`, and an ask rejects
   * with ACTOR_INTERCEPTED and the error as its cause.
   *
   * For an outbox message, this runs when the handler adds the message, even if the write fails later. `handle` runs
   * on each attempt to deliver it.
   */
  send?(
    message: Intercepted,
    next: (headers?: Headers) => SendResult,
    whenAnswered?: WhenAnswered,
  ): SendResult;
  /**
   * Returns false if `send` would take nothing from the current async context, such as a trace or a tenant. Concurrent
   * calls of a batched workflow's `enqueue` may then share one message. Without this method, `send` sees each call.
   */
  hasContext?(): boolean;
  /**
   * Wraps a handler call. `next` returns the handler's result, which is a promise for an asynchronous handler
   * and an async iterable for a stream. The return value becomes the reply, and an error counts as thrown by
   * the handler. An entity doesn't restart for an error that precedes `next`.
   */
  handle?(message: Intercepted, next: () => unknown): unknown;
  /**
   * Observes an attempt of a workflow step. The hook must call
   * `next` before it returns or awaits anything. `next` starts the attempt in the current async context, and
   * resolves with the attempt's result or error, including a timeout. The hook can't skip or change the
   * attempt, and an error that it throws is logged.
   */
  step?(step: InterceptedStep, next: () => Promise<Answer>): void | Promise<void>;
}

/** Converts an envelope to the view that interceptors receive. */
export function intercepted(envelope: Envelope, recipient: string, protocol?: string): Intercepted {
  const { method, payload, sender, headers } = envelope;
  const { kind, name } = method;
  return {
    kind,
    name: method.view === undefined ? name : declaredNameOf(name),
    payload,
    recipient,
    headers,
    protocol: protocol ?? (method.protocol || undefined),
    sender: sender?.address,
  };
}
