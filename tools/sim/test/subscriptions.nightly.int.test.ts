// Checks that the expiry model of the simulations demands only what the product promises.
import { replicatedState } from '@actor/cluster';
import { fileStorage, raft } from '@actor/raft';
import { simulate } from '@actor/testkit';
import { expect, test } from 'vitest';
import { hostSubscriptions } from '../src/subscriptions/subscription.ts';

const dayMs = 86_400_000;

test('a renewal that is sent after the deadline counts as late, even if the clock of its node is behind', async () => {
  const store = replicatedState();
  const violations: string[] = [];
  const calls = new Map<string, ReturnType<typeof hostSubscriptions>>();
  // There are enough subscriptions for each node to own some.
  const ids = Array.from({ length: 12 }, (_, index) => `s${index}`);
  let nowMs = (): number => 0;
  let found: unknown[] = [];
  await simulate({
    seed: 1,
    faults: { faults: [] },
    config: { consensus: raft({ storage: fileStorage({ dir: 'data' }) }) },
    outside(simulation) {
      const clock = simulation.runtime('true clock');
      nowMs = () => clock.wallMs();
    },
    workload({ nodeId, cluster, runtime }) {
      const call = hostSubscriptions(cluster, {
        program: 1,
        store,
        runtime,
        nowMs,
        areMovesGraceful: true,
        earlyMaxMs: 5,
        compute: (ms) => runtime.work(ms),
        broken: (why) => void violations.push(why),
      });
      calls.set(nodeId, call);
    },
    async check({ processes }) {
      const [call, runtime] = [calls.get('node-2'), processes.get('node-1')?.runtime];
      if (call === undefined || runtime === undefined) throw new Error('A node is not running.');
      const pause = (ms: number): Promise<void> => new Promise((resolve) => runtime.after(ms, resolve));
      runtime.jump(-dayMs);
      await pause(2_000);
      const deleteAt = Math.floor(nowMs()) + 1_000;
      const opening = { euros: 1, deleteAt, renewUntil: deleteAt + dayMs };
      await Promise.all(ids.map((id) => call({ f: 'open', id, opening })));
      // The second export arrives in time, but starts and sends its renewal only after the deadline.
      await Promise.all(
        ids.flatMap((id) => [
          call({ f: 'export', id, forMs: 1_500, renews: false }),
          call({ f: 'export', id, forMs: 0, renews: true }),
        ]),
      );
      runtime.jump(dayMs);
      await pause(3_000);
      found = await Promise.all(ids.map((id) => call({ f: 'exists', id })));
    },
  });
  expect(found).toEqual(ids.map(() => false));
  expect(violations).toEqual([]);
});
