// Makes the effects of an answer's run wait until the chunks before them are written.

import { FinalError, guardEffects, type Run, type RunStepContext } from '@actor/workflow';
import { answerMaxBytes, type AnswerWriter, sizeOf } from './answer-writer.ts';

/** Guards the application's own effects, and returns the functions that request the steps of this package. */
export function guardSteps(
  run: Pick<Run, 'step'>,
  writer: AnswerWriter,
): Record<'step' | 'toolStep', Run['step']> {
  // A tool that hasn't passed through `turn.tools`, such as a sub-agent, has its effects through `turn.run`, and a stopped
  // answer must not lack its call.
  const ownBodies = new WeakSet<object>();
  guardEffects(run, {
    isNeeded: () => writer.hasUnwrittenCall,
    wrap(body) {
      const confirmStored = writer.mark();
      return async (context) => {
        confirmStored();
        if (ownBodies.has(body)) return body(context);
        await writer.flushCalls(context);
        return writer.asAttempt(context, () => body(context));
      };
    },
  });
  // A user is waiting, so a step fails in the cases that would make another run stuck.
  const ownStep: Run['step'] = (name, work, options) => {
    async function attempt(context: RunStepContext) {
      const result = await work(context);
      const bytes = sizeOf(result);
      if (bytes <= answerMaxBytes) return result;
      throw new FinalError(
        `"${name}" has run, but its result is larger than ${answerMaxBytes} bytes: it has ${bytes}.`,
      );
    }
    ownBodies.add(attempt);
    const confirmStored = writer.mark();
    return run
      .step(name, attempt as typeof work, { ...options, retry: { exhausted: 'throw', ...options?.retry } })
      .finally(confirmStored);
  };
  const step: Run['step'] = (name, work, options) =>
    ownStep(name, ((context) => writer.flush(context).then(() => work(context))) as typeof work, options);
  const toolStep: Run['step'] = (name, work, options) =>
    ownStep(name, ((context) => writer.runTool(context, () => work(context))) as typeof work, options);
  return { step, toolStep };
}
