import { durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';
import { World } from '../world.ts';

const bell = durable(protocol('bell', { ring: tell<unknown>() }), { on: { ring: () => {} } });

test('a JSON store holds reminders as readable text, and restores them', async () => {
  const world = new World();
  onTestFinished(() => world.stop());
  const store = Object.assign(memoryStateStore()(), { format: 'json' as const });
  const node = await world.start('a', { joinAddresses: [] });
  const bells = node.entities(bell, { shards: 1, store: () => store, stateLoss: 'accepted' });
  const payload = { at: new Date(5), tags: new Map([['a', new Set([1n])]]) };
  await world.simulation.settle(bells.remind('7', 'a', { cron: '0 9 * * *' }, message('ring', payload)));
  const kept = (await store.read('bell/7')).times?.wake?.notes;
  expect(Buffer.from(kept ?? []).toString()).toContain('"cron":"0 9 * * *"');
  const reminders = await world.simulation.settle(bells.reminders('7'));
  expect(reminders).toMatchObject([{ message: { name: 'ring', payload } }]);
});
