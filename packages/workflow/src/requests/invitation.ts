// Handles a limit's offer of a slot to a queued run. The run accepts once its workflow function has requested
// the step again.

import { ActorError } from '@actor/core';
import { pause, backoffMs } from '@actor/core/plugin';
import type { Runner } from '../runs/runner.ts';

/**
 * How long to wait for the replayed workflow function to request the queued step. The function may first
 * await an ordinary promise, such as an `import()`. This must be less than the ten seconds for which the
 * limit waits for the reply.
 */
const replayMaxMs = 5_000;
const pollBackoff = { minMs: 5, maxMs: 250 };

/**
 * Offers a slot to the run. Returns the id of this node if the run accepts, or undefined if it has left the queue.
 * @throws a refusal that the limit retries, if the run is still queued but can't accept now, such as during a move.
 */
export async function offerSlotToRun(
  runner: Runner,
  limit: string,
  turn: string,
): Promise<string | undefined> {
  const { slots, runtime } = runner.host.node;
  const { history } = runner.journal;
  const isQueued = ({ summary } = runner.journal.history): boolean =>
    summary.turn === turn && summary.limit === limit;
  const wasQueued = isQueued();
  if (wasQueued) runner.recordSlotOffer(turn);
  await runner.flush();
  const isReplaying = (): boolean =>
    runner.status().state === 'running' &&
    runner.status().step === undefined &&
    Object.values(history.waits).some((wait) => wait.turn === turn);
  for (let polls = 1, waitedMs = 0; wasQueued && waitedMs < replayMaxMs; polls += 1) {
    if (slots.findSlotHolderNodeId(limit, turn) !== undefined || !isReplaying()) break;
    const pauseMs = backoffMs(pollBackoff, polls);
    await pause(runtime, pauseMs);
    await runner.flush();
    waitedMs += pauseMs;
  }
  const node = slots.findSlotHolderNodeId(limit, turn);
  if (node !== undefined || !isQueued()) return node;
  const message =
    "The run is queued for a concurrency or rate limit, but can't start its step yet. Retry later.";
  const refusal = { protocol: runner.host.workflow.protocol.name, name: 'ACTOR_SHARD_MOVING' };
  throw new ActorError('ACTOR_REFUSED', message, { details: { message }, refusal });
}
