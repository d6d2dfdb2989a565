import { ask, durable, isRefusal, protocol, refuse } from '@actor/core';
import { expect, test } from 'vitest';
import { jobOf, WalletWorld } from './wallet-world.ts';
import { ids } from './world.ts';

test.each(['all', 'allSettled', 'steps'])(
  'refusals that exceed the size of a state move to history pages (%s)',
  async (how) => {
    const Show = protocol('show', { hold: ask<void, void, { taken: { free: string } }>() });
    const hold = (): void => {
      throw refuse(Show, 'taken', { free: 'x'.repeat(60_000) });
    };
    const code = jobOf(async (run) => {
      const holds = ids(25).map((id) =>
        how === 'steps' ? run.step(id, hold) : run.entities(Show).get('gala').ask.hold(),
      );
      if (how !== 'all') await Promise.allSettled([...holds, run.until('note')]);
      return Promise.all(holds).catch(
        (error: unknown) => isRefusal(error, Show, 'taken') && error.details.free.length,
      );
    });
    const world = new WalletWorld();
    const first = await world.start('a', (cluster) => {
      cluster.entities(durable(Show, { on: { hold } }), { store: world.store('a'), shards: 1 });
      return world.host('a', code);
    });
    await world.settle(first.get('1').start(''));
    await world.pass(1_000);
    const one = (await world.deploy(code)).get('1');
    if (how !== 'all') await world.settle(one.tell.note(''));
    expect(await world.settle(one.result({ timeoutMs: 1_000 }))).toBe(60_000);
  },
);
