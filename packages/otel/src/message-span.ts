// The span of one message at its sender or its receiver. Names and attributes follow OpenTelemetry's conventions for remote procedure calls:
// https://opentelemetry.io/docs/specs/semconv/rpc/rpc-spans/

import { type Answer, type Intercepted, type InterceptedStep, isActorError } from '@actor/core';
import { errorHead, isError, stackOf } from '@actor/core/plugin';
import {
  type Context,
  type Span,
  type SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api';

export class MessageSpan {
  /** That of whatever belongs to the span. */
  readonly context: Context;
  readonly #span: Span;
  #isOver = false;

  private constructor(span: Span, parent: Context) {
    this.#span = span;
    this.context = trace.setSpan(parent, span);
  }

  /** The name of a step may contain ids, so it is an attribute and not the name of the span. */
  static ofStep(tracer: Tracer, step: InterceptedStep, parent: Context): MessageSpan {
    const { workflow, id, kind, name, attempt } = step;
    const attributes = {
      'workflow.name': workflow,
      'workflow.run.id': id,
      'workflow.step.name': name,
      'workflow.step.attempt': attempt,
    };
    return new MessageSpan(tracer.startSpan(`${workflow} ${kind}`, { attributes }, parent), parent);
  }

  static of(tracer: Tracer, message: Intercepted, kind: SpanKind, parent: Context): MessageSpan {
    const { protocol, name, recipient, sender } = message;
    const method = protocol === undefined ? name : `${protocol}/${name}`;
    const attributes = {
      'rpc.system.name': 'actor',
      'rpc.method': method,
      'actor.recipient': recipient,
      ...(sender !== undefined && { 'actor.sender': sender }),
    };
    return new MessageSpan(tracer.startSpan(method, { kind, attributes }, parent), parent);
  }

  /** The first end counts: a stream that its reader has left may still give its last value. */
  end(answer: Answer): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if ('error' in answer) this.#fail(answer.error);
    this.#span.end();
  }

  /** @param type - a word of a small set */
  failAs(type: string, message: string = type): void {
    this.#span.setAttributes({ 'error.type': type, 'rpc.response.status_code': type });
    this.#span.setStatus({ code: SpanStatusCode.ERROR, message });
  }

  #fail(error: unknown): void {
    const head = errorHead(error);
    const type = isActorError(error) ? error.code : isError(error) ? head.name : '_OTHER';
    // To refuse is an answer that the contract knows.
    if (type === 'ACTOR_REFUSED') {
      this.#span.setAttribute('rpc.response.status_code', type);
      return;
    }
    this.failAs(type, head.message);
    if (isError(error)) this.#span.recordException({ ...head, stack: stackOf(error) });
  }
}
