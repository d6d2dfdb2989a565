import { ask, durable, isActorError, protocol, reliable } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { strict } from './wallet-world.ts';
import { World } from './world.ts';

const Show = protocol('show', { hold: ask(), sell: ask(), sold: ask<void, number>() });

test('an entity that is behind with the calls of runs sheds the asks that lead to more runs, and loses no call', async () => {
  const world = new World({ hasOutbox: true });
  const sleep = (ms: number): Promise<void> => pause(world.cluster('a').system.runtime, ms);
  const show = durable(Show, {
    state: () => ({ sold: 0 }),
    on: {
      hold() {},
      async sell({ state }) {
        await sleep(200);
        state.sold += 1;
      },
      sold: ({ state }) => state.sold,
    },
  });
  const purchase = strict((run) => run.entities(Show).get('gala').ask.sell());
  const runs = await world.start('a', () => {
    world.cluster('a').entities(show, { store: world.store('a'), shards: 1 });
    return world.host('a', purchase);
  });
  const gala = world.cluster('a').entities(Show).get('gala');
  let heldCount = 0;
  // The show sells 5 seats a second, and 15 buyers a second arrive for 45 seconds.
  const buyers = Array.from({ length: 675 }, async (_, at) => {
    await sleep((1_000 * at) / 15);
    try {
      await reliable(gala).ask.hold(undefined, { timeoutMs: 5_000 });
      heldCount += 1;
      await runs.get(`p${at}`).run('', { timeoutMs: 5_000 });
      return 'ok';
    } catch (error) {
      return isActorError(error) ? `${error.code} ${error.outcome}` : String(error);
    }
  });
  const lastTwentySeconds = (await world.settle(Promise.all(buyers))).slice(-300);
  expect(new Set(lastTwentySeconds)).toEqual(new Set(['ok', 'ACTOR_MAILBOX_FULL none']));
  expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(80);
  expect(await world.settle(gala.ask.sold())).toBe(heldCount);
});
