// The views of a durable() entity share its stored state.

import { types } from 'node:util';
import { live } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { StateFormat } from '../../src/entity-engine/persistence/state-format.ts';
import { open, type Setup, type State } from './harness.ts';

afterEach(() => void vi.restoreAllMocks());

async function openWithView(n: (context: { state: State }) => unknown, definition?: Setup['definition']) {
  const box = await open({ definition: { ...definition, views: { n } } as never });
  return { ...box, read: () => box.settle(live(box.boxes.get('x')).n().get()) };
}

test('a view of one number neither decodes nor visits the rest of the state', async () => {
  let visits = 0;
  const { act, boxes, read, simulation } = await openWithView(({ state }) => state.n);
  await act((ctx) => void (ctx.state.list = [new Map([['key', 'value']])]));
  const entries = Map.prototype[Symbol.iterator];
  vi.spyOn(Map.prototype, Symbol.iterator).mockImplementation(function (this: Map<unknown, unknown>) {
    if (this.has('key')) visits += 1;
    return entries.call(this);
  });
  const decodes = vi.spyOn(StateFormat.prototype, 'replay');
  const visitsOfWrites = async (afterEachWrite: () => Promise<unknown>): Promise<number> => {
    visits = 0;
    for (let writes = 0; writes < 20; writes += 1)
      await act((ctx) => (ctx.state.n += 1)).then(afterEachWrite);
    return visits;
  };
  const unwatched = await visitsOfWrites(() => simulation.advance(100));
  const watch = live(boxes.get('x')).n();
  watch.subscribe(() => {});
  expect(await visitsOfWrites(() => read().then(() => simulation.advance(100)))).toBe(unwatched);
  expect([watch.current.value, decodes.mock.calls.length]).toEqual([40, 0]);
});

test('a view that changes the state fails, even in a call that has no trial', async () => {
  const { act, read, stored } = await openWithView(({ state }) => (state.n > 0 ? state.list.pop() : 0));
  for (let reads = 0; reads < 20; reads += 1) await read();
  await act((ctx) => void (ctx.state = { n: 1, list: ['kept'] }));
  await expect(read()).rejects.toThrow("A view can't change the state");
  await act((ctx) => (ctx.state.n = 2));
  expect(await stored()).toEqual({ n: 2, list: ['kept'] });
});

test('a view can return maps, sets, dates and bytes of the state', async () => {
  const list = [new Map([['a', { at: new Date(1) }]]), new Set([1n]), Uint8Array.of(1)];
  const { act, read } = await openWithView(({ state }) => ({ list: state.list }));
  await act((ctx) => void (ctx.state.list = list));
  expect(await read()).toEqual({ list });
});

test('a read that follows a deletion shows the initial state', async () => {
  const { act, call, boxes, settle } = await open();
  const read = () => live(boxes.get('x')).n().get();
  for (const remove of [() => call((ctx) => ctx.delete()), () => boxes.delete('x')]) {
    await act((ctx) => (ctx.state.n = 1));
    expect(await settle(remove().then(read))).toBe(0);
  }
});

test('a view reads ordinary data from its first call, apart from a short check for writes', async () => {
  let proxyReads = 0;
  const { act, read } = await openWithView(({ state }) => {
    for (const _ of state.list) for (const item of state.list) if (types.isProxy(item)) proxyReads += 1;
    return state.list.length;
  });
  const item = { at: new Date(1), byId: new Map([[1, {}]]), tags: new Set(['a']), hash: Uint8Array.of(1) };
  await act((ctx) => void (ctx.state.list = Array.from({ length: 200 }, () => item)));
  expect(await read()).toBe(200);
  expect(proxyReads).toBeLessThan(5_000);
});

test('a view that fails without a write keeps its own error', async () => {
  const { read } = await openWithView(() => {
    throw new TypeError("Cannot assign to read only property 'mine'");
  });
  await expect(read()).rejects.toThrow("property 'mine'");
});

test("a view's change to a date or to bytes reaches neither the state nor the next call", async () => {
  const { act, read } = await openWithView(({ state }) => {
    const [date, bytes] = state.list as [Date, Uint8Array];
    return date.setTime(date.getTime() + 1) + ++bytes[0]!;
  });
  await act((ctx) => void (ctx.state.list = [new Date(0), Uint8Array.of(0)]));
  expect([await read(), await read()]).toEqual([2, 2]);
  expect(await act((ctx) => ctx.state.list)).toEqual([new Date(0), Uint8Array.of(0)]);
});
