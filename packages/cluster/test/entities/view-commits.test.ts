// A view shows all that the store has acknowledged and nothing else, however the entity writes.

import { type Actor, ActorError, collection, live, memoryStateStore, type StateStore } from '@actor/core';
import type { OwnWritesContext } from '@actor/core/internal';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { StateFormat } from '../../src/entity-engine/persistence/state-format.ts';
import { Log, type LogContext, LogWorld } from './viewed-log.ts';

const History = collection<string>('history');
type Fault = 'rejected' | 'unconfirmed';
type Define = (world: LogWorld) => Actor<typeof Log.messages, { lines: string[] }, void>;
const withEvents: Define = (world) => world.define();
const withSnapshots: Define = (world) => world.define({ apply: undefined });
const withOwnWrites: Define = (world) => world.defineWithOwnWrites();

/** Returns the context of an entity that is defined with `withOwnWrites`. */
const own = (ctx: object) => ctx as OwnWritesContext<typeof Log.messages, { lines: string[] }, void>;

/** Starts a node whose store takes 200 ms for each write, and fails the writes while `faults.next` is set. */
async function open(define = withEvents) {
  const world = new LogWorld();
  const cluster = await world.start('a', { joinAddresses: [] });
  const store: StateStore = memoryStateStore()();
  const faults = { next: undefined as Fault | undefined, count: 0 };
  for (const method of ['save', 'append'] as const) {
    const write = store[method].bind(store) as (...all: unknown[]) => Promise<void>;
    store[method] = async (key: string, ...rest: unknown[]) => {
      const fault = key.startsWith('log/') ? faults.next : undefined;
      if (fault !== undefined) faults.count += 1;
      await world.sleep(200);
      if (fault === 'rejected') throw new ActorError('ACTOR_CONFIG_INVALID', 'rejected', { outcome: 'none' });
      await write(key, ...rest);
      if (fault === 'unconfirmed') throw new Error('the connection broke');
    };
  }
  Object.assign(store, { saveWithin: (_, ...write) => store.save(...write) } satisfies Partial<StateStore>);
  const logs = cluster.entities(define(world), { store: () => store, stateLoss: 'accepted' });
  const log = logs.get('one');
  const watch = world.watch(log);
  await watch.shows([]);
  return { world, logs, log, watch, faults, store };
}

describe.each<[string, Define, (ctx: LogContext, line: string) => unknown]>([
  ['a change of the state', withSnapshots, (ctx, line) => ctx.state.lines.push(line)],
  ['an event', withEvents, (ctx, line) => ctx.record(line)],
  [
    'a change in a transaction of the store',
    withSnapshots,
    (ctx, line) => (
      ctx.state.lines.push(line),
      ctx.joinCommit(
        (body) => body({}, {}),
        () => {},
      )
    ),
  ],
  [
    'a change with an item',
    withSnapshots,
    (ctx, line) => (ctx.state.lines.push(line), ctx.collection(History).append(line)),
  ],
  [
    'an event with an outbox message',
    withEvents,
    (ctx, line) => (ctx.outbox(Log, 'two').tell.deliver(line), ctx.record(line)),
  ],
  [
    'a snapshot that the entity writes itself',
    withOwnWrites,
    (ctx, line) => (ctx.state.lines.push(line), own(ctx).save({})),
  ],
  ['an event that the entity writes itself', withOwnWrites, (ctx, line) => own(ctx).record(line, {})],
])('%s', (_, define, write) => {
  test('is shown once the store has acknowledged it, and not before', async () => {
    const { world, log, watch } = await open(define);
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
    const { world, log } = await open(define);
    for (const line of ['first', 'second']) {
      await world.act(log, (ctx) => write(ctx, line));
      expect((await world.read(log)).at(-1)).toBe(line);
    }
  });

  test('is never shown if the store rejects it', async () => {
    const { world, log, watch, faults } = await open(define);
    await world.act(log, (ctx) => write(ctx, 'kept'));
    faults.next = 'rejected';
    expect(await world.act(log, (ctx) => write(ctx, 'lost'))).toBeInstanceOf(Error);
    expect(faults.count).toBeGreaterThan(0);
    await world.simulation.advance(5_000);
    await watch.shows(['kept']);
    expect(watch.everShown()).toEqual(new Set(['kept']));
  });

  test('is shown after a reload if the store took it without confirming', async () => {
    const { world, log, watch, faults } = await open(define);
    await world.act(log, (ctx) => write(ctx, 'kept'));
    faults.next = 'unconfirmed';
    expect(await world.act(log, (ctx) => write(ctx, 'stored'))).toBeInstanceOf(Error);
    expect(faults.count).toBeGreaterThan(0);
    await watch.shows(['kept', 'stored']);
  });
});

test('a change that is rolled back is never shown', async () => {
  const { world, log, watch } = await open();
  await world.act(log, async (ctx) => {
    ctx.record('rolled back');
    ctx.collection(History).append('item');
    await world.sleep(200);
    throw new Error('failed');
  });
  await world.act(log, (ctx) => ctx.record('event'));
  await watch.shows(['event']);
  expect(watch.everShown()).toEqual(new Set(['event']));
});

