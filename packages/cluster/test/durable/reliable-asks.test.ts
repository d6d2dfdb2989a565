import { actor, ask, durable, memoryStateStore, protocol, refuse, reliable, withHeaders } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { World } from '../world.ts';
import { Box, type Context, open, type Setup, Witness, writeMs } from './harness.ts';

const hour = 3_600_000;
const add = (ctx: Context) => (ctx.state.n += 1);

async function openBox(setup?: Setup) {
  const box = await open(setup);
  /** Returns a function that sends the same handler under a key. */
  const keyed = (body: (ctx: Context) => unknown, name: 'act' | 'actAsync' = 'act') => {
    const at = box.register(body);
    return (key: string): Promise<unknown> => reliable(box.boxes.get('x')).ask[name](at, { key });
  };
  return { ...box, keyed };
}

test('a handler takes effect once per key, and a repeat gets its reply, also after a reload', async () => {
  const { keyed, settle, stored, control } = await openBox();
  const call = keyed((ctx) => ({ n: add(ctx), at: new Date(7) }));
  const first = { n: 1, at: new Date(7) };
  expect([await settle(call('a')), await settle(call('a'))]).toEqual([first, first]);
  expect(await stored()).toMatchObject({ n: 1 });
  expect([await settle(call('b')), await settle(call('a'))]).toMatchObject([{ n: 2 }, first]);
  expect(control.writes).toEqual(['save x', 'save x']);
});

test.each(['act', 'actAsync'] as const)(
  'a repeat of %s waits until the first call is stored',
  async (name) => {
    const { keyed, all, simulation } = await openBox();
    const call = keyed(add, name);
    const startMs = simulation.nowMs;
    const timed = (key: string) => call(key).then((n) => [n, simulation.nowMs - startMs >= writeMs]);
    expect(await all(timed('a'), timed('a'), timed('b'), timed('a'))).toEqual(
      [1, 1, 2, 1].map((n) => [n, true]),
    );
  },
);

test('concurrent asks share their writes, and are recognized after their keys have left the state', async () => {
  const { keyed, all, control, stored } = await openBox();
  const call = keyed(add);
  const keys = Array.from({ length: 300 }, (_, at) => `${at}`);
  const replies = await all(...keys.map(call));
  expect(control.writes.length).toBeLessThan(10);
  expect(await stored()).toMatchObject({ n: 300 });
  expect(await all(...keys.map(call))).toEqual(replies);
});

test.each(['none', 'unknown'] as const)(
  'a write that fails with the outcome %s is retried to one effect',
  async (outcome) => {
    const { keyed, settle, stored, control, simulation } = await openBox();
    control.failure = outcome;
    simulation.after(20_000, () => (control.failure = undefined));
    expect([await settle(keyed(add)('a')), (await stored()).n]).toEqual([1, 1]);
  },
);

test('a refusal is repeated even if the handler would now succeed, and creates no entity', async () => {
  const { keyed, all, act, store, simulation } = await openBox();
  const call = keyed((ctx) => {
    if (add(ctx) === 1) throw refuse(Box, 'no', { seen: 0 });
  });
  const refusal = { code: 'ACTOR_REFUSED', outcome: 'none', refusal: { name: 'no' }, details: { seen: 0 } };
  expect(await all(call('a'), call('a'))).toMatchObject([refusal, refusal]);
  await simulation.advance(20_000);
  expect((await store.load('box/x', Number.MAX_SAFE_INTEGER - 1)).value).toBeUndefined();
  await store.forget?.('box/x', Number.MAX_SAFE_INTEGER - 1);
  await act(add);
  expect(await all(call('a'))).toMatchObject([refusal]);
});

test('a handler that throws stores nothing, so a repeat runs it again', async () => {
  const { keyed, all } = await openBox();
  let runs = 0;
  const call = keyed((ctx) => (add(ctx), (runs += 1) === 1 ? JSON.parse('') : ctx.state.n));
  expect([await all(call('a')), await all(call('a'))]).toMatchObject([[{ code: 'ACTOR_REMOTE' }], [1]]);
});

test('a refusal that the handler has got from another entity is not stored', async () => {
  const { keyed, all, callAsync } = await openBox();
  let isClosed = true;
  const other = () => (isClosed ? Promise.reject(refuse(Box, 'no', {})) : 'open');
  const ask = keyed(() => callAsync(other, 'y'), 'actAsync');
  expect(await all(ask('a'))).toMatchObject([{ code: 'ACTOR_REFUSED', outcome: 'unknown' }]);
  isClosed = false;
  expect(await all(ask('a'))).toEqual(['open']);
});

test('the same key with another payload is rejected', async () => {
  const { keyed, all, stored } = await openBox();
  expect(await all(keyed(add)('a'), keyed(add)('a'))).toMatchObject([1, { code: 'ACTOR_KEY_REUSED' }]);
  expect(await stored()).toMatchObject({ n: 1 });
});

test.each([
  ['ada', 'bob'],
  ['ada', undefined],
  [undefined, 'bob'],
])('the key of the subject %s has no effect for %s, who does not get its reply', async (first, second) => {
  const { boxes, register, all, stored } = await openBox();
  const at = register(add);
  const send = (subject: string | undefined) =>
    reliable(withHeaders(boxes.get('x'), subject === undefined ? {} : { subject })).ask.act(at, { key: '1' });
  const expected = [
    1,
    { code: 'ACTOR_KEY_REUSED', message: expect.stringContaining('subject') as string },
    1,
  ];
  // The first round finds the reply before it is written, and the second one after a reload.
  for (let round = 0; round < 2; round += 1) {
    expect(await all(send(first), send(second), send(first))).toMatchObject(expected);
    expect(await stored()).toMatchObject({ n: 1 });
  }
});

