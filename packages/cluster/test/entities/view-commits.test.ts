// A view shows all that the store has acknowledged and nothing else, however the entity writes.

import { ActorError, collection, live, memoryStateStore, type StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Log, type LogContext, LogWorld } from './viewed-log.ts';

const History = collection<string>('history');
type Fault = 'rejected' | 'unconfirmed';

/** Starts a node whose store takes 200 ms for each write, and fails the writes while `faults.next` is set. */
async function open(changes?: Parameters<LogWorld['define']>[0]) {
  const world = new LogWorld();
  const cluster = await world.start('a', { joinAddresses: [] });
  const store: StateStore = memoryStateStore()();
  const faults: { next?: Fault | undefined } = {};
  for (const method of ['save', 'append'] as const) {
    const write = store[method].bind(store) as (...all: unknown[]) => Promise<void>;
    store[method] = async (key: string, ...rest: unknown[]) => {
      const fault = key.startsWith('log/') ? faults.next : undefined;
      await world.sleep(200);
      if (fault === 'rejected') throw new ActorError('ACTOR_CONFIG_INVALID', 'rejected', { outcome: 'none' });
      await write(key, ...rest);
      if (fault === 'unconfirmed') throw new Error('the connection broke');
    };
  }
  Object.assign(store, { saveWithin: (_, ...write) => store.save(...write) } satisfies Partial<StateStore>);
  const logs = cluster.entities(world.define(changes), { store: () => store, stateLoss: 'accepted' });
  const log = logs.get('one');
  const watch = world.watch(log);
  await watch.shows([]);
  return { world, logs, log, watch, faults, store };
}

const writes: Record<string, (ctx: LogContext, line: string) => unknown> = {
  save: (ctx, line) => (ctx.state.lines.push(line), ctx.save()),
  record: (ctx, line) => ctx.record(line),
  'a save in a transaction': (ctx, line) => (
    ctx.state.lines.push(line),
    ctx.save({ within: (save) => save({}) })
  ),
  'an implicit save': (ctx, line) => (ctx.state.lines.push(line), ctx.collection(History).append(line)),
  'an event with an outbox message': (ctx, line) => (
    ctx.outbox(Log, 'two').tell.deliver(line),
    ctx.record(line)
  ),
};

describe.each(Object.entries(writes))('%s', (_, write) => {
  test('is shown once the store has acknowledged it, and not before', async () => {
    const { world, log, watch } = await open();
    for (const [before, line] of [
      [[], 'first'],
      [['first'], 'second'],
    ] as const) {
      let during: Promise<unknown> | undefined;
      const error = await world.act(log, (ctx) => {
        during = world.sleep(100).then(() => live(log).lines().get());
        return write(ctx, line);
      });
      expect([error, await during]).toEqual([undefined, before]);
      await watch.shows([...before, line]);
    }
  });

  test('is in a read that follows its reply', async () => {
    const { world, log } = await open();
    for (const line of ['first', 'second']) {
      await world.act(log, (ctx) => write(ctx, line));
      expect((await world.read(log)).at(-1)).toBe(line);
    }
  });

  test('is never shown if the store rejects it', async () => {
    const { world, log, watch, faults } = await open();
    await world.act(log, (ctx) => write(ctx, 'kept'));
    faults.next = 'rejected';
    expect(await world.act(log, (ctx) => write(ctx, 'lost'))).toBeInstanceOf(Error);
    await world.simulation.advance(5_000);
    await watch.shows(['kept']);
    expect(watch.everShown()).toEqual(new Set(['kept']));
  });

  test('is shown after a reload if the store took it without confirming', async () => {
    const { world, log, watch, faults } = await open();
    await world.act(log, (ctx) => ctx.save());
    faults.next = 'unconfirmed';
    expect(await world.act(log, (ctx) => write(ctx, 'stored'))).toBeInstanceOf(Error);
    await watch.shows(['stored']);
  });
});

test('a change that is not saved, or is rolled back, is never shown', async () => {
  const { world, log, watch } = await open();
  await world.act(log, async (ctx) => {
    ctx.state.lines.push('rolled back');
    ctx.collection(History).append('item');
    await world.sleep(200);
    throw new Error('failed');
  });
  await world.act(log, (ctx) => ctx.state.lines.push('unsaved'));
  await world.act(log, (ctx) => ctx.record('event'));
  await watch.shows(['event']);
  expect(watch.everShown()).toEqual(new Set(['event']));
});

