// A limit offers a slot to a queued run. The run accepts once its function has asked for the step again.

import { pause } from '@actor/core/plugin';
import type { Runner } from './runner.ts';

/** A function may await something else before its step, such as an `import()`. The limit itself waits ten seconds for the reply. */
const replayMaxMs = 5_000;

/** Returns the node that takes the slot, or undefined if the run declines it. */
export async function invite(runner: Runner, limit: string, turn: string): Promise<string | undefined> {
  const { places, runtime } = runner.host.site;
  const { history } = runner.journal;
  const isQueued = history.summary.turn === turn;
  runner.invite(turn);
  await runner.kept();
  const isReplaying = (): boolean =>
    runner.status().state === 'running' &&
    runner.status().step === undefined &&
    Object.values(history.waits).some((wait) => wait.turn === turn);
  for (let waitedMs = 0; isQueued && waitedMs < replayMaxMs;) {
    if (places.holder(limit, turn) !== undefined || !isReplaying()) break;
    const pauseMs = Math.min(250, 5 + waitedMs / 2);
    await pause(runtime, pauseMs);
    await runner.kept();
    waitedMs += pauseMs;
  }
  return places.holder(limit, turn);
}
