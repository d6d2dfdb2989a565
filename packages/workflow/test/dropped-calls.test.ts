// Tests the calls that branches make after the workflow function has returned or called `run.again`.

import { describe, expect, test } from 'vitest';
import { BranchWorld, branching } from './branch-world.ts';
import { jobOf, type JobRun, Wallet } from './wallet-world.ts';
import { ids } from './world.ts';

const pay = (run: JobRun, id: string, cents = 1): Promise<number> =>
  run.entities(Wallet).get(id).ask.pay(cents);

/** Returns a workflow that stops waiting for the branch after 100 ms. */
const racing = (branch: (run: JobRun) => Promise<unknown>) =>
  jobOf(async (run, input) => {
    if (input === 'second round') return;
    await Promise.race([branch(run), run.sleep('timeout', 100)]);
    if (input === 'again') await run.again('second round');
  });

const twoCalls = (run: JobRun) => pay(run, 'ann').then(() => pay(run, 'shop'));

describe.each(['return', 'again'])('after %s', (how) => {
  test.each([2, 20])('each dropped call of %i branches is listed and logged', async (count) => {
    const world = new BranchWorld();
    const branches = ids(count).map((id) => [id === '0' ? 500 : 1, 1, 1]);
    const one = (await world.boot(branching(branches))).get('1');
    await world.settle(one.run(how));
    await world.pass(5_000);
    const dropped = await world.findDroppedCalls(branches);
    expect(dropped.length).toBeGreaterThan(0);
    expect((await world.listedAsDropped(one)).toSorted()).toEqual(dropped.toSorted());
    expect(world.errors.flatMap(({ calls }) => calls).toSorted()).toEqual(dropped.toSorted());
  });

  test.each<[string, (run: JobRun) => Promise<unknown>, string[]]>([
    ['makes no further call is not reported', async (run) => String(await pay(run, 'ann')), []],
    ['only starts a step is not reported', (run) => pay(run, 'ann').then(() => run.step('x', () => {})), []],
    ['makes another call is reported', twoCalls, ['wallet.pay shop']],
    [
      'falls back after a refusal is reported',
      (run) => pay(run, 'ann', 500).catch(() => pay(run, 'bob')),
      ['wallet.pay bob'],
    ],
    [
      'needs two replies for its next call is reported',
      (run) => Promise.all([pay(run, 'ann'), pay(run, 'bob')]).then(() => pay(run, 'shop')),
      ['wallet.pay shop'],
    ],
  ])('the loser of a race that %s', async (_, branch, expected) => {
    const world = new BranchWorld();
    const one = (await world.node('a', racing(branch))).get('1');
    await world.settle(one.run(how), 500);
    world.hostWallet();
    await world.pass(15_000);
    expect([await world.listedAsDropped(one), world.errors.length]).toEqual([expected, expected.length]);
    expect(await world.log('shop')).toEqual([]);
  });
});

test('a branch does not get a failure that is retried', async () => {
  const world = new BranchWorld();
  world.faults.isBroken = true;
  const one = (await world.boot(racing((run) => twoCalls(run).catch(() => pay(run, 'bob'))))).get('1');
  await world.settle(one.run(''));
  await world.pass(3_000);
  world.faults.isBroken = false;
  await world.pass(30_000);
  expect(await world.listedAsDropped(one)).toEqual(['wallet.pay shop']);
});

test.each([
  ['the same code', racing(twoCalls), ['wallet.pay shop']],
  ['other code', racing((run) => pay(run, 'bob').then(() => pay(run, 'shop'))), []],
])('a done run whose reply arrives after a crash is replayed with %s', async (_, code, expected) => {
  const world = new BranchWorld();
  await world.settle((await world.node('a', racing(twoCalls))).get('1').run(''));
  world.kill('a');
  const one = (await world.boot(code)).get('1');
  await world.pass(15_000);
  expect([await world.listedAsDropped(one), await world.log()]).toEqual([expected, [-1]]);
});

test('a run that nothing asks about and that expires at once still logs its dropped call', async () => {
  const world = new BranchWorld();
  const one = (await world.node('a', racing(twoCalls), { keepMs: 0 })).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  world.hostWallet();
  await world.pass(15_000);
  expect(world.errors).toMatchObject([{ calls: ['wallet.pay shop'] }]);
});

test('the list and the log line are bounded, and the log has the count', async () => {
  const world = new BranchWorld();
  const branches = ids(40).map((id) => [id === '0' ? 500 : 1, 1]);
  const one = (await world.boot(branching(branches))).get('1');
  await world.settle(one.run(''));
  await world.pass(5_000);
  const count = world.errors.reduce((sum, line) => sum + line.count, 0);
  expect(count).toBe((await world.findDroppedCalls(branches)).length);
  expect([(await world.listedAsDropped(one)).length, world.errors[0]?.calls.length]).toEqual([20, 20]);
});
