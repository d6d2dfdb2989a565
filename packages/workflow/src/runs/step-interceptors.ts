// Runs the body of a step inside the node's interceptors, such as that for tracing.

import type { Headers, InterceptedStep } from '@actor/core';
import type { Host } from './site.ts';

/** Returns the headers to store with a run. Others than those of the trace may be secret, and are never stored. */
export function traceHeaders({ stepInterceptors }: Host, headers: Headers | undefined): Headers | undefined {
  const { traceparent, tracestate } = (stepInterceptors.length > 0 ? headers : undefined) ?? {};
  return traceparent === undefined
    ? undefined
    : { traceparent, ...(tracestate !== undefined && { tracestate }) };
}

export function intercept(
  { stepInterceptors }: Host,
  step: () => InterceptedStep,
  body: () => unknown,
): unknown {
  if (stepInterceptors.length === 0) return body();
  const intercepted = step();
  return stepInterceptors.reduceRight((next, one) => () => one.step?.(intercepted, next), body)();
}
