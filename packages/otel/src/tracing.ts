// The tracing interceptor. It creates a span for each send, which ends with the reply, a span for each
// handler invocation, and a span for each workflow step.

import type { Answer, Intercepted, Interceptor } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import {
  context,
  type Context,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  trace,
  type TracerProvider,
} from '@opentelemetry/api';
import { MessageSpan } from './message-span.ts';
import { traceStep } from './step-span.ts';
import { extractContext, injectContext } from './trace-context.ts';
import { TracedStream } from './traced-stream.ts';

/** The options of {@link tracing}. */
export interface TracingOptions {
  /**
   * The provider that creates the spans.
   * @defaultValue the global provider that the OpenTelemetry SDK registered
   */
  readonly tracerProvider?: TracerProvider | undefined;
}

const tracingOptions: OptionTable<TracingOptions, 'tracerProvider'> = new OptionTable(
  { tracerProvider: { rule: rules.has('getTracer') } },
  { takesNull: true },
);

/**
 * Creates an interceptor that traces all messages and workflow steps of a node. Pass one to every node of the
 * cluster.
 *
 * @example
 * ```ts
 * import { ActorSystem } from '@actor/core';
 * import { tracing } from '@actor/otel';
 *
 * const system = new ActorSystem({ interceptors: [tracing()] });
 * ```
 */
export function tracing(options: TracingOptions = {}): Interceptor {
  const { tracerProvider } = tracingOptions.read(options);
  const tracer = (tracerProvider ?? trace).getTracer('@actor/otel');
  return {
    send(message, next, whenAnswered) {
      const parent = senderContext(message);
      const kind = message.kind === 'tell' ? SpanKind.PRODUCER : SpanKind.CLIENT;
      const span = new MessageSpan(tracer, message, kind, parent);
      try {
        const result = next(injectContext(message.headers, span.context));
        if (message.kind === 'tell' && result !== 'accepted') span.markFailed(result);
        if (whenAnswered === undefined) span.end({ value: undefined });
        else whenAnswered((answer) => span.end(answer));
        return result;
      } catch (error) {
        span.end({ error });
        throw error;
      }
    },

    hasContext: () => context.active() !== ROOT_CONTEXT,

    handle(message, next) {
      const kind = message.kind === 'tell' ? SpanKind.CONSUMER : SpanKind.SERVER;
      const span = new MessageSpan(tracer, message, kind, extractContext(message.headers));
      const end = (answer: Answer): void => span.end(answer);
      const traceStream = (values: unknown): unknown =>
        new TracedStream(values as AsyncIterable<unknown>, span.context, end);
      try {
        const result = context.with(span.context, next);
        if (message.kind === 'stream')
          return isThenable(result) ? result.then(traceStream) : traceStream(result);
        if (!isThenable(result)) end({ value: result });
        else
          result.then(
            (value) => end({ value }),
            (error: unknown) => end({ error }),
          );
        return result;
      } catch (error) {
        end({ error });
        throw error;
      }
    },

    step: (step, next) => traceStep(tracer, step, next),
  };
}

/**
 * Returns the parent context for a send. Code that runs outside any span, such as an actor's timer, falls
 * back to the headers of the message that triggered it.
 */
function senderContext({ headers }: Intercepted): Context {
  const active = context.active();
  if (trace.getSpanContext(active) !== undefined) return active;
  const baggage = propagation.getBaggage(active);
  const headerContext = extractContext(headers);
  return baggage === undefined ? headerContext : propagation.setBaggage(headerContext, baggage);
}

const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
