// Lets a library's entity wake a run whose protocol has no message for that. A signal takes the path of a child's outcome:
// it is stored if it arrives before the wait, and dropped if the run has ended or started over.
//
// A run of the previous release can't replay such a wait, so a library uses it only if `cluster.hasVersion(9)`.

import { type DurableContext, type Messages, protocol, tell } from '@actor/core';
import type { Run } from '../contract/run.ts';
import { childOutcomeMessageName } from '../history/history.ts';
import { requireRun } from './library-access.ts';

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
