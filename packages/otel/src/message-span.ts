// The span of one message, on the sending or the receiving side. Names and attributes follow OpenTelemetry's
// RPC conventions: https://opentelemetry.io/docs/specs/semconv/rpc/rpc-spans/

import { type Answer, type Intercepted, isActorError } from '@actor/core';
import {
  type Context,
  type Span,
  type SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api';
import { recordError } from './span-error.ts';

export class MessageSpan {
  /** The context in which this span is active, for creating child spans. */
  readonly context: Context;
  readonly #span: Span;
  #isEnded = false;

  constructor(tracer: Tracer, message: Intercepted, kind: SpanKind, parent: Context) {
    const { protocol, name, recipient, sender } = message;
    const method = protocol === undefined ? name : `${protocol}/${name}`;
    const attributes = {
      'rpc.system.name': 'actor',
      'rpc.method': method,
      'actor.recipient': recipient,
      ...(sender !== undefined && { 'actor.sender': sender }),
    };
    this.#span = tracer.startSpan(method, { kind, attributes }, parent);
    this.context = trace.setSpan(parent, this.#span);
  }

  /**
   * Ends the span. Later calls are ignored, because a stream may still produce a value after its consumer has
   * stopped.
   */
  end(answer: Answer): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if ('error' in answer) this.#recordError(answer.error);
    this.#span.end();
  }

  /**
   * Marks the span as failed.
   * @param type - A low-cardinality name for the error, such as an error code.
   */
  markFailed(type: string, message: string = type): void {
    this.#span.setAttributes({ 'error.type': type, 'rpc.response.status_code': type });
    this.#span.setStatus({ code: SpanStatusCode.ERROR, message });
  }

  #recordError(error: unknown): void {
    // A refusal is an expected error that the actor's protocol declares, so the span is not marked as failed.
    const type = isActorError(error, 'ACTOR_REFUSED') ? error.code : recordError(this.#span, error);
    this.#span.setAttribute('rpc.response.status_code', type);
  }
}
