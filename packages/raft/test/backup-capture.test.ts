// Tests that a capture is consistent across groups even if the leaders ignore its hold, and that the hold lets it finish
// under load. The simulation of a whole cluster almost never reaches the interleaving that this file scripts.
import { pause } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { captureGroups } from '../src/backup/capture.ts';
import type { HostedGroup } from '../src/driver/hosted-group.ts';

const roundTripMs = 10;

/**
 * Captures two groups, and resolves with their indexes and with whether the writes are still held. In each round trip,
 * one write commits in group 1 and causes a write in group 2. The node receives the effect before its cause.
 */
async function captureDuring(writes: number, leaders: 'hold' | 'ignore the hold') {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('a');
  let heldSinceMs: number | undefined;
  const committed = (): number =>
    Math.min(writes, Math.floor((heldSinceMs ?? simulation.nowMs) / roundTripMs));
  const requestHold = (isHeld: boolean): void => {
    heldSinceMs = isHeld && leaders === 'hold' ? simulation.nowMs : undefined;
  };
  const follow = (receivesPromptly: boolean): HostedGroup => {
    const core = { appliedIndex: 0, markAt: (index: number) => ({ index, term: 1 }) };
    const catchUp = async (): Promise<void> => {
      const readIndex = committed();
      await pause(runtime, roundTripMs);
      core.appliedIndex = receivesPromptly ? committed() : readIndex;
    };
    const replica = { groupNames: new Map() };
    return {
      group: { core, replica, isReadable: true, capture: () => {} },
      client: { catchUp, requestHold },
    } as never;
  };
  const groups = new Map([
    [1, follow(false)],
    [2, follow(true)],
  ]);
  const capture = captureGroups({ groups, runtime, holdMs: 100, timeoutMs: 1_000, signal: undefined });
  const indexes = (await simulation.settle(capture)).map(({ index }) => index);
  return { indexes, isHeld: heldSinceMs !== undefined };
}

test('a capture never contains a write without the earlier write in another group that caused it', async () => {
  expect((await captureDuring(20, 'ignore the hold')).indexes).toEqual([20, 20]);
});

test('a capture fails if the writes never pause', async () => {
  await expect(captureDuring(Infinity, 'ignore the hold')).rejects.toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
  });
});

test('a capture holds endless writes back, and then lets them continue', async () => {
  expect(await captureDuring(Infinity, 'hold')).toEqual({ indexes: [1, 1], isHeld: false });
});
