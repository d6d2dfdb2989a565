// Tests event sourcing with durable().

import { memoryStateStore, refuse, reliable, type StateStore } from '@actor/core';
import { expect, test } from 'vitest';
import { Box, open, type Setup, type State } from './harness.ts';

const apply = (state: State, event: unknown): void => {
  state.list.push(event);
  if (event === 'invalid') throw new Error('invalid event');
  if (typeof event === 'number') state.n += event;
};
const openSourced = (setup?: Setup) => open({ ...setup, definition: { apply, ...setup?.definition } });

test('an event is applied at once, and the first one is stored as a snapshot', async () => {
  const { act, control, stored } = await openSourced();
  expect(await act(({ state }) => state.n)).toBe(0);
  const result = await act((ctx) => {
    const { state } = ctx;
    ctx.record(2);
    return state.n;
  });
  expect([result, control.writes, await stored()]).toEqual([2, ['save x'], { n: 2, list: [2] }]);
});

test('the events of several calls are one write, without those of a refused call', async () => {
  const { call, all, act, control, stored } = await openSourced();
  await act((ctx) => ctx.record(1));
  await all(
    call((ctx) => (ctx.record(2), ctx.record(3))),
    call((ctx) => {
      ctx.record(100);
      throw refuse(Box, 'no', {});
    }),
    call((ctx) => ctx.record(4)),
  );
  await act((ctx) => ctx.record(5));
  expect(control.writes).toEqual(['save x', 'save x', 'append x']);
  expect(await stored()).toEqual({ n: 15, list: [1, 2, 3, 4, 5] });
});

test('only apply may change the state', async () => {
  const { call, all } = await openSourced();
  const [error] = await all(call((ctx) => ctx.state.list.push(1)));
  expect(error.message).toContain('only apply may change its state');
});

test('a handler that catches an error of apply still fails, because the event may be half applied', async () => {
  const { call, all, stored } = await openSourced();
  const [error] = await all(call((ctx) => expect(() => ctx.record('invalid')).toThrow('invalid event')));
  expect([error.message, await stored()]).toEqual([
    expect.stringContaining('invalid event'),
    { n: 0, list: [] },
  ]);
});

test('an event is stored as it was recorded, and a load gives the state that the handlers saw', async () => {
  const aliasing = (state: State, event: unknown): void => {
    if (event === 'bump') (state.list[0] as { n: number }).n += 1;
    else state.list.push(event, event);
  };
  const { act, stored } = await openSourced({ definition: { apply: aliasing } });
  await act((ctx) => {
    const event = { n: 1 };
    ctx.record(event);
    event.n = 50;
  });
  const seen = await act((ctx) => (ctx.record('bump'), ctx.state));
  expect([seen.list, await stored()]).toEqual([[{ n: 2 }, { n: 1 }], seen]);
});

test('a load replays at most 100 events, and duplicates of all of them are recognized', async () => {
  const { boxes, settle, stored, store } = await openSourced();
  for (const at of [...Array(250).keys(), ...Array(250).keys()])
    await settle(reliable(boxes.get('x')).tell.add(1, { key: `k${at}` }));
  expect((await store.read?.('box/x'))?.events.length).toBeLessThanOrEqual(100);
  expect((await stored()).n).toBe(250);
});

test('the index follows appended and grouped events', async () => {
  const { act, call, all, boxes, settle } = await openSourced({
    options: { index: { fields: ({ n }) => ({ n }), lists: [['n']] } },
  });
  const count = (n: number) => settle(boxes.count({ where: { n } }));
  await act((ctx) => ctx.record(1));
  expect(await count(1)).toBe(1);
  await all(
    call((ctx) => ctx.record(1)),
    call((ctx) => ctx.record(1)),
  );
  expect(await count(3)).toBe(1);
  await act((ctx) => ctx.record(1));
  expect(await count(4)).toBe(1);
});

