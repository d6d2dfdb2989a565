// With a `keepMs` of 0, the write that ends a run stores its tombstone.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test('the end of a run and its tombstone are one write', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('only', () => 'done'));
  const runs = await world.node('a', job, { keepMs: 0 });
  expect(await world.settle(runs.get('7').run('secret'))).toBe('done');
  expect(await world.stored('7')).not.toContain('secret');
  expect(await world.settle(runs.get('7').status())).toMatchObject({ state: 'new' });
  await world.pass(30_000);
  expect(world.writes).toEqual(['job/7', 'job/7']);
  expect(await world.settle((await world.deploy(job, { keepMs: 0 })).get('7').result())).toBe('done');
  await world.jump(180_000);
  expect(await world.stored('7')).toBe('');
});

test('a call that ends a run replies with that end, although only the tombstone is stored', async () => {
  const world = new World();
  const job = workflow(Job, async (run, input) => (input === 'wait' ? run.until('note') : input));
  const runs = await world.node('a', job, { keepMs: 0 });
  expect(await world.settle(runs.get('1').start('now'))).toMatchObject({ state: 'done', result: 'now' });
  expect(world.writes).toEqual(['job/1']);
  await world.settle(runs.get('2').start('wait'));
  expect(await world.settle(runs.get('2').cancel('no', { undo: false }))).toMatchObject({
    state: 'cancelled',
  });
});

test('no caller learns of an end that a crash undoes', async () => {
  const world = new World();
  let attempts = 0;
  const job = workflow(Job, (run) =>
    run.step('only', () => {
      world.isStoreDown = (attempts += 1) === 1;
      return `attempt ${attempts}`;
    }),
  );
  const run = (await world.node('a', job, { keepMs: 0 })).get('7');
  const seen: unknown[] = [];
  const see = (call: Promise<unknown>): void => void call.then(seen.push.bind(seen), seen.push.bind(seen));
  see(run.run('go'));
  await world.until(() => attempts === 1);
  await world.pass(0.5);
  for (const call of [run.result(), run.run('go'), run.tell.note('late'), run.status()]) see(call);
  await world.pass(3_000);
  expect(seen).toEqual([]);

  world.kill('a');
  world.isStoreDown = false;
  const again = (await world.node('a', job, { keepMs: 0 })).get('7');
  expect(await world.settle(again.result())).toBe('attempt 2');
});

test('a caller gets the result if the last write takes longer than a tombstone lasts', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('only', () => (world.isStoreFull = true)));
  const run = (await world.node('a', job, { keepMs: 0 })).get('7');
  await world.settle(run.start('go'));
  const result = run.result({ timeoutMs: Infinity });
  await world.pass(200_000);
  world.isStoreFull = false;
  expect(await world.settle(result)).toBe(true);
});

test('a request that changes the id during the last write is stored too', async () => {
  const world = new World();
  const job = workflow(Job, (run, input) => run.step('only', () => input));
  const run = (await world.node('a', job, { keepMs: 0 })).get('7');
  let replaced: Promise<unknown> | undefined;
  world.onChange = () => {
    if (world.writes.length === 2) replaced ??= run.run('second', { replace: true });
  };
  expect(await world.settle(run.run('first'))).toBe('first');
  expect(await world.settle(replaced!)).toBe('second');
  expect(await world.settle((await world.deploy(job, { keepMs: 0 })).get('7').result())).toBe('second');
});
