// A step on node a calls a wallet on node b, over a link that stalls.

import { expect, test } from 'vitest';
import type { RunStepContext } from '../src/index.ts';
import { OwnerWorld } from './owner-world.ts';
import { createWallet, jobOf, repeats, Wallet, WalletWorld } from './wallet-world.ts';
import { never } from './world.ts';

const ann = ({ entities }: RunStepContext) => entities(Wallet).get('ann').ask;

test.each(['run', 'batch'])('a %s moves only after the call in flight is answered', async (kind) => {
  const world = new WalletWorld(1, true);
  let executions = 0;
  const job = jobOf((run) =>
    run.step('write', async (step) => {
      if ((executions += 1) > 1) return ann(step).pay(3, { repeats });
      await ann(step).pay(1, { repeats });
      await world.sleep(1_000);
      world.stall('a', 'b', 1_500);
      return ann(step).pay(2, { repeats });
    }),
  );
  const options = { stopTimeoutMs: 1_200, deployGapMs: 0, shards: 1 };
  await world.start('c', () => {});
  await world.start('b', () => world.hostWallet('b'));
  const jobs = await world.node('a', job, options);
  await world.settle<unknown>(kind === 'run' ? jobs.get('1').start('') : jobs.startAll(['']));
  await world.pass(500);
  world.host('c', job, options);
  await world.stop('a');
  await world.pass(5_000);
  expect(await world.log()).toEqual([-1, -2, -3]);
});

test.each([true, false])('the end notice waits for the call in flight (undo: %s)', async (undo) => {
  const world = new OwnerWorld();
  const events: string[] = [];
  const write = async (step: RunStepContext): Promise<void> => {
    await ann(step).pay(1, { repeats });
    world.stall('a', 'b', 2_600);
    await ann(step)
      .pay(2, { repeats })
      .finally(() => events.push('rejected'));
  };
  const jobs = await world.boot(
    jobOf((run) => run.step('write', write, { undo: () => events.push('undo') })),
  );
  await world.start('b', (cluster) => cluster.entities(createWallet(), { store: world.store('b') }));
  await world.send(['start', '1', '']);
  void jobs.get('1').cancel('stop', { undo });
  expect([await world.heard(), events]).toEqual([[], ['rejected']]);
  expect(await world.heard()).toMatchObject([{ state: 'cancelled' }]);
});

test.each([
  ['is answered', 60_000, 2],
  ['times out', 1_000, 1],
])('a retry waits until the call in flight %s', async (_, timeoutMs, seconds) => {
  const world = new WalletWorld();
  let sentMs = 0;
  const write = async (step: RunStepContext): Promise<number> => {
    if (step.attempt > 1) return Math.round((world.nowMs - sentMs) / 1_000);
    await ann(step).pay(1, { repeats });
    world.stall('a', 'b', 2_000);
    sentMs = world.nowMs;
    return ann(step).pay(2, { repeats, timeoutMs }).then(never);
  };
  await world.start('b', () => world.hostWallet('b'));
  const job = jobOf((run) => run.step('write', write, { timeoutMs: 200, retry: { minMs: 1 } }));
  const jobs = await world.node('a', job);
  expect(await world.settle(jobs.get('1').run(''))).toBe(seconds);
});
