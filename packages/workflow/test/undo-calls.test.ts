// Tests the calls that an undo makes to entities, which it repeats from its start after each reply.

import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { strict, Wallet, WalletWorld } from './wallet-world.ts';

type Refund = (cents: number) => Promise<number>;

async function cancelWith(undo: (refund: Refund, world: WalletWorld) => unknown, isClosed = false) {
  const world = new WalletWorld();
  world.faults.isClosed = isClosed;
  const code = strict(async (run) => {
    await run.step('buy', () => {}, {
      retry: { max: 0 },
      undo: (_, { entities }) => undo(entities(Wallet).get('ann').ask.refund, world),
    });
    throw run.cancel('test');
  });
  const one = (await world.boot(code)).get('1');
  const end = () => world.settle(one.result()).catch((error: unknown) => error);
  await world.settle(one.start(''));
  return { world, one, end };
}

test('parallel calls that arrive in another order get their own replies', async () => {
  let order = [10, 20];
  const { world, end } = await cancelWith((refund) =>
    Promise.all((order = order.toReversed()).map((cents) => refund(cents))),
  );
  expect([await end(), await world.log()]).toMatchObject([{ code: 'WORKFLOW_CANCELLED' }, [20, 10]]);
});

test('a call whose payload has changed since it took effect makes the run stuck, and is not repeated', async () => {
  let cents = 0;
  const { world, end } = await cancelWith((refund) => refund((cents += 10)));
  expect([await end(), await world.log()]).toMatchObject([{ cause: { code: 'WORKFLOW_CHANGED' } }, [10]]);
});

test.each<[string, (refund: Refund) => unknown, number[]]>([
  [
    'has replaced with its own error',
    (refund) => refund(10).catch(() => Promise.reject(new Error('no refund'))),
    [10],
  ],
  ['has got in parallel', (refund) => Promise.all([1, 2, 3].map((cents) => refund(cents))), [1, 2, 3]],
])('one retry() repeats the refusals that an undo %s', async (_, undo, log) => {
  const { world, one, end } = await cancelWith(undo, true);
  expect(await end()).toMatchObject({ code: 'WORKFLOW_STUCK' });
  world.faults.isClosed = false;
  await world.settle(one.retry());
  expect([await end(), await world.log()]).toMatchObject([{ code: 'WORKFLOW_CANCELLED' }, log]);
});

test('a reply passes its schema, and an invalid one makes the run stuck without repeating the call', async () => {
  const validate = (value: unknown) =>
    value === 90 ? { value: 'ninety' } : { issues: [{ message: 'too low' }] };
  const Checked = protocol('wallet', {
    pay: ask(undefined, { '~standard': { version: 1, vendor: 'test', validate } } as never),
  });
  const [world, seen] = [new WalletWorld(), new Set<unknown>()];
  const code = strict(async (run) => {
    const { pay } = run.entities(Checked).get('ann').ask as unknown as { pay: Refund };
    seen.add(await pay(10));
    await pay(10).catch(() => pay(1));
  });
  const one = (await world.boot(code)).get('1');
  const stuck = { code: 'WORKFLOW_STUCK', cause: { code: 'ACTOR_PAYLOAD_INVALID' } };
  await expect(world.settle(one.run(''))).rejects.toMatchObject(stuck);
  await world.settle(one.retry());
  await expect(world.settle(one.result())).rejects.toMatchObject(stuck);
  expect([[...seen], await world.log()]).toEqual([['ninety'], [-10, -10]]);
});
