// Tests that messages which wait for a newer application version cost only their own senders.

import { ask, durable, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { Fleet, names } from './fleet.ts';

const Old = protocol('hub', { add: tell<number>(), read: ask<void, number>() });
const New = protocol('hub', {
  add: tell<number>({ version: 2, migrate: (count) => Number(count) }),
  read: ask<void, number>(),
});
const hubOf = (version: typeof Old) =>
  durable(version, {
    state: () => ({ count: 0 }),
    on: { add: ({ state }, count) => void (state.count += count), read: ({ state }) => state.count },
  });
const sender = durable(protocol('sender', { send: ask<{ isNew: boolean; count: number }>() }), {
  state: () => ({}),
  on: {
    send(ctx, { isNew, count }) {
      for (let left = count; left > 0; left -= 1) ctx.outbox(isNew ? New : Old, 'main').tell.add(1);
    },
  },
});

test('a backlog of newer messages rejects only their senders, and is handled after the upgrade', async () => {
  const fleet = new Fleet();
  const start = async (version: typeof Old) => {
    const cluster = fleet.make('a', { joinAddresses: [], heartbeatIntervalMs: 60_000 });
    const hub = cluster.entities(hubOf(version), fleet.options).get('main');
    const senders = cluster.entities(sender, fleet.options);
    await fleet.simulation.settle(cluster.start());
    const send = (id: string, isNew: boolean, count: number) =>
      fleet.simulation.settle(senders.get(id).ask.send({ isNew, count }));
    return { cluster, send, read: () => fleet.simulation.settle(hub.ask.read()) };
  };
  const old = await start(Old);
  for (const id of names('new', 20)) await old.send(id, true, 500);
  await fleet.pass(20_000);
  await old.send('old', false, 1);
  await expect(old.send('new0', true, 1)).rejects.toMatchObject({ code: 'ACTOR_MAILBOX_FULL' });
  await fleet.pass(1_000);
  expect(await old.read()).toBe(1);
  await fleet.simulation.settle(old.cluster.stop());
  const upgraded = await start(New);
  await fleet.pass(10_000);
  expect(await upgraded.read()).toBe(10_001);
});