test('a change that an entity with its own writes has not saved is never shown', async () => {
  const { world, log, watch } = await open(withOwnWrites);
  await world.act(log, (ctx) => ctx.state.lines.push('unsaved'));
  await world.act(log, (ctx) => own(ctx).record('event', {}));
  await watch.shows(['event']);
  expect(watch.everShown()).toEqual(new Set(['event']));
});

test('the events of a handler are never shown if apply throws for one of them', async () => {
  const apply = (state: { lines: string[] }, line: string): void => {
    state.lines.push(line);
    if (line === 'bad') throw new Error('a bad event');
  };
  const { world, log, watch } = await open((of) => of.define({ apply }));
  await world.act(log, (ctx) => ctx.record('kept'));
  const error = await world.act(log, (ctx) => (ctx.record('rolled back'), ctx.record('bad')));
  expect(error).toMatchObject({ message: expect.stringContaining('a bad event') });
  await world.simulation.advance(1_000);
  await watch.shows(['kept']);
  expect(watch.everShown()).toEqual(new Set(['kept']));
});

test('an outbox message is shown once its receiver has stored it', async () => {
  const { world, logs, watch } = await open();
  await world.act(logs.get('two'), (ctx) => ctx.outbox(Log, 'one').tell.deliver('hello'));
  await watch.shows(['hello']);
});

test.each([
  ['durable()', withEvents],
  ['an entity with its own writes', withOwnWrites],
])('the events of %s are shown once each, across the snapshots that replace them', async (_name, define) => {
  const { world, log, watch, store } = await open(define);
  const lines = Array.from({ length: 40 }, (_, index) => `${index}`.padEnd(10_000, '.'));
  for (const [index, line] of lines.entries()) {
    await world.act(log, (ctx) => (define === withEvents ? ctx.record(line) : own(ctx).record(line, {})));
    expect(await world.read(log)).toHaveLength(index + 1);
  }
  await watch.shows(lines);
  expect((await store.read?.('log/one'))?.events.length).toBeLessThan(lines.length - 1);
});

test('a deleted entity shows its initial state, however it is deleted', async () => {
  const { world, logs, log, watch } = await open();
  const deletions = [
    () => world.act(log, (ctx) => ctx.delete()),
    () => world.simulation.settle(logs.delete('one')),
    () => world.act(log, (ctx) => ctx.deleteAfter(100)).then(() => world.simulation.advance(5_000)),
  ];
  for (const remove of deletions) {
    await world.act(log, (ctx) => ctx.record('line'));
    await watch.shows(['line']);
    await remove();
    expect(await world.read(log)).toEqual([]);
    await watch.shows([]);
  }
});

test('a view does not share the objects of the initial state with an entity that has its own writes', async () => {
  const shared: string[] = [];
  const { world, log, watch } = await open((of) => of.defineWithOwnWrites(() => ({ lines: shared })));
  watch.unsubscribe();
  const again = world.watch(log);
  await again.shows([]);
  await world.act(log, (ctx) => ctx.state.lines.push('unsaved'));
  expect(await world.simulation.settle(live(log).lines().get())).toEqual([]);
});

test('a view sees the state after migrations', async () => {
  const world = new LogWorld();
  // The store outlives its node, as a database does.
  const store = Object.assign(memoryStateStore()(), { stop: async () => {} });
  const options = { store: () => store, stateLoss: 'accepted' } as const;
  const old = (await world.start('a', { joinAddresses: [] })).entities(world.define(), options);
  await world.act(old.get('one'), (ctx) => ctx.record('saved'));
  await world.simulation.settle(world.node('a').stop());
  const definition = world.define({
    migrate: {
      1: { state: ({ lines }: { lines: string[] }) => ({ lines: lines.map((line) => line.toUpperCase()) }) },
    },
  });
  const log = (await world.start('b', { joinAddresses: [] })).entities(definition, options).get('one');
  const watch = world.watch(log);
  await watch.shows(['SAVED']);
  await world.act(log, (ctx) => ctx.record('new'));
  await watch.shows(['SAVED', 'new']);
});

test('reads of an entity with its own writes decode the stored state once for each write', async () => {
  const { world, log, watch } = await open(withOwnWrites);
  const decodes = vi.spyOn(StateFormat.prototype, 'replay');
  onTestFinished(() => decodes.mockRestore());
  watch.unsubscribe();
  for (const line of ['first', 'second']) {
    await world.act(log, (ctx) => (ctx.state.lines.push(line), own(ctx).save({})));
    decodes.mockClear();
    for (let reads = 0; reads < 5; reads += 1) expect((await world.read(log)).at(-1)).toBe(line);
    expect(decodes).toHaveBeenCalledOnce();
  }
});

test('a first event that the store rejects leaves no state behind', async () => {
  const { world, log, store, faults } = await open();
  faults.next = 'rejected';
  expect(await world.act(log, (ctx) => ctx.record('lost'))).toBeInstanceOf(Error);
  expect(faults.count).toBeGreaterThan(0);
  expect(await store.read?.('log/one')).toMatchObject({ value: undefined, events: [] });
  faults.next = undefined;
  await world.act(log, (ctx) => ctx.record('kept'));
  expect(await world.read(log)).toEqual(['kept']);
});
