// Tests that views stay within the gateway's limits on counts and bytes.
import { live } from '@actor/client/live';
import { actor, protocol, view } from '@actor/core';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { List } from './list.ts';
import { listWorld, record } from './list-world.ts';
import { collectStream, numbers, World } from './world.ts';
import type { Room } from './room.ts';

const full = (limit: string) => ({ code: 'ACTOR_STREAMS_FULL', message: expect.stringContaining(limit) });
const watchTexts = { stream: 1, to: 'list', m: 'view:texts' };

test('a client may watch 100 views, which are counted separately from its streams and asks', async () => {
  const { world, page } = await listWorld('a', { openCallsMax: 1 });
  const { client, ref, views } = page();
  const lines = collectStream(client.ref<typeof Room>('room').stream.lines({ after: 0 }));
  const watches = numbers(101).map((start) => record(views.search(start)));
  await world.pass(1_000);
  await world.settle(ref.ask.add('99'));
  expect(watches.filter(({ last }) => last.status === 'live')).toHaveLength(100);
  expect(watches[99]?.last.value).toEqual(['99']);
  expect(watches[100]?.last.error).toMatchObject(full('viewsMax'));
  expect(lines.hasEnded).toBe(false);
});

test.each(['before', 'after'])(
  'a page may replace all of its views in one step, if it unsubscribes %s it subscribes',
  async (order) => {
    const { world, page } = await listWorld('a', { viewsMax: 2 });
    const { views } = page();
    const old = ['a', 'b'].map((start) => record(views.search(start)));
    await world.pass(200);
    const unsubscribe = (): void => old.forEach((watch) => watch.unsubscribe());
    if (order === 'before') unsubscribe();
    const next = ['c', 'd'].map((start) => record(views.search(start)));
    if (order === 'after') unsubscribe();
    await world.pass(200);
    expect(next.map(({ last }) => last.status)).toEqual(['live', 'live']);
  },
);

test('subjectViewsMax counts the distinct views of all clients of one user', async () => {
  const { world, page } = await listWorld('a', { subjectViewsMax: 2 });
  const watch = async (token: string, start: string) => {
    const watched = record(page({ token }).views.search(start));
    await world.pass(200);
    return watched;
  };
  const [a, b] = [await watch('eve', 'a'), await watch('eve', 'b')];
  const accepted = [a, b, await watch('eve', 'a'), await watch('ada', 'c')];
  expect(accepted.map(({ last }) => last.status)).toEqual(['live', 'live', 'live', 'live']);
  expect((await watch('eve', 'c')).last.error).toMatchObject(full('subjectViewsMax'));
  b.unsubscribe();
  expect((await watch('eve', 'c')).last.status).toBe('live');
});

test('a disconnected session gives up its views when its user is at subjectViewsMax', async () => {
  const { world, page } = await listWorld('a', { subjectViewsMax: 1 });
  const { say, wire } = await world.raw();
  await say(watchTexts);
  wire.cut();
  const items = record(page({ token: 'eve' }).views.items());
  await world.pass(200);
  expect(items.last.status).toBe('live');
});

test('at nodeViewsMax, a watch of another view reports the limit until one is closed', async () => {
  const { world, page } = await listWorld('a', { nodeViewsMax: 1 });
  const first = record(page().views.texts());
  await world.pass(200);
  const { views } = page({ token: 'bob' });
  const [same, other] = [record(views.texts()), record(views.items())];
  await world.pass(500);
  expect([same.last, other.last]).toMatchObject([{ status: 'live' }, { error: full('nodeViewsMax') }]);
  for (const { unsubscribe } of [first, same]) unsubscribe();
  await world.pass(2_500);
  expect(other.last.status).toBe('live');
});

test('a value larger than sessionMaxBytes fails the watch', async () => {
  const { world, page, add } = await listWorld('a', { sessionMaxBytes: 65_536 });
  const texts = record(page().views.texts());
  await world.pass(200);
  await add('x'.repeat(70_000));
  await world.pass(200);
  expect(texts.last).toMatchObject({ status: 'failed', value: [], error: { code: 'ACTOR_FRAME_TOO_LARGE' } });
  expect(texts.last.error).toHaveProperty(
    'message',
    expect.stringMatching(/sessionMaxBytes: it has 700\d\d bytes .* 64512 fit/),
  );
});

test('a view that grows past sessionMaxBytes in small steps fails in open and in reloaded pages alike', async () => {
  const { world, page, add } = await listWorld('a', { sessionMaxBytes: 65_536 });
  const open = record(page().views.texts());
  for (const status of ['live', 'live', 'live', 'failed']) {
    await add('x'.repeat(21_000));
    const reloaded = record(page().views.texts());
    await world.pass(1_200);
    expect([open.last.status, reloaded.last.status]).toEqual([status, status]);
  }
  expect(world.log).toEqual([expect.stringContaining('the limit sessionMaxBytes was hit')]);
});

