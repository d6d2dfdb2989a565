// What a library can do with a run beyond the methods of `Run`.

import { optionsError } from '@actor/core/plugin';
import { type DurableContext, type Messages, protocol, tell } from '@actor/core';
import type { Run } from '../contract/run.ts';
import { childOutcomeMessageName } from '../history/history.ts';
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
 * Returns true if the run's round is stored without the mark `isChecked`. A library's function must then decide as it
 * did when that round began, because the history may already record the decision.
 * @experimental
 */
export const isEarlierRound = (run: object): boolean => !requireRun(run).isChecked;

// A signal lets a library's entity wake a run whose protocol has no message for that. It takes the path of a child's
// outcome: it is stored if it arrives before the wait, and dropped if the run has ended or started over.
//
// A run of the previous release can't replay such a wait, so a library uses it only if `cluster.hasVersion(9)`.

/**
 * Waits for a signal without a write, and resolves with false if none has arrived within `timeoutMs`.
 * @param key - The idempotency key of an earlier step of this round, other than that of a child.
 * @experimental
 */
export const untilSignal = (
  run: Pick<Run, 'child'>,
  name: string,
  key: string,
  timeoutMs: number,
): Promise<boolean> => requireRun(run).untilSignal(name, key, timeoutMs);

/**
 * Sends the signal with this key to a run, as part of a handler's transaction.
 * @experimental
 */
export function sendSignal(
  ctx: Pick<DurableContext<Messages, unknown, unknown>, 'outbox'>,
  to: { readonly workflow: string; readonly runId: string },
  key: string,
): void {
  const { tell: send } = ctx.outbox(
    protocol(to.workflow, { 'workflow-send': tell<{ name: string; key: string }>() }),
    to.runId,
  );
  send['workflow-send']({ name: childOutcomeMessageName, key }, { ignoreBacklog: true });
}
