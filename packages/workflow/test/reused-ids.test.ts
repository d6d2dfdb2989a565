import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

test('find() and count() ignore deleted runs', async () => {
  const world = new World();
  const job = workflow(Job, (run, input) => (input === 'sleeps' ? run.sleep('long', day) : undefined));
  const runs = await world.node('a', job, { keepMs: 1_000 });
  for (const id of ids(5)) await world.settle(runs.get(id).start(['2', '4'].includes(id) ? 'sleeps' : ''));
  await world.settle(runs.get('early').tell.note(''));
  await world.pass(3_000);
  const counts = [{}, { where: { state: 'new' } }] as const;
  expect(await world.settle(Promise.all(counts.map((query) => runs.count(query))))).toEqual([3, 1]);
  const page = await world.settle(runs.find({ limit: 2 }));
  const rest = await world.settle(runs.find({ limit: 2, after: page.next }));
  expect([page, rest].map(({ items }) => items.map(({ id }) => id))).toEqual([['2', '4'], ['early']]);
});

test.each([undefined, 'same'])(
  'a message to an expired run is delivered to the next run with that id (deduplication key: %s)',
  async (key) => {
    const world = new World();
    const job = workflow(Job, async (run) => (await run.until('note')).payload);
    const one = (await world.node('a', job, { keepMs: 1_000 })).get('7');
    for (const note of ['first', 'second']) {
      await world.settle(one.tell.note(note, { key }));
      expect(await world.settle(one.run(''))).toBe(note);
      await world.pass(1_001);
    }
  },
);

test('a message sent to a finished run is rejected with WORKFLOW_ENDED, even if it arrives after the run has expired', async () => {
  const world = new World();
  const job = workflow(Job, () => {});
  const one = (await world.node('a', job, { keepMs: 20_000 })).get('7');
  await world.settle(one.start(''));
  await world.pass(15_000);
  world.isStoreDown = true;
  const sent = one.tell.note('late').catch((error: unknown) => error);
  await world.pass(10_000);
  world.isStoreDown = false;
  expect(await world.settle(sent)).toMatchObject({ code: 'WORKFLOW_ENDED' });
});

test.each([0, 1_000])(
  'the id of an expired run can be reused for a new run through a plain actor ref (keepMs %i)',
  async (keepMs) => {
    const world = new World();
    let count = 0;
    const job = workflow(Job, (run) => run.step('count', () => world.sleep(50).then(() => (count += 1))));
    await world.node('a', job, { keepMs });
    const { ask } = world.cluster('a').entities(Job).get('7');
    for (const [at, pauseMs] of [1_100, 30_000, 0].entries()) {
      expect(await world.settle(Promise.all(ids(3).map(() => ask.run(''))))).toEqual([
        at + 1,
        at + 1,
        at + 1,
      ]);
      await world.pass(pauseMs);
    }
  },
);

test('start() with `replace` starts a new run even if the old run takes over a minute to end', async () => {
  const world = new World();
  let count = 0;
  const job = workflow(Job, (run) => run.step('index', () => world.sleep(70_000).then(() => (count += 1))));
  const one = (await world.node('a', job, { keepMs: 0 })).get('7');
  await world.settle(one.start(''));
  const replaced = await world.settle(one.start('', { replace: true, timeoutMs: 120_000 }));
  expect(replaced).toMatchObject({ started: true, state: 'running' });
  expect(await world.settle(one.result({ timeoutMs: 120_000 }))).toBe(2);
});
