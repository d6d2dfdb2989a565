// Lets a library store something of its own before each effect of a run. The guard adds nothing to the history, so a run
// can be replayed with or without it.

import type { RunStepContext } from '../contract/run.ts';
import type { StepRequest, StepWork } from './replay.ts';

/**
 * Runs before the body of each step, the start of each child and the sending of each call.
 * @experimental
 */
export interface EffectGuard {
  /**
   * Is called when the function requests an effect, and returns what runs instead of its body, once the history up to that
   * request is stored. The body of a call is empty, and the call is sent afterwards. An error fails the attempt.
   */
  wrap(body: (context: RunStepContext) => unknown): (context: RunStepContext) => unknown;
  /** Returns false if a call can be sent without the guard, which saves a write. */
  isNeeded(): boolean;
}

export function guardCall(
  guard: EffectGuard,
  settings: Omit<StepWork, 'key' | 'body'>,
): StepRequest['guard'] {
  const guarded = guard.wrap(() => {});
  let hasRun = false;
  const body = async (context: RunStepContext): Promise<void> => {
    await guarded(context);
    hasRun = true;
  };
  const work = { ...settings, key: '', body, isInternal: true, isGuard: true };
  return () => (hasRun || !guard.isNeeded() ? undefined : work);
}
