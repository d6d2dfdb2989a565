// Creates the span for one attempt of a workflow step. The span's parent is the call that started the
// workflow run.

import type { Answer, InterceptedStep } from '@actor/core';
import { context, trace, type Tracer } from '@opentelemetry/api';
import { recordError } from './span-error.ts';
import { extractContext } from './trace-context.ts';

export async function traceStep(
  tracer: Tracer,
  step: InterceptedStep,
  next: () => Promise<Answer>,
): Promise<void> {
  const { workflow, runId, kind, name, attempt, headers } = step;
  const attributes = {
    'actor.workflow.name': workflow,
    'actor.workflow.run.id': runId,
    'actor.workflow.step.kind': kind,
    'actor.workflow.step.name': name,
    'actor.workflow.step.attempt': attempt,
  };
  const parent = extractContext(headers);
  const span = tracer.startSpan(`${workflow}/${kind} ${name}`, { attributes }, parent);
  const outcome = await context.with(trace.setSpan(parent, span), next);
  if ('error' in outcome) recordError(span, outcome.error);
  span.end();
}
