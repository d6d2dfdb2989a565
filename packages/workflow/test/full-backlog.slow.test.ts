// Tests that an entity's full backlog costs the runs that send to it no attempt, and no time after it has drained.

import { ask, durable, protocol, type RunEnded, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { jobOf } from './wallet-world.ts';
import { Job, World } from './world.ts';

const Shop = protocol('shop', {
  open: ask(),
  sell: ask<void, string>(),
  note: tell(),
  ended: tell<RunEnded>(),
});
const Till = protocol('till', { flood: ask() });

test("a run's call and its onEnd pass the limit of a backlog", async () => {
  const world = new World({ hasOutbox: true });
  const ends: RunEnded[] = [];
  const shop = durable(Shop, {
    on: {
      open: (ctx) => ctx.outbox(Job, '1').start('', { onEnd: 'ended' }),
      sell: () => 'sold',
      note: () => undefined,
      ended: (_, end) => void ends.push(end),
    },
  });
  // Messages of a version that no node can read stay in the backlog.
  const NextShop = protocol('shop', { note: tell({ version: 2, migrate: () => undefined }) });
  const till = durable(Till, {
    on: {
      flood(ctx) {
        for (let left = 500; left > 0; left -= 1) ctx.outbox(NextShop, 'main').tell.note();
      },
    },
  });
  const job = jobOf((run) =>
    run
      .entities(Shop)
      .get('main')
      .ask.sell(undefined, { retry: { max: 0 } }),
  );
  await world.start('a', (cluster) => {
    cluster.entities(shop, { store: world.store('a'), shards: 1 });
    cluster.entities(till, { store: world.store('a'), shards: 1 });
    return world.host('a', job);
  });
  const flood = () => world.settle(world.cluster('a').entities(Till).get('1').ask.flood());
  for (let left = 20; left > 0; left -= 1) await flood();
  await world.pass(1_000);
  await expect(flood()).rejects.toMatchObject({ code: 'ACTOR_MAILBOX_FULL' });
  await world.settle(world.cluster('a').entities(Shop).get('main').ask.open());
  await world.pass(1_000);
  expect(ends).toEqual([{ id: '1', state: 'done', result: 'sold' }]);
});
