// Tests views between the current code and the clients and gateways of a release that has no views.
import { live } from '@actor/client/live';
import { actor, ask, protocol, view } from '@actor/core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { eventually, type GatewayCluster, startCluster } from './gateway-cluster.ts';

let testCluster: GatewayCluster;
beforeAll(async () => void (testCluster = await startCluster('7561df54')));
afterAll(() => testCluster.stop());

const Diary = protocol('diary', { add: ask(z.number()), dates: view(undefined, z.array(z.date())) });
const diary = actor(Diary, {
  state: () => ({ dates: [] as Date[] }),
  views: { dates: ({ state }) => state.dates },
  on: { add: (ctx, ms) => void ctx.state.dates.push(new Date(ms)) },
});

test('a released client reads a view as a stream of whole values', async () => {
  const { cluster, web } = testCluster.nodes.current;
  const spawned = cluster.system.spawn(diary);
  web.expose(Diary, { messages: ['add', 'dates'], to: () => spawned });
  const ref = testCluster.connect('released', 'current', 'ada').client.ref<typeof Diary>('diary');
  const dates = ref.stream.dates(undefined, { aheadMax: 1 });
  expect((await dates.next()).value).toEqual([]);
  for (const ms of [1, 2]) {
    await ref.ask.add(ms);
    expect((await dates.next()).value).toEqual([new Date(1), new Date(2)].slice(0, ms));
  }
  await dates.return?.();
});

test('a released gateway rejects a watch and a read, even if it has a stream of the same name', async () => {
  const Newer = protocol('room', { lines: view(z.number(), z.string()) });
  const { client } = testCluster.connect('current', 'released', 'ada');
  const lines = live(client.ref<typeof Newer>('room', 'released')).lines(0);
  const error = { code: 'ACTOR_UNKNOWN_MESSAGE', message: expect.stringContaining('view:lines') };
  await expect(lines.get()).rejects.toMatchObject(error);
  const unsubscribe = lines.subscribe(() => {});
  await eventually(() => expect(lines.current).toMatchObject({ status: 'failed', error }));
  unsubscribe();
});
