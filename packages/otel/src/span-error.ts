// Records an error on a span.

import { isActorError } from '@actor/core';
import { errorHead, isError, reduceError, stackOf } from '@actor/core/plugin';
import { type Span, SpanStatusCode } from '@opentelemetry/api';

/** Marks the span as failed, and returns the low-cardinality name of the error. */
export function recordError(span: Span, thrown: unknown): string {
  const error = reduceError(thrown);
  const head = errorHead(error);
  const type = isActorError(error) ? error.code : isError(thrown) ? head.name : '_OTHER';
  span.setAttribute('error.type', type);
  span.setStatus({ code: SpanStatusCode.ERROR, message: head.message });
  if (isError(thrown)) span.recordException({ ...head, stack: stackOf(error) });
  return type;
}