test('an event that is retracted because apply throws is never shown', async () => {
  let actorState: unknown;
  const { world, log, watch } = await open({
    apply(state, line: string) {
      if (line === 'retracted' && state === actorState) throw new Error('only the real state fails');
      state.lines.push(line);
    },
  });
  const error = await world.act(log, async (ctx) => {
    actorState = ctx.state;
    await ctx.record('kept');
    await ctx.record('retracted');
  });
  expect(error).toMatchObject({ message: expect.stringContaining('only the real state fails') });
  await world.simulation.advance(1_000);
  await watch.shows(['kept']);
  expect(watch.everShown()).toEqual(new Set(['kept']));
});

test('an outbox message is shown once its receiver has stored it', async () => {
  const { world, logs, watch } = await open();
  await world.act(logs.get('two'), (ctx) => ctx.outbox(Log, 'one').tell.deliver('hello'));
  await watch.shows(['hello']);
});

test('events are shown once each, across the snapshots that replace them', async () => {
  const { world, log, watch } = await open();
  const lines = Array.from({ length: 40 }, (_, index) => `${index}`.padEnd(5_000, '.'));
  for (const [index, line] of lines.entries()) {
    await world.act(log, (ctx) => ctx.record(line));
    expect(await world.read(log)).toHaveLength(index + 1);
  }
  await watch.shows(lines);
});

test('a deleted entity shows its initial state, however it is deleted', async () => {
  const { world, logs, log, watch } = await open();
  const deletions = [
    () => world.act(log, (ctx) => ctx.delete()),
    () => world.simulation.settle(logs.delete('one')),
    () =>
      world.act(log, (ctx) => ctx.save({ deleteAfterMs: 100 })).then(() => world.simulation.advance(5_000)),
  ];
  for (const remove of deletions) {
    await world.act(log, (ctx) => ctx.record('line'));
    await watch.shows(['line']);
    await remove();
    expect(await world.read(log)).toEqual([]);
    await watch.shows([]);
  }
});

test('a view does not share the objects of the initial state with the actor', async () => {
  const shared: string[] = [];
  const { world, log, watch } = await open({ state: () => ({ lines: shared }) });
  watch.unsubscribe();
  const again = world.watch(log);
  await again.shows([]);
  await world.act(log, (ctx) => ctx.state.lines.push('unsaved'));
  expect(await world.simulation.settle(live(log).lines().get())).toEqual([]);
});

test('a view sees the state after migrations and the codec', async () => {
  const world = new LogWorld();
  // The store outlives its node, as a database does.
  const store = Object.assign(memoryStateStore()(), { stop: async () => {} });
  const options = { store: () => store, stateLoss: 'accepted' } as const;
  const old = (await world.start('a', { joinAddresses: [] })).entities(world.define(), options);
  await world.act(old.get('one'), (ctx) => (ctx.state.lines.push('saved'), ctx.save()));
  await world.simulation.settle(world.node('a').stop());
  const definition = world.define({
    migrate: { 1: { state: ({ lines }: { lines: string[] }) => lines.join('+').toUpperCase() } },
    stored: {
      encode: ({ lines }) => lines.join('+'),
      decode: (text: string) => ({ lines: text.split('+') }),
    },
  });
  const log = (await world.start('b', { joinAddresses: [] })).entities(definition, options).get('one');
  const watch = world.watch(log);
  await watch.shows(['SAVED']);
  await world.act(log, (ctx) => (ctx.state.lines.push('new'), ctx.save()));
  await watch.shows(['SAVED', 'new']);
});

test('reads decode the stored state once for each write', async () => {
  let decodes = 0;
  const { world, log, watch } = await open({
    stored: {
      encode: ({ lines }) => lines,
      decode: (lines: string[]) => ((decodes += 1), { lines }),
    },
  });
  watch.unsubscribe();
  for (const line of ['first', 'second']) {
    await world.act(log, (ctx) => (ctx.state.lines.push(line), ctx.save()));
    decodes = 0;
    for (let reads = 0; reads < 5; reads += 1) expect((await world.read(log)).at(-1)).toBe(line);
    expect(decodes).toBe(1);
  }
});

test('a first event that the store rejects leaves no state behind', async () => {
  const { world, log, store } = await open();
  const append = store.append.bind(store);
  store.append = () =>
    Promise.reject(new ActorError('ACTOR_CONFIG_INVALID', 'rejected', { outcome: 'none' }));
  expect(await world.act(log, (ctx) => ctx.record('lost'))).toBeInstanceOf(Error);
  expect((await store.read?.('log/one'))?.value).toBeUndefined();
  store.append = append;
  await world.act(log, (ctx) => ctx.record('kept'));
  expect(await store.read?.('log/one')).toMatchObject({
    value: expect.any(Uint8Array),
    events: { length: 1 },
  });
});
