// Tests that the state of a durable() entity behaves like ordinary data, and that each misuse gets a clear error.

import {
  actor,
  durable,
  memoryStateStore,
  message,
  protocol,
  refuse,
  reliable,
  resume,
  tell,
  topic,
} from '@actor/core';
import { expect, test } from 'vitest';
import { Box, type Context, Log, open, Witness } from './harness.ts';

const Counter = protocol('counter', { add: tell() });
const counter = durable(Counter, { state: () => ({ n: 0 }), on: { add: (ctx) => void (ctx.state.n += 1) } });

test('a part of the state that a handler returns or sends is an ordinary copy from that moment', async () => {
  const { actAsync, seen, stored, items, cluster, simulation, witness } = await open();
  const News = topic<unknown>('news');
  const published = cluster.subscribe(News)[Symbol.asyncIterator]().next();
  const reply = await actAsync(async (ctx) => {
    const { list } = ctx.state;
    list.push(new Map([['at', new Date(1)]]));
    witness.tell.note({ list });
    ctx.publish(News, list);
    ctx.collection(Log).append(list);
    ctx.outbox(Box, 'x').tell.failed(list);
    ctx.remind('r', { afterMs: 1 }, message('failed', list));
    ctx.after(1, message('failed', list));
    await reliable(witness).tell.note({ list });
    const echoed = await witness.ask.echo(list);
    list.push('later');
    return { echoed, list };
  });
  await simulation.advance(1_000);
  const list = [new Map([['at', new Date(1)]])];
  const copies = [reply, seen.notes, seen.failures, (await published).value, await items()];
  expect(structuredClone(copies)).toStrictEqual([
    { echoed: list, list: [...list, 'later'] },
    [{ list }, { list }],
    [list, list, list],
    list,
    [list],
  ]);
  reply.list.length = 0;
  expect((await stored()).list).toHaveLength(2);
});

test('an object that is put into the state is copied when the handler ends', async () => {
  const { act } = await open();
  const line = { qty: 1 };
  await act((ctx) => (ctx.state.list.push(line), (line.qty += 1)));
  line.qty = 100;
  expect(await act((ctx) => ctx.state.list)).toEqual([{ qty: 2 }]);
});

test.each<[string, (ctx: Context, list: unknown[]) => unknown]>([
  ['the setter of ctx.state', (ctx) => (ctx.state = { n: 1, list: [] })],
  ['a part of the state for a write', (_, list) => list.push(1)],
  ['ctx.outbox', (ctx) => ctx.outbox(Box, 'x')],
  ['ctx.collection', (ctx) => ctx.collection(Log)],
  ['ctx.remind', (ctx) => ctx.remind('r', { afterMs: 1 }, message('add', 1))],
  ['ctx.delete', (ctx) => ctx.delete()],
  ['ctx.after', (ctx) => ctx.after(1, message('add', 1))],
  ['ctx.afterCommit', (ctx) => ctx.afterCommit(() => {})],
])('using %s after its handler has ended throws', async (_, use) => {
  const { act, call, all } = await open();
  await act((ctx) => void (ctx.local.kept = [ctx, ctx.state.list]));
  const [error] = await all(call((ctx) => use(ctx.local.kept[0], ctx.local.kept[1])));
  expect(error.message).toContain('The handler has ended');
});

test('ctx.copy returns a part of the state that outlives the handler', async () => {
  const { act } = await open();
  await act((ctx) => (ctx.state.list.push(1), void (ctx.local.list = ctx.copy(ctx.state.list))));
  expect(await act((ctx) => (ctx.local.list.push(2), [ctx.local.list, ctx.state.list]))).toEqual([
    [1, 2],
    [1],
  ]);
});

test.each<[string, (ctx: Context) => unknown]>([
  ['returns a promise', (ctx) => Promise.resolve().then(() => (ctx.state.n += 1))],
  ['sends an ask', (ctx) => void ctx.entities(Witness).get('w').ask.echo(1)],
  [
    'sends an ask, a reliable tell',
    (ctx) => void reliable(ctx.entities(Witness).get('w')).tell.note(1, { key: 'a' }),
  ],
  ['reads a collection', (ctx) => void ctx.collection(Log).get('a')],
  ['sends an ask', (ctx) => void (async () => ctx.entities(Witness).get('w').ask.echo(1))().catch(() => {})],
  ['spawns a child', (ctx) => void ctx.spawn(actor(Counter, { on: { add() {} } }))],
  ['reads its reminders', (ctx) => void ctx.reminders()],
])('a handler that %s without being async fails, and works with runAhead: false', async (action, body) => {
  const changing = (ctx: Context): unknown => (ctx.state.list.push(1), body(ctx));
  const strict = await open();
  const [error] = await strict.all(strict.call(changing));
  expect(error.message).toMatch(new RegExp(`${action}.* must be declared async.*runAhead: false`));
  expect([await strict.stored(), strict.seen.notes]).toEqual([{ n: 0, list: [] }, []]);
  const waiting = await open({ definition: { runAhead: false } });
  await waiting.act(changing);
  expect((await waiting.stored()).list).toEqual([1]);
});

