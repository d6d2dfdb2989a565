import { message } from '@actor/core';
import { expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';
import { defineShop, first, second, third, type Version } from './versioned-shop.ts';

test('a rolling deploy, a rollback and two more deploys lose no sum', { timeout: 300_000 }, async () => {
  const world = new World();
  const { simulation } = world;
  const names = ['a', 'b', 'c'];
  const join = async (name: string, version: Version) => {
    const cluster = world.make(name, { ...world.withRaft(name), bootstrapExpect: 3 });
    const { shop, payer } = defineShop(version);
    const options = { store: replicatedState(), shards: 4 };
    const [shops, payers] = [cluster.entities(shop, options), cluster.entities(payer, options)];
    await cluster.start();
    return { cluster, shops, payers, version };
  };
  const nodes = await simulation.settle(Promise.all(names.map((name) => join(name, first))));
  const ids = ['1', '2', '3'];
  let rounds = 0;
  const work = async (): Promise<void> => {
    for (const { shops, payers, version } of nodes) {
      rounds += 1;
      for (const id of ids) {
        const later = message('credit', version.toPayload(1_000));
        await shops.remind(id, `${rounds}`, { afterMs: (rounds % 4) * 10_000 }, later);
        for (const to of ['closed', ...ids]) await payers.get(id).ask.pay({ to, sum: 1 });
      }
    }
  };
  let mostWaiting = 0;
  for (const version of [second, first, second, third])
    for (const [at, name] of names.entries()) {
      await simulation.settle(world.node(name).stop());
      nodes[at] = await simulation.settle(join(name, version));
      await simulation.advance(10_000);
      await simulation.settle(work());
      await simulation.advance(5_000);
      const backlogs = nodes
        .flatMap(({ cluster }) => cluster.inspect().outbox ?? [])
        .flatMap((one) => one.backlogs);
      mostWaiting = Math.max(mostWaiting, ...backlogs.map(({ count }) => count));
    }
  await simulation.advance(90_000);
  const { shops, payers } = nodes[0] ?? expect.unreachable();
  const balances = ids.flatMap((id) => [payers.get(id).ask.balance(), shops.get(id).ask.balance()]);
  expect(await simulation.settle(Promise.all(balances))).toEqual(
    ids.flatMap(() => [-rounds * ids.length, rounds * (1_000 + ids.length)]),
  );
  expect(mostWaiting).toBeGreaterThan(0);
});
