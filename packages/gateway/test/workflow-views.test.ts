import { live } from '@actor/client/live';
import { ask, type LiveView, memoryStateStore, protocol, tell, view } from '@actor/core';
import { runProtocol, type RunView, workflow, workflows } from '@actor/workflow';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import type { Access } from '../src/index.ts';
import { record } from './list-world.ts';
import { ink, openShop, Order, type OrderRun } from './orders.ts';
import { World } from './world.ts';

test.each(['a', 'ab'])(
  'a page sees its own start, and follows the run with each schema applied once (workers: %s)',
  async (hosts) => {
    const { world, orderOf, isStored } = await openShop({ hosts });
    const order = orderOf('ada');
    const status = live(order).status();
    expectTypeOf(status).toEqualTypeOf<
      LiveView<RunView<{ receipt: string; points: number }, { percent: number }>>
    >();
    status.subscribe(() => {});
    await world.pass(1_000);
    expect(status.current).toEqual({ status: 'live', value: { state: 'new', steps: [] } });
    expect(await isStored('7')).toBe(false);
    expect(await world.settle(order.ask.start(ink).then(() => status.current.value?.state))).toMatch(
      /running|waiting/,
    );
    order.tell.approved();
    await world.pass(1_000);
    expect(status.current.value).toEqual({
      state: 'done',
      steps: ['reserve', 'ship'],
      progress: { percent: 50 },
      result: { receipt: expect.stringContaining('for ada'), points: 100 },
    });
    expect(await world.settle(live(orderOf('bob')).status().get())).toEqual(status.current.value);
    expect(world.internet.wires.flatMap(({ down }) => down).join()).not.toContain('hidden');
  },
);

test.each([
  ['narrower', { percent: 50 }],
  ['no', undefined],
])('a gateway whose version has a %s progress strips what the run adds', async (kind, progress) => {
  const cents = z.number().transform((euros) => euros * 100);
  const messages = { run: ask(Order.messages.run.payload, z.object({ points: cents })), approved: tell() };
  const progressView = view(undefined, z.object({ percent: cents }));
  const Older = protocol(
    'order',
    (kind === 'no' ? messages : { ...messages, progress: progressView }) as typeof messages,
  );
  const Newer = protocol('order', {
    ...Order.messages,
    progress: view(undefined, z.object({ percent: cents, secret: z.string() })),
  });
  const world = await World.of('ab');
  const newer = workflow(Newer, (run) => {
    run.progress({ percent: 0.5, secret: 'hidden' });
    return { receipt: 'hidden', points: 1, by: world.node('a').ref(Older, 'memory://a.test:1/room') };
  });
  workflows(world.node('a'), newer, { store: memoryStateStore(), stateLoss: 'accepted' });
  const orders = workflows(world.node('b'), Older);
  const to = ({ key }: Access): unknown => orders.get(key);
  world.internet.gateways.get('b')?.exposures.add(runProtocol(Older), { messages: ['run', 'status'], to });
  world.internet.only = 'b';
  const ref = world.client().client.ref<typeof OrderRun>('order', '7');
  const status = record(live(ref).status());
  await world.settle(ref.ask.run(ink, { timeoutMs: 30_000 }));
  await world.pass(1_000);
  const expected = { state: 'done', steps: [], progress, result: { points: 100 } };
  expect([status.last.value, await world.settle(live(ref).status().get())]).toEqual([expected, expected]);
  expect(world.wire.down.join()).not.toContain('hidden');
});

test('the view of a stuck or cancelled run has no error text', async () => {
  const { world, orders, orderOf } = await openShop();
  const order = orderOf('ada');
  const status = live(order).status();
  status.subscribe(() => {});
  await world.settle(order.ask.start({ ...ink, item: 'gold' }));
  await world.pass(1_000);
  expect(status.current.value?.state).toBe('stuck');
  await world.settle(orders.get('7').cancel('the card is stolen'));
  await world.pass(1_000);
  expect(status.current.value?.state).toBe('cancelled');
  expect(world.wire.down.join()).not.toMatch(/hunter2|stolen/);
});

test('only server code sees a progress that the protocol does not declare', async () => {
  const Backup = protocol('backup', { run: ask() });
  const world = await World.of('a');
  const backup = workflow(Backup, (run) => run.progress('copying to db-7.internal'));
  const backups = workflows(world.node('a'), backup, { store: memoryStateStore(), stateLoss: 'accepted' });
  const BackupRun = runProtocol(Backup);
  const to = ({ key }: Access): unknown => backups.get(key);
  world.internet.gateways.get('a')?.exposures.add(BackupRun, { messages: ['run', 'status'], to });
  const ref = world.client().client.ref<typeof BackupRun>('backup', '7');
  const views = [live(ref).status(), backups.get('7').watch()];
  for (const view of views) view.subscribe(() => {});
  await world.settle(ref.ask.run());
  await world.pass(1_000);
  expect(views.map(({ current }) => current.value)).toEqual([
    { state: 'done', steps: [] },
    { state: 'done', steps: [], progress: 'copying to db-7.internal' },
  ]);
  expect(await world.settle(live(ref).status().get())).toEqual({ state: 'done', steps: [] });
});

test('a client cannot watch a run unless status is listed', async () => {
  const { world, orderOf } = await openShop({ messages: ['start'] });
  expect(await world.failure(live(orderOf('ada')).status().get())).toMatchObject({
    code: 'ACTOR_UNKNOWN_MESSAGE',
  });
});

test("a client's calls to a run are counted as processed", async () => {
  const { world, orderOf } = await openShop();
  const countUnprocessed = (): number =>
    [...'ab']
      .map((name) => world.node(name).system.stats())
      .reduce((sum, { sent, processed, deadLettered }) => sum + sent - processed - deadLettered, 0);
  const before = countUnprocessed();
  await world.settle(orderOf('ada').ask.start(ink));
  await world.settle(live(orderOf('ada')).status().get());
  await world.pass(1_000);
  expect(countUnprocessed()).toBe(before);
});
