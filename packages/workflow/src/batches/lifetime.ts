// Ties the lifetime of a batch to that of its runs. The batch is the only record that its key was used, so it outlives the runs that have
// left it. In turn, a run's tombstone stays until the batch has stored that the run has left.

import { hasEnded, type History } from '../history/history.ts';
import { fromAnswer } from '../messages.ts';
import { untilUpgraded } from '../repeat.ts';
import type { Runner } from '../runs/runner.ts';
import { neededMs } from '../runs/tombstones.ts';
import { idAt, seatOf } from './ids.ts';

/** Whether the batch would hand over the run with this id again. */
export function mayHandOver({ seats }: History, id: string): boolean {
  const seated = seats?.[seatOf(id)?.at ?? -1];
  return seated !== undefined && seated !== 'left';
}

/** Lets the store delete an ended batch, if none of the runs that left it exists any more. */
export async function checkDrained(runner: Runner, signal: AbortSignal): Promise<void> {
  const { host, journal, id: batch } = runner;
  const { seats = [], summary, sinceMs } = journal.history;
  if (!hasEnded(summary) || sinceMs + host.keepMs > runner.nowMs) return;
  for (const [at, seated] of seats.entries()) {
    if (seated !== 'left') continue;
    const { ask } = host.site.ref(host.workflow.protocol.name, idAt({ batch, at }));
    if (await ask['workflow-needs']({ id: batch }, { timeoutMs: neededMs, signal }).catch(() => true)) return;
  }
  runner.take({ is: 'starts', starts: { ...journal.history.starts, isDrained: true } });
}

/** Removes the input of a run from the batch that it has left. Does nothing for any other run. */
export async function eraseFromBatch({ host, id }: Runner): Promise<void> {
  const seat = seatOf(id);
  if (seat === undefined) return;
  const { ask } = host.site.ref(host.workflow.protocol.name, seat.batch);
  await untilUpgraded(ask['workflow-erase']({ at: seat.at }, { timeoutMs: neededMs })).catch(
    (error: unknown) => {
      throw fromAnswer(error);
    },
  );
}
