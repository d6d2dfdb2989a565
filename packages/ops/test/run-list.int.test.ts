import { ask, memoryStateStore, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { countByCause } from '../src/page/run-causes.ts';
import { allStates, type FindRuns, listRuns, type RunFilter } from '../src/page/run-list.ts';
import { startNodeWithStuckRuns } from './many-runs.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

test.each([undefined, () => ({})])(
  "a user's or a label's runs are listed in all states, page by page, with inspect: %s",
  async (inspect) => {
    const { cluster } = await startShopNode({ authenticate });
    const turn = workflow(protocol('turn', { run: ask() }), async () => {});
    const turns = workflows(cluster, turn, { store: memoryStateStore(), stateLoss: 'accepted', inspect });
    await turns.get('first').run(undefined, { subject: 'ada' });
    for (const [at, subject] of ['ada', 'ada', 'bob'].entries())
      await turns.get(`${at}`).start(undefined, { subject, label: 'acme', afterMs: 3_600_000 });
    const find: FindRuns = (question) => cluster.askConsole('find', question);
    const all = { kind: 'turn', state: allStates };
    const list = async (filter: Partial<RunFilter>, after?: string): Promise<readonly string[]> => {
      const { runs, next, why } = await listRuns(find, { ...all, ...filter }, { limit: 1, after });
      if (why !== undefined) throw new Error(why);
      const names = runs.map(({ id, fields }) => `${id} ${String(fields['state'])}`);
      return next === undefined ? names : [...names, ...(await list(filter, next))];
    };
    await expect.poll(() => list({ startedBy: 'ada' })).toEqual(['1 sleeping', '0 sleeping', 'first done']);
    expect(await list({ label: 'acme', sinceMs: 1 })).toEqual(['2 sleeping', '1 sleeping', '0 sleeping']);
    expect(await list({ label: 'acme', beforeMs: 1 })).toEqual([]);
    await expect(list({}, 'other')).rejects.toThrow('This cursor does not belong');
  },
);

test('the filter of a cause selects the runs that were counted for it', async () => {
  const { cluster } = await startNodeWithStuckRuns(9);
  const find: FindRuns = (question) => cluster.askConsole('find', question);
  const stuck = { kind: 'invoice', state: 'stuck' };
  const causes = countByCause((await listRuns(find, stuck)).runs);
  expect(causes.map(({ count }) => count)).toEqual([3, 3, 2, 1]);
  const { runs } = await listRuns(find, { ...stuck, cause: causes[2]?.cause });
  expect(runs.map(({ id }) => id)).toEqual(['6', '0']);
});