test("a watch beyond the actor's viewStreamsMax reports the limit until another has ended", async () => {
  const world = await World.of('a');
  const Echo = protocol('echo', { text: view(z.string(), z.string()) });
  const echo = actor(Echo, { viewStreamsMax: 1, views: { text: (_, text) => text }, on: {} });
  const ref = world.node('a').system.spawn(echo);
  world.internet.gateways.get('a')?.exposures.add(Echo, { messages: ['text'], to: () => ref });
  const views = live(world.client().client.ref<typeof Echo>('echo'));
  const [first, second] = [record(views.text('a')), record(views.text('b'))];
  await world.pass(1_500);
  expect(second.last).toMatchObject({ status: 'failed', error: { code: 'ACTOR_STREAMS_FULL' } });
  first.unsubscribe();
  await world.pass(5_000);
  expect(second.last).toEqual({ status: 'live', value: 'b' });
});

test('watches are authorized concurrently, and delay no call by their number or by a slow to()', async () => {
  const { world, page } = await listWorld('a', { callsPerSecond: 1 });
  const { client, ref } = page();
  world.allows = async ({ key }) => {
    if (key === 'slow') await new Promise<void>((resolve) => world.simulation.after(1_000, resolve));
    return true;
  };
  const views = live(client.ref<typeof List>('list', 'slow'));
  const watches = numbers(100).map((start) => record(views.search(start)));
  await world.settle(ref.ask.add('99', { timeoutMs: 200 }));
  await world.pass(1_200);
  expect(watches.map(({ last }) => last.status)).toEqual(Array(100).fill('live'));
  expect(watches[99]?.last.value).toEqual(['99']);
});

test('the unacknowledged values of views delay no call', async () => {
  const { world, add } = await listWorld('a', { sessionMaxBytes: 65_536 });
  await add('x'.repeat(60_000));
  const { say, frames } = await world.raw();
  await say(watchTexts, { ...watchTexts, stream: 2 });
  await say({ ask: 3, to: 'room', key: 'lobby', m: 'say', p: 'hi' });
  expect([frames('item').length, frames('value').length]).toEqual([2, 1]);
});

test('a watch that is cancelled during to() never opens, and counts towards viewsMax until to() returns', async () => {
  const { world } = await listWorld('a', { viewsMax: 2 });
  const decisions: ((isAllowed: boolean) => void)[] = [];
  world.allows = () => new Promise((resolve) => decisions.push(resolve));
  const { say, frames } = await world.raw();
  for (const id of [1, 2, 3]) await say({ ...watchTexts, stream: id }, { cancel: id });
  expect(decisions).toHaveLength(2);
  for (const decide of decisions) decide(true);
  await world.pass(200);
  expect([frames('item'), world.service().inspect()['watches']]).toEqual([[], 0]);
});

test('a client that opens watches faster than watchesPerSecond is told so, and its calls go on', async () => {
  const { world } = await listWorld('a', { viewsMax: 1 });
  const { say, frames } = await world.raw();
  await say(watchTexts, { cancel: 1 });
  const { socket } = world.wire;
  for (let id = 2; id < 400; id += 1) {
    for (const frame of [{ ...watchTexts, stream: id }, { cancel: id }]) socket.send(JSON.stringify(frame));
    await world.pass(2);
  }
  await say({ ask: 400, to: 'list', m: 'add', p: 'pen' });
  expect(frames('error')).toContainEqual(expect.objectContaining(full('watchesPerSecond')));
  expect(frames('value')).toEqual([{ value: 400 }]);
});

test('a client that acknowledges nothing gets a bounded number of patches, and then one to the newest value', async () => {
  const { world, add } = await listWorld('a');
  const { say, frames } = await world.raw();
  await say(watchTexts);
  for (const text of numbers(20)) await add(text.padEnd(20_000)).then(() => world.pass(100));
  expect(frames('item')).toHaveLength(5);
  await say({ seen: 5 });
  expect(frames('item').slice(5)).toMatchObject([{ p: [[[], 4, 0, { length: 16 }]] }]);
});

test("a view is stale while it doesn't fit in subjectMaxBytes, and continues when it does", async () => {
  const { world, page, add } = await listWorld('a', { sessionMaxBytes: 100_000, subjectMaxBytes: 100_000 });
  const silent = await world.raw();
  await silent.say(watchTexts);
  const texts = record(page({ token: 'eve' }).views.texts());
  await world.pass(200);
  await add('x'.repeat(60_000));
  await world.pass(2_000);
  expect(texts.last).toEqual({ status: 'stale', value: [] });
  await silent.say({ seen: 2 });
  await world.pass(1_500);
  expect(texts.last).toMatchObject({ status: 'live', value: { length: 1 } });
});
