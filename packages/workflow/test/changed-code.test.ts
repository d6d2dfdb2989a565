// Tests deploys that would change the meaning of a run's past: a moved step, and another payload of a call.

import { expect, test } from 'vitest';
import { fits, workflow } from '../src/index.ts';
import { type JobRun, pay, WalletWorld } from './wallet-world.ts';
import { Job, World } from './world.ts';

const codeOf = (version: number, body: (run: JobRun, input: string) => unknown) =>
  workflow(Job, async (run, input) => body(run, input), { version });

test.each(['before', 'after'])('a step that is moved %s a wait runs once in old and new runs', async (to) => {
  const [world, charges] = [new World(), [] as string[]];
  const body = (isMoved: (run: JobRun) => boolean) => async (run: JobRun) => {
    const charge = () => run.step('charge', () => charges.push(run.id));
    if (isMoved(run) === (to === 'before')) await charge();
    await run.until('note');
    if (isMoved(run) === (to === 'after')) await charge();
    await run.until('note');
    return isMoved(run);
  };
  const moved = codeOf(
    2,
    body((run) => run.since(2)),
  );
  let runs = await world.node(
    'a',
    codeOf(
      1,
      body(() => false),
    ),
  );
  await world.settle(runs.get('old').start(''));
  for (const _ of [1, 2]) {
    await world.pass(100);
    runs = await world.deploy(moved);
    await world.settle(runs.get('new').start(''));
    for (const id of ['old', 'new']) await world.settle(runs.get(id).tell.note(''));
  }
  const results = await world.settle(Promise.all(['old', 'new'].map((id) => runs.get(id).result())));
  expect([results, charges.sort()]).toEqual([
    [false, true],
    ['new', 'old'],
  ]);
});

test('a run needs the version whose change it follows, and no later one', async () => {
  const world = new World();
  const one = (
    await world.node(
      'a',
      codeOf(3, (run) => run.since(2) && run.until('note')),
    )
  ).get('1');
  await world.settle(one.start(''));
  const history = await world.settle(one.history());
  const all = [1, 2].map((version) =>
    fits(
      codeOf(version, (run) => run.until('note')),
      history,
    ),
  );
  expect(await Promise.all(all)).toMatchObject([{ ok: false }, { ok: true }]);
});

test.each<[string, (run: JobRun) => unknown, RegExp]>([
  ['for a version that the workflow lacks', (run) => run.since(3), /the workflow's version, 2/],
  [
    'first inside a step',
    (run) => run.step('a', () => run.since(2), { retry: { max: 0 } }),
    /inside of a step/,
  ],
])('a run that asks %s is stuck', async (_, body, why) => {
  const world = new World();
  await expect(world.settle((await world.node('a', codeOf(2, body))).get('1').run(''))).rejects.toThrow(why);
});

test('fits() compares the payload that was sent, and so does a run', async () => {
  const world = new WalletWorld();
  const payOnce = codeOf(1, (run) => pay(run, 10));
  const payMore = codeOf(1, (run) => pay(run, 25));
  const first = (await world.node('a', payOnce)).get('1');
  await world.settle(first.start(''));
  const inFlight = await world.settle(first.history());
  world.kill('a');
  const changed = (await world.boot(payMore)).get('1');
  await expect(world.settle(changed.result())).rejects.toMatchObject({ cause: { code: 'WORKFLOW_CHANGED' } });
  world.kill('a');
  const later = (await world.boot(payOnce)).get('1');
  expect(await world.settle(later.retry().then(() => later.result()))).toBe(90);
  for (const history of [inFlight, await world.settle(later.history())]) {
    expect(await fits(payOnce, history)).toEqual({ ok: true });
    expect(await fits(payMore, history)).toMatchObject({ ok: false, step: 'wallet.pay ann' });
  }
});