// oxlint-disable-next-line typescript/no-explicit-any -- the types reject these calls
test.each<[(ctx: any) => unknown, string]>([
  [(ctx) => ctx.save(), 'The state is stored when the handler returns'],
  [(ctx) => ctx.stash(), 'has no ctx.stash()'],
  [(ctx) => ctx.work(Promise.resolve()), 'ctx.afterCommit()'],
  [(ctx) => ctx.after(1, () => {}), "such as message('tick')"],
  [(ctx) => ctx.watch(5), 'must be a ref'],
  [(ctx) => ctx.publish(undefined, 1), 'must be a topic'],
  [(ctx) => ctx.record(1), 'requires an `apply` function'],
  [(ctx) => ctx.afterCommit(Promise.resolve()), 'must be a function'],
])('a handler that misuses its context is told what to do instead: %s', async (body, advice) => {
  const { call, all } = await open();
  const [error] = await all(call(body));
  expect(error.message).toContain(advice);
});

test('a definition with an option of actor(), or without a handler, is rejected', () => {
  const on = { add() {} };
  expect(() => durable(Counter, { on, supervise: resume() } as never)).toThrow(
    /supervise.*nothing restarts/s,
  );
  expect(() => durable(Counter, { on, runAhead: 'no' } as never)).toThrow(/runAhead/);
  expect(() => durable(Counter, { on: {} } as never)).toThrow(/on\.add/);
});

test("an entity needs a store, and can't be spawned", async () => {
  const { cluster } = await open();
  expect(() => cluster.entities(counter)).toThrow(/store.*defined with durable\(\)/);
  expect(() => cluster.system.spawn(counter as never)).toThrow(/needs an entity id/);
});

test('a singleton can be durable', async () => {
  const { cluster, settle, simulation } = await open();
  const store = memoryStateStore()();
  const ref = cluster.singleton(counter, { name: 'main', store: () => store, stateLoss: 'accepted' });
  await settle(reliable(ref).tell.add());
  await simulation.advance(10);
  expect((await store.read('counter.main/main')).fence.version).toBe(1);
});

test('a part of a committed state stays as it was, and can be put into a later state', async () => {
  const { act, stored } = await open();
  await act((ctx) => (ctx.state.list.push(1), void (ctx.local.kept = ctx)));
  await act((ctx) => ctx.state.list.push(2));
  await act((ctx) => ((ctx.state.list = ctx.local.kept.state.list), ctx.state.list.push(3)));
  expect([await act((ctx) => ctx.local.kept.state.list), (await stored()).list]).toEqual([[1], [1, 3]]);
});

test('a class instance in a reply can hold a part of the state', async () => {
  class Receipt {
    lines: unknown[] = [];
  }
  const { act } = await open();
  const receipt = await act(
    ({ state }) => (state.list.push('ink'), Object.assign(new Receipt(), { lines: state.list })),
  );
  expect(receipt.lines.join()).toBe('ink');
});

test("index.fields can't change the state", async () => {
  const { act, stored, boxes, settle } = await open({
    options: { index: { fields: ({ list }) => ({ n: list.reverse().pop() }), lists: [['n']] } },
  });
  await act((ctx) => ctx.state.list.push(1, 2, 3));
  expect([(await stored()).list, await settle(boxes.count({ where: { n: 1 } }))]).toEqual([[1, 2, 3], 1]);
});

test('a getter or an object without a prototype in state() is reported once', async () => {
  const state = () => ({
    list: [Object.create(null)],
    get n() {
      return this.list.length;
    },
  });
  const { act, warnings } = await open({ definition: { state } });
  for (const id of ['x', 'y']) await act(() => {}, id);
  expect(warnings).toMatchObject([{ path: 'state.n' }, { path: 'state.list.0' }]);
});

test('a refusal can hold a part of the state inside a class instance', async () => {
  class Shortage {
    list: unknown[] = [];
  }
  const { boxes, register, all, stored } = await open();
  const body = register(({ state: { list } }: Context) => {
    list.push(1);
    throw refuse(Box, 'no', { seen: Object.assign(new Shortage(), { list }) });
  });
  const errors = await all(boxes.get('x').ask.act(body), reliable(boxes.get('x')).ask.act(body));
  expect(errors.map(({ details }) => JSON.stringify(details))).toEqual(
    Array(2).fill('{"seen":{"list":[1]}}'),
  );
  expect(errors[0].details.seen.list.push(2)).toBe(2);
  expect((await stored()).list).toEqual([]);
});
