// Tests reminders on a node whose clock is set back.
import { ActorError, durable, message, protocol, type StateStore, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { EntitiesOf } from '../../src/index.ts';
import { reminderStore } from './reminder-store.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const [second, minute, hour] = [1_000, 60_000, 3_600_000];

const Bell = protocol('bell', { ring: tell() });
let isUnavailable = false;
let [rings, ringMs] = [0, 0];
const bell = durable(Bell, {
  state: () => ({ rings: 0 }),
  on: {
    async ring(ctx) {
      rings += 1;
      await pause(world.seat('a').runtime, ringMs);
      ctx.state.rings = rings;
    },
  },
});

describe('a reminder', () => {
  async function bells(): Promise<EntitiesOf<typeof Bell>> {
    const fixture = reminderStore();
    fixture.onWrite = (write) =>
      isUnavailable
        ? Promise.reject(
            new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is unavailable.', { outcome: 'none' }),
          )
        : write();
    const node = await world.start('a', { joinAddresses: [], heartbeatIntervalMs: minute });
    return node.entities(bell, { shards: 4, store: () => fixture.store, stateLoss: 'accepted' });
  }

  test.each([
    ['shortly before it is due', 55 * second, 0, 0],
    ['while its handler runs', 5 * second, 10 * second, 0],
    ['while its store is unavailable', 30 * second, 0, 10 * minute],
  ])(
    'a reminder that fires every minute continues when the clock is set back by a day %s',
    async (_, afterMs, takesMs, outageMs) => {
      const all = await bells();
      const { runtime } = world.seat('a');
      await advance(minute - (runtime.wallMs() % minute));
      await settle(all.remind('7', 'poll', { cron: '* * * * *' }, message('ring')));
      ringMs = takesMs;
      await advance(3 * minute + afterMs);
      runtime.jump(-24 * hour);
      isUnavailable = outageMs > 0;
      await advance(outageMs);
      isUnavailable = false;
      await advance(minute);
      rings = 0;
      await advance(10 * minute);
      expect(rings).toBe(10);
    },
  );

  test.each([24 * 365 * 50, 72, 3])(
    'a clock that is temporarily %i hours behind makes no reminder fire early',
    async (hours) => {
      const all = await bells();
      const { runtime } = world.seat('a');
      const times = [{ afterMs: hour }, { afterMs: 720 * hour }, { cron: '0 9 * * *' }];
      for (const [name, time] of times.entries())
        await settle(all.remind('7', `${name}`, time, message('ring')));
      const due = async (): Promise<unknown> => (await settle(all.reminders('7'))).map(({ dueMs }) => dueMs);
      const before = await due();
      [rings, ringMs] = [0, 0];
      await advance(minute);
      runtime.jump(-hours * hour);
      await advance(minute);
      runtime.jump(hours * hour);
      await advance(minute);
      expect([rings, await due()]).toEqual([0, before]);
    },
  );

  describe('a node that restarts with its clock set back', () => {
    let store: StateStore;
    let storesOutcomes = true;
    beforeEach(() => {
      const fixture = reminderStore();
      ({ store } = fixture);
      fixture.onWrite = (write) => (storesOutcomes ? write() : new Promise(() => {}));
      [rings, ringMs, storesOutcomes] = [0, 0, true];
    });

    const startNode = async (jumpMs = 0): Promise<EntitiesOf<typeof Bell>> => {
      const node = world.make('a', { joinAddresses: [] });
      world.seat('a').runtime.jump(jumpMs);
      await settle(node.start());
      return node.entities(bell, { store: () => store, stateLoss: 'accepted' });
    };

    test('a reminder that its entity has handled does not fire again after the restart', async () => {
      await settle((await startNode()).remind('7', 'once', { afterMs: minute }, message('ring')));
      storesOutcomes = false;
      await advance(2 * minute);
      expect(rings).toBe(1);
      world.crash('a');
      storesOutcomes = true;
      await startNode(-hour);
      await advance(2 * hour);
      expect(rings).toBe(1);
    });

    test('a reminder with a delay of one second still fires within seconds after the restart', async () => {
      await settle((await startNode()).remind('7', 'once', { afterMs: second }, message('ring')));
      world.crash('a');
      await startNode(-hour);
      await advance(2 * second);
      expect(rings).toBe(1);
    });

    test.each([24 * 365 * 50, 24])(
      'reminders keep their due times if a node restarts with its clock %i hours behind, and then restarts with the correct time',
      async (hours) => {
        const first = await startNode();
        const times = [{ afterMs: hour }, { afterMs: 720 * hour }, { cron: '0 9 * * *' }];
        for (const [name, time] of times.entries())
          await settle(first.remind('7', `${name}`, time, message('ring')));
        const before = await settle(first.reminders('7'));
        world.crash('a');
        await startNode(-hours * hour);
        await advance(minute);
        world.crash('a');
        const last = await startNode();
        await advance(minute);
        expect([rings, await settle(last.reminders('7'))]).toEqual([0, before]);
      },
    );
  });

  test('remind() on the handle rejects a time of `null`', async () => {
    const all = await bells();
    const set = settle(all.remind('7', 'poll', { at: null as never }, message('ring')));
    await expect(set).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID', details: { path: 'at' } });
  });
});
