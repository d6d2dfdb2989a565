import { expect, test } from 'vitest';
import { fits, workflow } from '../src/index.ts';
import { drawDigits, seedOf, toFraction, toUuid } from '../src/replay/random-values.ts';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';
import { Job, World } from './world.ts';

test('random values survive a deploy that adds others, and differ by use, run and round', async () => {
  const [world, drawn] = [new World(), [] as unknown[]];
  const code = (hasMore: boolean) =>
    workflow(Job, async (run, input) => {
      if (hasMore) run.uuid('added');
      const values = [run.uuid('order'), run.uuid('order'), run.random('order')];
      const stored = await run.step('store', () => (drawn.push(...values), values));
      if (input === 'first') return run.again('second');
      await run.until('note');
      return values.join() === stored.join();
    });
  const before = await world.node('a', code(false));
  for (const id of ['1', '2']) await world.settle(before.get(id).start('first'));
  await world.pass(1_000);
  const one = (await world.deploy(code(true))).get('1');
  await world.settle(one.tell.note(''));
  expect([await world.settle(one.result()), new Set(drawn).size]).toEqual([true, 12]);
});

test('a run that has sent a random value fits its code', async () => {
  const world = new WalletWorld();
  const code = jobOf((run) => run.entities(Wallet).get(run.uuid('buyer')).ask.pay(run.random('cents')));
  const one = (await world.boot(code)).get('1');
  await world.settle(one.run(''));
  expect(await fits(code, await world.settle(one.history()))).toEqual({ ok: true });
});

test('the values of a round never change, because open runs depend on them', () => {
  const digits = drawDigits(seedOf('token'), 'uuid order', 1);
  expect([toUuid(digits), toFraction(digits)]).toEqual([
    '62eda113-0b88-4519-b308-dfb40cd605d5',
    0.3864384337898934,
  ]);
});
