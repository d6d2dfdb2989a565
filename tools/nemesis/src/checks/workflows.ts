// Checks the results of workflow runs against the executions of their steps.
import { type Effect, stepCount } from '../messages.ts';
import type { Violation } from './violation.ts';

/** A run whose start was acknowledged. */
export interface WorkflowHistory {
  readonly key: string;
  readonly effects: readonly Effect[];
  /** Undefined if the run didn't finish. */
  readonly result: readonly string[] | undefined;
}

export function checkWorkflows(runs: readonly WorkflowHistory[]): Violation[] {
  return [...runs.flatMap(checkResult), ...runs.flatMap(checkRepeats), ...checkKeys(runs)];
}

function checkResult({ key, effects, result }: WorkflowHistory): Violation[] {
  if (result === undefined) return [{ rule: 'unfinished', details: `${key} was started, but has no result` }];
  const isFromItsStep = (receipt: string, step: number): boolean =>
    effects.some((effect) => effect.step === step && effect.receipt === receipt);
  const isOnSamePath = ({ earlierReceipts }: Effect): boolean =>
    earlierReceipts.every((receipt, step) => receipt === result[step]);
  if (result.length === stepCount && result.every(isFromItsStep) && effects.every(isOnSamePath)) return [];
  return [
    { rule: 'wrong-result', details: `the result of ${key} differs from what its steps returned or saw` },
  ];
}

/** A step starts only after the result of the previous one is stored, so it proves that the previous one is done. */
function checkRepeats({ key, effects }: WorkflowHistory): Violation[] {
  return effects
    .filter(({ step, requestedMs }) =>
      effects.some((later) => later.step > step && later.startedMs < requestedMs),
    )
    .map(({ step }) => ({
      rule: 'step-repeated',
      details: `step ${step} of ${key} ran again after its result was stored`,
    }));
}

/** A service that deduplicates by key applies each step exactly once if steps and keys correspond one to one. */
function checkKeys(runs: readonly WorkflowHistory[]): Violation[] {
  const violations: Violation[] = [];
  const [keyByStep, stepByKey] = [new Map<string, string>(), new Map<string, string>()];
  for (const { run, step, idempotencyKey } of runs.flatMap(({ effects }) => effects)) {
    const name = `step ${step} of ${run}`;
    if ((keyByStep.get(name) ?? idempotencyKey) !== idempotencyKey)
      violations.push({ rule: 'step-key', details: `${name} has two keys` });
    if ((stepByKey.get(idempotencyKey) ?? name) !== name)
      violations.push({
        rule: 'step-key',
        details: `${name} has the key of ${stepByKey.get(idempotencyKey)}`,
      });
    keyByStep.set(name, idempotencyKey);
    stepByKey.set(idempotencyKey, name);
  }
  return violations;
}