test('a store that retains only appended events gets each in a write of its own', async () => {
  const eventsAfter = async () => ({ events: [], position: 0 });
  const store: StateStore = Object.assign(memoryStateStore()(), { eventsAfter, savesHistory: true });
  const { call, all, control, stored } = await openSourced({ store });
  const results = await all(
    call((ctx) => ctx.record(1)),
    call((ctx) => (ctx.record(10), ctx.record(10))),
    call((ctx) => (ctx.record(10), ctx.delete())),
    call((ctx) => ctx.record(2)),
  );
  const rejected = { message: expect.stringContaining('can then record only one event') };
  expect(results).toMatchObject([undefined, rejected, rejected, undefined]);
  expect([control.writes, (await stored()).n]).toEqual([['save x', 'append x', 'append x'], 3]);
});

const retaining = { eventsAfter: async () => ({ events: [], position: 0 }) };

test.each([{}, retaining])('state() only initialises new entities, in a store with %o', async (members) => {
  let n = 0;
  const store = Object.assign(memoryStateStore()(), members);
  const { act, stored } = await openSourced({
    store,
    definition: { state: () => ({ n: (n += 100), list: [] }) },
  });
  for (let times = 0; times < 2; times += 1) {
    const confirmed = await act((ctx) => (ctx.record(1), ctx.state));
    expect(await stored()).toEqual(confirmed);
    await act((ctx) => ctx.delete());
  }
});

test.each([{}, retaining])(
  'a load agrees on an event with an undefined field, in a JSON store with %o',
  async (members) => {
    const store = Object.assign(memoryStateStore()(), members, { format: 'json' as const });
    const { act, stored } = await open({ store, definition: { apply: Object.assign } });
    await act((ctx) => ctx.record({ coupon: 'welcome' }));
    const confirmed = await act((ctx) => (ctx.record({ coupon: undefined }), ctx.state));
    expect(await stored()).toEqual(confirmed);
  },
);

test('an event is not appended to a state that each load migrates', async () => {
  const store = memoryStateStore()();
  const writes = { save: store.save.bind(store), append: store.append.bind(store) };
  const { act: actBefore, stored: unload } = await openSourced({ store });
  await actBefore((ctx) => (ctx.record(1), ctx.record(1)));
  await unload();
  // The harness has tied the writes to the first node's clock.
  Object.assign(store, writes);
  let n = 0;
  const migrate = { 1: { state: (state: State) => ({ ...state, n: (n += 100) }) } };
  const { act, stored, simulation } = await openSourced({ store, definition: { migrate } });
  await simulation.advance(60_000);
  const confirmed = await act((ctx) => (ctx.record(1), ctx.state));
  expect([confirmed.list, await stored()]).toEqual([[1, 1, 1], confirmed]);
});

test.each([false, true])(
  'an entity that has only events gets a snapshot of its state in memory (after a failed message: %s)',
  async (hasFailedMessage) => {
    let n = 0;
    const { act, store, settle, register, simulation, seen } = await openSourced({
      definition: { state: () => ({ n: (n += 100), list: [] }) },
      options: { passivateAfterMs: 7_200_000, shards: 1 },
    });
    for (const event of [1, 2]) await act((ctx) => ctx.record(event), 'model');
    const { events } = await settle(store.load('box/model', Number.MAX_SAFE_INTEGER));
    await settle(store.load('box/x', 1));
    await settle(store.append('box/x', events[0]!, { epoch: 1, version: 1 }));
    if (hasFailedMessage) {
      const invalid = register((ctx) => ctx.record('invalid'));
      await act((ctx) => ctx.outbox(Box, 'x').tell.run(invalid, { onFailure: 'failed' }), 'sender');
      await simulation.advance(2_700_000);
      expect(seen.failures).toHaveLength(1);
    }
    const confirmed = await act((ctx) => (ctx.record(3), ctx.stop(), ctx.state));
    expect([confirmed.list, await act((ctx) => ctx.state)]).toEqual([[2, 3], confirmed]);
  },
);
