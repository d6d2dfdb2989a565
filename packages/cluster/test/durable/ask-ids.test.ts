// Tests plain asks that arrive twice with one id, as when a browser sends an HTTP request again.

import { type ActorRef, refuse, reliable } from '@actor/core';
import { askIdOption } from '@actor/core/internal';
import type { StateItems } from '@actor/core/plugin';
import { expect, test, vi } from 'vitest';
import { Box, type Context, open, type Setup } from './harness.ts';

const add = (ctx: Context): number => (ctx.state.n += 1);
const rejected = { code: 'ACTOR_REPLY_EXPIRED', outcome: 'unknown' };
const withId = (askId: string) => ({
  timeoutMs: 5_000,
  [askIdOption]: { askId, generatedKey: { timeoutMs: 5_000, firstSentMs: undefined } },
});

async function openBox(setup?: Setup) {
  const box = await open(setup);
  const send = (
    id: string,
    body: (ctx: Context) => unknown,
    ref: ActorRef<typeof Box> = box.boxes.get('x'),
  ) => ref.ask.act(box.register(body), withId(id));
  return { ...box, send };
}

test.each([
  ['a state', undefined, add],
  [
    'events',
    { apply: (state: { n: number }, n: number) => void (state.n += n) },
    (ctx: Context): number => (ctx.record(1), 1),
  ],
])(
  'the second copy is rejected during the write and after a reload, with %s',
  async (_, definition, body) => {
    const { send, all, stored, control } = await openBox(definition && { definition });
    expect(await all(send('a', body), send('a', body))).toMatchObject([1, rejected]);
    await stored();
    expect(await all(send('a', body))).toMatchObject([rejected]);
    expect([(await stored()).n, control.writes.length]).toEqual([1, 1]);
  },
);

test('the second copy is rejected after many other asks and a reload', async () => {
  const { send, all, stored } = await openBox();
  const sendAll = () => all(...Array.from({ length: 150 }, (_, at) => send(`${at}`, add)));
  await sendAll();
  await stored();
  expect(await sendAll()).toMatchObject(Array(150).fill(rejected));
  expect((await stored()).n).toBe(150);
});

test('the second copy does not recreate an entity that the first has deleted', async () => {
  const { send, all, act, stored } = await openBox();
  await act(add);
  expect(await all(send('a', (ctx) => (ctx.delete(), 'gone')))).toEqual(['gone']);
  await stored();
  expect(await all(send('a', add))).toMatchObject([rejected]);
});

test('an ask that changes nothing causes no write, and still runs once', async () => {
  const { send, all, act, control } = await openBox();
  await act(add);
  let runs = 0;
  const read = () => (runs += 1);
  const deny = () => {
    runs += 1;
    throw refuse(Box, 'no', {});
  };
  expect(await all(send('a', read), send('a', read), send('b', deny), send('b', deny))).toMatchObject([
    1,
    rejected,
    { code: 'ACTOR_REFUSED', outcome: 'none' },
    rejected,
  ]);
  expect([runs, control.writes.length]).toEqual([2, 1]);
});

test('a reply may be larger than that of a reliable ask', async () => {
  const { send, settle } = await openBox();
  expect(await settle(send('a', (ctx) => (add(ctx), 'x'.repeat(200_000))))).toHaveLength(200_000);
});

test('the id expires with its call', async () => {
  const { send, all, simulation } = await openBox();
  await all(send('a', add));
  await simulation.advance(600_000);
  await all(send('b', add));
  await simulation.advance(20_000);
  expect(await all(send('a', add))).toEqual([3]);
});

test('the id reaches an owner on another node', async () => {
  const { send, all, world } = await openBox();
  const box = (await world.start('b')).entities(Box).get('x');
  await world.agree('ab');
  expect(await all(send('a', add, box), send('a', add, box))).toMatchObject([1, rejected]);
});

test('a receiver that is not durable ignores the id', async () => {
  const { all, witness } = await openBox();
  expect(await all(witness.ask.echo(1, withId('a')), witness.ask.echo(2, withId('a')))).toEqual([1, 2]);
});

test('more than 1,000 ids do not displace a caller’s key that has not expired', async () => {
  const { send, all, boxes, stored } = await openBox();
  const credit = () => all(reliable(boxes.get('x')).tell.add(100, { key: 'credit' }));
  await credit();
  for (let round = 0; round < 11; round += 1)
    await all(...Array.from({ length: 100 }, (_, at) => send(`${round} ${at}`, add)));
  expect(await all(send('10 99', add))).toMatchObject([rejected]);
  await stored();
  await credit();
  expect((await stored()).n).toBe(1_200);
});

test('waiting asks share one lookup of their ids', async () => {
  const { send, all, boxes, stored, store } = await openBox();
  for (let at = 0; at < 100; at += 1) await all(reliable(boxes.get('x')).tell.add(1, { key: `${at}` }));
  await stored();
  const get = vi.spyOn(store.items as StateItems, 'get');
  await all(...Array.from({ length: 6 }, (_, at) => send(`${at}`, add)));
  expect(get).toHaveBeenCalledTimes(1);
});
