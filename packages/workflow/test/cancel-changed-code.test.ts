// Tests that a cancelled run without an undo ends although its code no longer matches its history.

import { expect, test } from 'vitest';
import { type StepOptions, workflow } from '../src/index.ts';
import { pageProtocol } from '../src/worker/page-actor.ts';
import { OwnerWorld } from './owner-world.ts';
import { jobOf, type JobRun, Wallet, WalletWorld } from './wallet-world.ts';
import { Job, never, World } from './world.ts';

const deadlineMs = 60_000;
const withStep = (name: string, options?: StepOptions<number>) =>
  jobOf((run) => run.step(name, () => 1, options).then(() => run.until('note')));
const changed = { state: 'stuck', error: { code: 'WORKFLOW_CHANGED' } };

test.each(['handle', 'outbox', 'deadline'])('the %s ends a run whose step is renamed', async (way) => {
  const world = new OwnerWorld();
  await world.boot({ ...withStep('model'), deadlineMs });
  await world.send(['start', '1', '']);
  world.kill('a');
  const runs = await world.boot(withStep('think'));
  await world.settle(runs.get('1').tell.note(''));
  await world.pass(6_000);
  expect(await world.settle(runs.get('1').status())).toMatchObject(changed);
  if (way === 'handle') await world.settle(runs.get('1').cancel('stop'));
  if (way === 'outbox') await world.send(['cancel', '1', 'stop']);
  await world.pass(way === 'deadline' ? deadlineMs : 6_000);
  const end = way === 'deadline' ? { error: { code: 'WORKFLOW_DEADLINE' } } : { cancelled: 'stop' };
  expect(await world.heard()).toMatchObject([{ state: 'cancelled', ...end }]);
});

async function cancelAfterDeploy(before: ReturnType<typeof jobOf>, after: typeof before, waitMs = 6_000) {
  const world = new World();
  await world.settle((await world.node('a', before)).get('1').start(''));
  await world.pass(1_000);
  const one = (await world.deploy(after)).get('1');
  await world.settle(one.cancel('stop'));
  await world.pass(waitMs);
  return { world, status: await world.settle(one.status()) };
}

const versionTwo = workflow(Job, (run) => run.step(`v${run.version}`, never), { version: 2 });
const failing = jobOf((run) =>
  run.step('old', () => Promise.reject(new Error('down')), { retry: { max: 0 } }),
);

test.each([
  ['throws', withStep('old'), jobOf(() => Promise.reject(new TypeError('bug'))), 100],
  ['hangs', withStep('old'), jobOf(never), 301_000],
  ['is older than the run', versionTwo, withStep('old'), 100],
  ['lacks the step that was running', jobOf((run) => run.step('old', never)), withStep('new'), 6_000],
  ['lacks the step that is stuck', failing, withStep('new'), 6_000],
])('a run ends if its new code %s', async (_, before, after, waitMs) => {
  expect((await cancelAfterDeploy(before, after, waitMs)).status).toMatchObject({ state: 'cancelled' });
});

test('a run with an undo waits for code that matches', async () => {
  let undos = 0;
  const before = withStep('pay', { undo: () => (undos += 1) });
  const { world, status } = await cancelAfterDeploy(before, withStep('charge'));
  expect(status).toMatchObject(changed);
  const one = (await world.deploy(before)).get('1');
  await world.settle(one.retry());
  await world.pass(1_000);
  expect([await world.settle(one.status()), undos]).toMatchObject([{ state: 'cancelled' }, 1]);
});

test.each([
  ['two', { state: 'cancelled' }, 1],
  ['renamed', changed, 0],
])('an undo that a deploy has added is not skipped (next step: %s)', async (name, state, count) => {
  let undos = 0;
  const code = (next: string, options?: StepOptions<number>) =>
    jobOf(async (run) => {
      await run.step('one', () => 1, options);
      await run.step(next, never);
    });
  const { status } = await cancelAfterDeploy(code('two'), code(name, { undo: () => (undos += 1) }));
  expect([status, undos]).toMatchObject([state, count]);
});

test.each([
  ['ends after its children', false, 'cancelled', ['b', 'a']],
  ['is stuck if a child has an undo option', true, 'stuck', []],
])('a changed parent %s', async (_, hasOption, state, order) => {
  const undone: string[] = [];
  const code = (prefix: string) =>
    jobOf(async (run, input) => {
      if (input === 'done') return;
      if (input === 'changed') return run.step(prefix, never);
      if (input !== '') return run.step('pay', never, { undo: () => undone.push(input) });
      await run.child(`${prefix} done`, Job, 'done', hasOption ? { undo() {} } : {});
      await Promise.all(['a', 'changed', 'b'].map((one) => run.child(`${prefix} ${one}`, Job, one)));
    });
  const { status } = await cancelAfterDeploy(code('old'), code('new'), 30_000);
  expect([status.state, undone]).toEqual([state, order]);
});

test('a changed run ends once its call in flight has a reply', async () => {
  const world = new WalletWorld();
  const pay = (run: JobRun) => run.entities(Wallet).get('ann').ask.pay(1);
  await world.settle((await world.node('a', jobOf(pay))).get('1').start(''));
  await world.pass(1_000);
  const one = (await world.deploy(withStep('new'))).get('1');
  await world.settle(one.cancel('stop'));
  await world.pass(30_000);
  expect(await world.settle(one.status())).toMatchObject({ state: 'waiting' });
  world.hostWallet();
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(await world.log()).toEqual([-1]);
});

test('of the interrupted jobs of a batch, only those without an undo end', async () => {
  const world = new World();
  const code = (name: string) =>
    jobOf((run, input) => run.step(`${name}-${input}`, never, input === 'undo' ? { undo() {} } : {}));
  const ids = await world.settle((await world.node('a', code('old'))).startAll(['plain', 'undo']));
  await world.pass(1_000);
  const runs = await world.deploy(code('new'));
  await world.settle(Promise.all(ids.map((id) => runs.get(id).cancel('stop'))));
  await world.pass(6_000);
  expect(await world.settle(Promise.all(ids.map((id) => runs.get(id).status())))).toMatchObject([
    { state: 'cancelled' },
    changed,
  ]);
});

test('a run ends although the store has lost a page of its results', async () => {
  const world = new World();
  const code = jobOf(async (run) => {
    for (let at = 0; at < 8; at += 1) await run.step('large', () => 'x'.repeat(90_000));
    await run.until('note');
  });
  await world.settle((await world.node('a', code)).get('1').start(''));
  await world.pass(1_000);
  const one = (await world.deploy(code)).get('1');
  const pages = world.cluster('a').entities(pageProtocol('job'));
  for (const { id } of (await world.settle(pages.find({}))).items) await world.settle(pages.delete(id));
  await world.settle(one.tell.note(''));
  await expect(world.settle(one.result())).rejects.toThrow('has lost the result');
  await world.settle(one.cancel('stop'));
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
});
