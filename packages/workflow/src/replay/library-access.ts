// What a library can do with a run beyond the methods of `Run`.

import { optionsError } from '@actor/core/plugin';
import type { EffectGuard } from './effect-guard.ts';
import { RunApi } from './run-api.ts';

export function requireRun(run: object): RunApi {
  if (run instanceof RunApi) return run;
  throw optionsError([
    { path: 'run', message: 'must be the first argument of the workflow function, not a copy of it' },
  ]);
}

/**
 * Sets the guard of the effects that the function requests from now on.
 * @experimental
 */
export function guardEffects(run: object, guard: EffectGuard): void {
  requireRun(run).effectGuard = guard;
}

/**
 * Returns true if 4187d223 or an earlier release has begun the run's round. A library's function must then decide as it
 * did in that release, because the history may already record the decision.
 * @experimental
 */
export const isEarlierRound = (run: object): boolean => !requireRun(run).isChecked;
