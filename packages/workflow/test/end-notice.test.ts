// Tests how an entity cancels a run and hears of its end through the outbox.

import { silentLogger } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { batchPositionOf } from '../src/handle/batch-ids.ts';
import { FinalError } from '../src/index.ts';
import { OwnerWorld } from './owner-world.ts';
import { jobOf } from './wallet-world.ts';
import { Job } from './world.ts';

const job = jobOf(async (run, input) => {
  if (input === 'again') return run.again('ink');
  if (input === 'final') throw new FinalError('no ink');
  if (input === 'stuck') throw new Error('broken');
  if (input === 'parent') await run.child('child', Job, 'wait', { id: 'child' });
  if (input === 'wait') await run.until('note');
  return run.step('work', () => input);
});
const done = { id: '1', state: 'done', result: 'ink' };
const stopped = { id: '1', state: 'cancelled', cancelled: 'stopped' };

/** Returns the list to which the nodes add the error of each warning. */
function recordWarnings(world: OwnerWorld): readonly string[] {
  const errors: string[] = [];
  const warn = (fields: object | string): void => {
    if (typeof fields === 'object' && 'err' in fields) errors.push(String(fields.err));
  };
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  return errors;
}

test.each([
  ['ink', done],
  ['again', done],
  ['final', { state: 'cancelled', cancelled: 'no ink', error: { message: 'no ink' } }],
])('the entity hears once how the run "%s" has ended, even if it is deleted at once', async (input, end) => {
  const world = new OwnerWorld();
  const runs = await world.boot(job, { keepMs: 0 });
  await world.send(['start', '1', input]);
  expect(await world.heard()).toMatchObject([end]);
  expect(await world.settle(runs.get('1').status())).toMatchObject({ state: 'new' });
});

test('onEnd costs the run no extra write', async () => {
  const world = new OwnerWorld();
  await world.boot(job);
  await world.send(['start', '1', 'ink']);
  await world.pass(20_000);
  expect(world.writes).toHaveLength(2);
});

test('a stuck run has not ended until the entity cancels it', async () => {
  const world = new OwnerWorld();
  await world.boot(job, { onStuck: () => {} });
  await world.send(['start', '1', 'stuck']);
  expect(await world.heard()).toEqual([]);
  await world.send(['cancel', '1', 'stopped'], ['cancel', '1', 'twice']);
  expect(await world.heard()).toEqual([stopped]);
  expect(await world.queued('job/1')).toBe(0);
});

test('the entity hears of a cancellation only after the undo', async () => {
  const world = new OwnerWorld();
  await world.boot(
    jobOf(async (run) => {
      await run.step('pay', () => 1, { undo: () => world.sleep(5_000) });
      await run.until('note');
    }),
  );
  await world.send(['start', '1', 'ink']);
  await world.send(['cancel', '1', 'stopped']);
  expect(await world.heard()).toEqual([]);
  await world.pass(5_000);
  expect(await world.heard()).toEqual([stopped]);
});

test('a cancellation without undo reaches both the entity and the children', async () => {
  const world = new OwnerWorld();
  const runs = await world.boot(job);
  await world.send(['start', '1', 'parent']);
  await world.settle(runs.get('1').cancel('stopped', { undo: false }));
  await world.settle(runs.get('1').delete());
  expect(await world.heard()).toEqual([stopped]);
  expect(await world.settle(runs.get('child').status())).toMatchObject({ state: 'cancelled' });
});

test('a start with onEnd fails if the id has a run, even with the same input', async () => {
  const world = new OwnerWorld();
  const runs = await world.boot(job);
  await world.settle(runs.get('1').start('wait'));
  await world.send(['start', '1', 'wait']);
  expect(await world.heard()).toMatchObject([
    { to: '1', payload: 'wait', failure: { code: 'WORKFLOW_ID_TAKEN' } },
  ]);
});

test('a cancellation affects neither a later start nor an ended run', async () => {
  const world = new OwnerWorld();
  await world.boot(job);
  await world.send(['cancel', '1', 'early'], ['start', '1', 'ink']);
  await world.send(['cancel', '1', 'late']);
  expect(await world.heard()).toEqual([done]);
  expect([await world.queued('job/1'), await world.queued('$dead')]).toEqual([0, 0]);
});

test.each(['run', 'batch'])('an entity cancels a %s of startAll', async (target) => {
  const world = new OwnerWorld();
  const runs = await world.boot(jobOf((run) => run.step('work', () => world.sleep(3_000))));
  const [id = ''] = await world.settle(runs.startAll(['ink']));
  const to = target === 'run' ? id : batchPositionOf(id)!.batch;
  await world.send(['cancel', to, 'stopped']);
  await world.pass(10_000);
  expect(await world.settle(runs.get(id).status())).toMatchObject({
    state: 'cancelled',
    cancelled: 'stopped',
  });
  expect([await world.queued(`job/${to}`), await world.queued('$dead')]).toEqual([0, 0]);
});

test('a store outage at the end of the run neither loses nor repeats the message', async () => {
  const world = new OwnerWorld();
  await world.boot(jobOf((run) => run.step('work', () => world.sleep(2_000).then(() => 'ink'))));
  await world.send(['start', '1', 'ink']);
  world.isStoreDown = true;
  await world.pass(3_000);
  world.isStoreDown = false;
  await world.pass(40_000);
  expect(await world.heard()).toEqual([done]);
});

test("a run whose message can't be queued is retained, and keeps trying", async () => {
  const world = new OwnerWorld();
  const warnings = recordWarnings(world);
  const tooDeep: unknown = JSON.parse('['.repeat(61) + ']'.repeat(61));
  const runs = await world.boot(
    jobOf(() => tooDeep),
    { keepMs: 0 },
  );
  await world.send(['start', '1', 'ink']);
  await world.pass(20_000);
  expect(warnings).toEqual(Array(3).fill(expect.stringContaining('nests deeper')));
  expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(1);
});

test("a run with onEnd doesn't start in a store without an outbox", async () => {
  const world = new OwnerWorld(2);
  const warnings = recordWarnings(world);
  const store = () => ({ ...world.store('a')(), queue: undefined, items: undefined });
  const runs = await world.boot(job, { store });
  await world.send(['start', '1', 'ink']);
  expect(warnings).toContainEqual(expect.stringContaining('A run with onEnd needs a store'));
  expect(await world.settle(runs.get('1').status())).toMatchObject({ state: 'new' });
});

describe.each([1, 2])('with %i store(s)', (stores) => {
  test('the entity hears once of a run that it starts and cancels, wherever the node crashes', async () => {
    let crashAt = 0;
    for (let hasCrashed = true; hasCrashed; crashAt += 1) {
      const world = new OwnerWorld(stores);
      await world.boot(job);
      let changes = 0;
      world.onChange = () => void (changes++ === crashAt && world.kill('a'));
      await world.send(['start', '1', 'wait'], ['cancel', '1', 'stopped']);
      hasCrashed = changes > crashAt;
      world.onChange = undefined;
      if (hasCrashed) await world.boot(job);
      await world.pass(20_000);
      expect(await world.heard()).toEqual([stopped]);
    }
    expect(crashAt).toBeGreaterThan(4);
  });
});
