// Tests that a page's watch recovers from every failure, and is live only with a confirmed value.
import type { ClientOptions } from '@actor/client';
import { live } from '@actor/client/live';
import { actor, ask, live as liveOnNode, protocol, view } from '@actor/core';
import { ViewReader } from '@actor/core/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { listWorld, record } from './list-world.ts';
import { collectStream, numbers, World } from './world.ts';

const Box = protocol('box', {
  set: ask(z.unknown()),
  content: view(undefined, z.unknown()),
  echo: view(z.object({ text: z.string() }), z.string()),
});
const box = actor(Box, {
  state: () => ({ content: 0 as unknown }),
  views: {
    content({ state }) {
      if (state.content === 'broken') throw new Error('The view is broken.');
      return state.content;
    },
    echo: (_, { text }) => text,
  },
  on: { set: (ctx, content) => void (ctx.state.content = content) },
});

/** Starts the box on node a, and a page that is connected to node b. */
async function start(options: Partial<ClientOptions> = {}) {
  const world = await World.of('ab');
  const owner = world.node('a').system.spawn(box, { name: 'box' });
  const decisions: string[] = [];
  for (const [name, { exposures }] of world.internet.gateways) {
    const ref = world.node(name).ref(Box, 'memory://a.test:1/box');
    const to = () => (decisions.push(name), ref);
    exposures.add(Box, { messages: ['content', 'echo'], to });
  }
  world.internet.only = 'b';
  const { client } = world.client(options);
  return {
    world,
    owner,
    client,
    decisions,
    views: live(client.ref<typeof Box>('box')),
    set: (content: unknown) => world.settle(owner.ask.set(content)).then(() => world.pass(100)),
    loseSession: () => {
      world.internet.only = 'a';
      world.crash('b');
    },
  };
}

test('a watch whose view throws for one state recovers by itself, and reports the same failure once', async () => {
  const { world, views, set, decisions } = await start();
  const content = record(views.content());
  await world.pass(200);
  await set('broken');
  await world.pass(60_000);
  expect(decisions.length).toBeGreaterThan(12);
  expect(decisions.length).toBeLessThan(30);
  await set(1);
  await world.pass(6_100);
  expect(content.statuses).toEqual(['pending', 'live', 'stale', 'failed', 'live']);
  expect(content.last.value).toBe(1);
});

test('a new subscriber retries a failed watch at once, and the last one to leave ends the retries', async () => {
  const { world, views, set, decisions } = await start();
  await set('broken');
  const first = record(views.content());
  await world.pass(60_000);
  await set(1);
  const second = record(views.content());
  await world.pass(1_100);
  expect([first.last, second.last]).toEqual(Array(2).fill({ status: 'live', value: 1 }));
  await set('broken');
  for (const { unsubscribe } of [first, second]) unsubscribe();
  await world.pass(100);
  decisions.length = 0;
  await world.pass(60_000);
  expect(decisions).toEqual([]);
});

test('a loop throws when its watch fails', async () => {
  const { world, views, set } = await start();
  const loop = collectStream(views.content());
  await world.pass(200);
  await set('broken');
  expect(loop).toMatchObject({ values: [0], error: { code: 'ACTOR_REMOTE' } });
});

test('however many pages retry a failed view, the gateway opens it at most once a second', async () => {
  const { world, set } = await start();
  await set('broken');
  for (const token of numbers(20))
    record(live(world.client({ token }).client.ref<typeof Box>('box')).content());
  const opened = vi.spyOn(ViewReader.prototype, 'watch');
  onTestFinished(() => opened.mockRestore());
  await world.pass(20_000);
  expect(opened.mock.calls.length).toBeLessThanOrEqual(25);
});

test('a watch whose to() keeps throwing is failed, while a loop over it waits', async () => {
  const { world, page } = await listWorld('a');
  const { views } = page();
  world.allows = () => Promise.reject(new Error('The database is unavailable.'));
  const [texts, loop] = [record(views.texts()), collectStream(views.texts())];
  await world.pass(1_000);
  expect(texts.last).toMatchObject({ status: 'failed', error: { code: 'ACTOR_REMOTE' } });
  world.allows = () => true;
  await world.pass(5_000);
  expect([texts.last.status, loop]).toEqual(['live', { values: [[]], hasEnded: false }]);
});

test('a refused client does not poll, and its watch recovers when a call connects it again', async () => {
  const { world, views, client } = await start();
  world.revoked.add('ada');
  const content = record(views.content());
  await world.pass(60_000);
  expect([client.status, content.last.status, world.internet.wires.length]).toEqual(['refused', 'failed', 1]);
  world.revoked.clear();
  await world.settle(views.echo({ text: '' }).get());
  await world.pass(100);
  expect(content.last).toEqual({ status: 'live', value: 0 });
});

test('after a reconnect, neither the old value nor a resent patch is live', async () => {
  const { world, views, set } = await start();
  const content = record(views.content());
  await world.pass(200);
  world.wire.stall();
  await set(1);
  world.internet.only = 'nobody';
  world.wire.cut();
  await world.pass(100);
  await set(2);
  world.internet.only = 'b';
  await world.pass(5_000);
  expect(content.states.slice(1).map(({ status, value }) => `${status} ${String(value)}`)).toEqual([
    'live 0',
    'stale 0',
    'stale 1',
    'live 2',
  ]);
});

test('a reconnect without a change costs one empty patch', async () => {
  const { world, views } = await start();
  const content = record(views.content());
  await world.pass(200);
  world.wire.cut();
  await world.pass(1_000);
  expect(content.statuses).toEqual(['pending', 'live', 'stale', 'live']);
  expect(world.wire.down.filter((text) => text.startsWith('{"item"'))).toEqual([
    '{"item":1,"p":null}',
    '{"item":1,"p":[]}',
  ]);
});

test('equal parts keep their identity in a new session, also if they have moved', async () => {
  const { world, views, set, loseSession } = await start();
  const [rows, board] = [[1, 2, 3].map((id) => ({ id, at: new Date(id) })), [[0], [0]]];
  await set({ rows, board, title: { text: 'old', tags: new Set(['a']) } });
  const content = record(views.content());
  await world.pass(200);
  type Content = { rows: object[]; board: object[]; title: { tags: object } };
  const before = content.last.value as Content;
  loseSession();
  const changed = {
    rows: [{ id: 0 }, ...rows],
    board: [[0], [0], [1]],
    title: { ...before.title, text: 'new' },
  };
  await set(changed);
  await world.pass(5_000);
  const after = content.last.value as Content;
  expect(content.last).toEqual({ status: 'live', value: changed });
  for (const at of [0, 1, 2]) expect(after.rows[at + 1]).toBe(before.rows[at]);
  for (const at of [0, 1]) expect(after.board[at]).toBe(before.board[at]);
  expect(after.title.tags).toBe(before.title.tags);
});

test('a loop does not yield an equal value again in a new session', async () => {
  const { world, views, set, loseSession } = await start();
  await set({ rows: [1] });
  const loop = collectStream(views.content());
  await world.pass(200);
  loseSession();
  await world.pass(5_000);
  expect([views.content().current.status, loop.values]).toEqual(['live', [{ rows: [1] }]]);
});

test('a view keeps the parameters that it was created with, in a page and on a node', async () => {
  const { world, views, owner } = await start();
  const params = { text: 'first' };
  const both = [views.echo(params), liveOnNode(owner).echo(params)];
  params.text = 'second';
  const watches = both.map((one) => record(one));
  await world.pass(200);
  expect(watches.map(({ last }) => last.value)).toEqual(['first', 'first']);
});