test.each([
  ['too large', () => 'x'.repeat(100_001), /only 100000 can be stored/],
  ['not plain data', () => ({ callback() {} }), /callback/],
])('a reply that is %s fails the call, and nothing is stored', async (_, reply, message) => {
  const { keyed, settle, control, act } = await openBox();
  await expect(settle(keyed((ctx) => (add(ctx), reply()))('a'))).rejects.toThrow(message);
  expect([control.writes, await act((ctx) => ctx.state.n)]).toEqual([[], 0]);
});

test('the reply of a handler that deletes its entity outlasts the deletion', async () => {
  const { keyed, settle, act, simulation } = await openBox();
  const call = keyed((ctx) => (ctx.delete(), ctx.state.n));
  await act(add);
  expect([await settle(call('a')), await settle(call('a'))]).toEqual([1, 1]);
  await act((ctx) => (ctx.state.n = 5));
  await simulation.advance(20 * 60_000);
  expect([await settle(call('a')), await act((ctx) => ctx.state.n)]).toEqual([1, 5]);
});

test('the key of a reply outlasts the search for the items of a damaged state', async () => {
  const { keyed, settle, simulation, store, boxes, stored } = await openBox();
  const call = keyed(add);
  await settle(call('a'));
  await simulation.advance(20_000);
  const load = store.load.bind(store);
  store.load = async (...all) => ({ ...(await load(...all)), value: Uint8Array.of(0xc1) });
  await settle(boxes.delete('x'));
  store.load = load;
  await simulation.advance(10_000);
  await expect(settle(call('a'))).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' });
  expect((await stored()).n).toBe(0);
});

test('an event is recorded once', async () => {
  const apply = (state: { n: number }, n: number) => void (state.n += n);
  const { keyed, settle, stored } = await openBox({ definition: { apply } });
  const call = keyed((ctx) => (ctx.record(2), ctx.state.n));
  expect([await settle(call('a')), (await stored()).n, await settle(call('a'))]).toEqual([2, 2, 2]);
});

test('a reply is removed after deduplicateForMs, and a later repeat is still not run', async () => {
  const store = memoryStateStore()();
  const { keyed, settle, all, simulation } = await openBox({
    store,
    options: { deduplicateForMs: hour / 30 },
  });
  const call = keyed(add);
  const everything = { from: Uint8Array.of(0), to: Uint8Array.of(255, 255, 255) };
  const countItems = async () =>
    (await store.items.range(everything, { limit: 10, maxBytes: 1e6 })).items.length;
  await settle(call('a'));
  await simulation.advance(hour / 30 - 1_000);
  expect([await settle(call('a')), await countItems()]).toEqual([1, 1]);
  await simulation.advance(hour / 30);
  expect([await all(call('a')), await countItems()]).toMatchObject([[{ code: 'ACTOR_REPLY_EXPIRED' }], 0]);
});

test('the replies of a stateless entity outlast deploys that change deduplicateForMs', async () => {
  const world = new World();
  const store = memoryStateStore()();
  await store.start();
  store.start = store.stop = async () => {}; // the store outlives the nodes
  const get = vi.spyOn(store.items, 'get');
  let runs = 0;
  const ticket = durable(protocol('ticket', { draw: ask<void, number>() }), {
    state: () => ({}),
    on: { draw: () => (runs += 1) },
  });
  const keys: string[] = [];
  // Each deploy opens another window, so the last lookup of 100 repeats needs more names than one read allows.
  for (const hours of [5, 1, 24, 2, 700, 3, 7, 11, 13, 17, 19, 23, 29]) {
    const node = await world.start('a', { joinAddresses: [] });
    const options = { store: () => store, stateLoss: 'accepted', deduplicateForMs: hours * hour } as const;
    const ref = reliable(node.entities(ticket, options).get('x'));
    keys.push(...Array.from({ length: hours === 23 ? 100 : 1 }, (_, at) => `${hours}-${at}`));
    const replies = Promise.all(keys.map((key) => ref.ask.draw(undefined, { key })));
    expect(await world.simulation.settle(replies)).toEqual(keys.map((_, at) => at + 1));
    await world.simulation.settle(node.stop());
  }
  expect(Math.max(...get.mock.calls.map(([names]) => names.length))).toBe(1_000);
});

test('another kind of receiver rejects the ask without running its handler', async () => {
  const { witness, cluster, all } = await openBox();
  let runs = 0;
  const plain = cluster.system.spawn(actor(Witness, { on: { note() {}, echo: () => (runs += 1) } }));
  const rejection = { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('durable()') };
  expect(await all(reliable(witness).ask.echo(1), reliable(plain).ask.echo(1))).toMatchObject([
    rejection,
    rejection,
  ]);
  expect(runs).toBe(0);
});

test('a caller on another node gets the same reply, whatever the order of the payload’s fields', async () => {
  const { world, cluster, all, settle } = await openBox({
    definition: {
      on: {
        act: (ctx: Context) => add(ctx),
        actAsync() {},
        run() {},
        add() {},
        failed() {},
        async *follow() {},
      } as never,
    },
  });
  const other = await world.start('b');
  await world.agree('ab');
  const send = (node: typeof cluster, payload: object) =>
    reliable(node.entities(Box).get('x')).ask.act(payload as never, { key: 'a' });
  expect(await settle(send(other, { a: 1, b: new Set([2]) }))).toBe(1);
  expect(await all(send(cluster, { b: new Set([2]), a: 1 }), send(other, { a: 2 }))).toMatchObject([
    1,
    { code: 'ACTOR_KEY_REUSED' },
  ]);
});
