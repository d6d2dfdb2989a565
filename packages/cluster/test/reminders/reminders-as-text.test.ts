import { durable, message, protocol, tell } from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';
import { reminderStore, layouts } from './reminder-stores.ts';
import { World } from '../world.ts';

const bell = durable(protocol('bell', { ring: tell<unknown>() }), { on: { ring: () => {} } });

test.each(layouts)('a JSON store holds reminders %s as readable text, and restores them', async (way) => {
  const world = new World();
  onTestFinished(() => world.stop());
  const store = Object.assign(reminderStore(way).store, { format: 'json' as const });
  const node = await world.start('a', { joinAddresses: [] });
  const bells = node.entities(bell, { shards: 1, store: () => store, stateLoss: 'accepted' });
  const payload = { at: new Date(5), tags: new Map([['a', new Set([1n])]]) };
  await world.simulation.settle(bells.remind('7', 'a', { cron: '0 9 * * *' }, message('ring', payload)));
  const [list, entity] = await Promise.all([store.read?.('bell:0:reminders'), store.read?.('bell/7')]);
  const kept = way === 'in lists' ? list?.events[0] : entity?.times?.wake?.notes;
  expect(Buffer.from(kept ?? []).toString()).toContain('"cron":"0 9 * * *"');
  const reminders = await world.simulation.settle(bells.reminders('7'));
  expect(reminders).toMatchObject([{ message: { name: 'ring', payload } }]);
});
