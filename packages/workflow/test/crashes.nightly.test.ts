import { replicatedState } from '@actor/cluster';
import { fileStorage, raft } from '@actor/raft';
import { simulate } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { ids, Job } from './world.ts';

test('with Raft, runs return correct results despite crashes, and each step has only one key', async () => {
  const keys = new Map<string, Set<string>>();
  const code = workflow(Job, async (run, id) => {
    let text = '';
    for (const name of ids(4)) {
      const body = ({ key }: { key: string }) => (
        keys.set(id + name, (keys.get(id + name) ?? new Set<string>()).add(key)),
        name
      );
      text += await run.step(name, body, { limit: { name: 'few', atOnce: 2 } });
      await run.sleep('between', 2_000);
    }
    return text;
  });
  await simulate({
    seed: 3,
    faults: ['crash'],
    config: { consensus: raft({ storage: fileStorage({ dir: 'data' }) }) },
    workload({ cluster, started }) {
      const runs = workflows(cluster, code, { store: replicatedState(), shards: 6 });
      for (const id of ids(10)) started.then(() => runs.get(id).start(id)).catch(() => {});
    },
    async check({ cluster }) {
      const results = await Promise.all(ids(10).map((id) => workflows(cluster, Job).get(id).result()));
      expect(results).toEqual(Array(10).fill('0123'));
    },
  });
  expect([...keys.values()].map(({ size }) => size)).toEqual(Array(40).fill(1));
});
