// The record of which step each run of a batch is about to start.
//
// A run with its own entity stores the start of each step. A batch can't afford one write per run, so it
// stores the step ids of a whole group of runs before it starts any of them. After a crash, each recorded run
// may have started its step: the step must keep its name, and a cancellation undoes it. A run without a
// record has certainly not started a step.

import type { Change, FirstStep, History, HistoryEvent } from '../history/history.ts';
import { precedesStep } from './first-attempt.ts';

/** Builds the change that records these steps, given by run index. Runs with the same id share an item. */
export function buildFirstStepsChange(stepsByRun: ReadonlyMap<number, Omit<FirstStep, 'seats'>>): Change {
  const steps = new Map<string, { id: string; seats: number[]; hasNoUndo?: boolean | undefined }>();
  for (const [at, { id, hasNoUndo }] of stepsByRun) {
    const step = steps.get(id) ?? { id, seats: [], hasNoUndo };
    steps.set(id, step);
    step.seats.push(at);
    step.hasNoUndo &&= hasNoUndo;
  }
  return { is: 'first-steps', steps: [...steps.values()] };
}

/** Removes a run from the record. Its step's name may contain data from its input. */
export const withoutRun = (steps: readonly FirstStep[], at: number): readonly FirstStep[] =>
  steps
    .map((step) => ({ ...step, seats: step.seats.filter((seat) => seat !== at) }))
    .filter(({ seats }) => seats.length > 0);

/** Returns the stored changes of a run of a reloaded batch, with a change that says if its step may have started. */
export function withInterruptedStep(
  { batch, firstSteps, untried, untracked }: History,
  at: number,
  stored: readonly HistoryEvent[],
): readonly HistoryEvent[] {
  if (untracked !== undefined) return [...stored, { is: 'track' }];
  if (untried?.includes(at) === true || !stored.every(precedesStep)) return stored;
  const step = firstSteps?.find(({ seats }) => seats.includes(at));
  if (step === undefined || batch?.version === undefined) return stored;
  const start = { version: batch.version, askedAt: 0, crashes: 1, hasNoUndo: step.hasNoUndo };
  return [{ is: 'wait', step: step.id, wait: { tries: 0, start } }, ...stored];
}
