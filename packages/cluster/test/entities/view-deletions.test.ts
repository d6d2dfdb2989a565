// A reader of views never brings back a deleted entity.

import {
  ask,
  collection,
  durable,
  type DurableContext,
  live,
  memoryStateStore,
  message,
  protocol,
  type StateStore,
  tell,
  view,
} from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const Account = protocol('account', {
  rename: ask<string>(),
  close: ask(),
  expire: ask(),
  invite: ask<string>(),
  init: tell(),
  summary: view<void, string>(),
});
type State = { name: string; createdAtMs: number };
type Context = DurableContext<typeof Account.messages, State, void, { greeting: string }>;
const Notes = collection<string>('notes');

const create = (ctx: Context): void => void (ctx.state.createdAtMs ||= ctx.now());

interface Setup {
  readonly onStart?: (ctx: Context) => unknown;
  readonly remember?: boolean;
  readonly loadMs?: number;
  /** By default, the entity has been deleted. */
  readonly isNew?: boolean;
}

async function open({ onStart = create, remember = false, loadMs, isNew }: Setup = {}) {
  const world = new World();
  const { simulation } = world;
  // The store outlives its node, as a database does.
  const store: StateStore = Object.assign(memoryStateStore()(), { stop: async () => {} });
  if (isNew !== true) {
    await store.start();
    await store.load('account/one', 1);
    await store.delete('account/one', { epoch: 1, version: 1 });
  }
  const seen = { starts: 0, writes: 0, warnings: [] as unknown[] };
  for (const method of ['save', 'append'] as const) {
    const write = store[method].bind(store) as (...all: unknown[]) => Promise<void>;
    store[method] = (...all: unknown[]) => ((seen.writes += 1), write(...all));
  }
  const load = store.load.bind(store);
  if (loadMs !== undefined)
    store.load = (...all) =>
      new Promise<void>((resolve) => simulation.after(loadMs, resolve)).then(() => load(...all));
  const warn = (...line: unknown[]): void => void seen.warnings.push(line);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn, child: () => logger };
  const account = durable(Account, {
    state: (): State => ({ name: '', createdAtMs: 0 }),
    local: () => ({ greeting: '' }),
    views: { summary: ({ state, local }) => `${local.greeting} ${state.name} ${state.createdAtMs > 0}` },
    async onStart(ctx) {
      seen.starts += 1;
      ctx.local.greeting = 'hello';
      await onStart(ctx);
    },
    on: {
      rename: (ctx, name) => void (ctx.state.name = name),
      close: (ctx) => ctx.delete(),
      expire: (ctx) => ctx.deleteAfter(100),
      invite: (ctx, id) => ctx.outbox(Account, id).tell.init(),
      init: create,
    },
  });
  const start = async (name: string) => {
    const cluster = await world.start(name, { joinAddresses: [], logger });
    const index = { fields: ({ name: owner }: State) => ({ owner }), lists: [['owner']] } as const;
    const options = { store: () => store, stateLoss: 'accepted', passivateAfterMs: 5_000, remember } as const;
    const accounts = cluster.entities(account, { ...options, index });
    const ref = accounts.get('one');
    const summary = live(ref).summary();
    return {
      accounts,
      ref,
      watch: () => summary.subscribe(() => {}),
      shows: (value: string) =>
        simulation.runUntil(() => summary.current.status === 'live' && summary.current.value === value, {
          what: `the view shows "${value}"`,
          withinMs: 2_000,
        }),
      /** Lets every pending write happen, and returns the stored entities. */
      storedIds: async () => {
        await simulation.advance(12_000);
        const { items } = await simulation.settle(accounts.find({ where: { owner: { from: '' } } }));
        return items.map(({ id }) => id);
      },
    };
  };
  const node = await start('a');
  await node.storedIds();
  Object.assign(seen, { writes: 0, warnings: [] });
  return { world, simulation, seen, start, ...node };
}

test.each([false, true])(
  'a watch leaves a deleted entity deleted, and shows it once a message recreates it (remember: %s)',
  async (remember) => {
    const { simulation, accounts, ref, watch, shows, storedIds } = await open({ remember });
    watch();
    for (const remove of [() => accounts.delete('one'), () => ref.ask.close()]) {
      await simulation.settle(ref.ask.rename('Ada'));
      await shows('hello Ada true');
      await simulation.settle(remove());
      expect(await storedIds()).toEqual([]);
      await shows('hello  false');
    }
  },
);

test('onStart may store an entity that has never existed, even if only a watch activates it', async () => {
  const { watch, shows, storedIds } = await open({ isNew: true });
  watch();
  expect(await storedIds()).toEqual(['one']);
  await shows('hello  true');
});

test('an outbox message creates a watched entity, even if the watch reconnects during the load', async () => {
  const { simulation, accounts, watch, shows, storedIds } = await open({ loadMs: 300 });
  watch();
  await shows('hello  false');
  await simulation.settle(accounts.get('two').ask.invite('one'));
  await shows('hello  true');
  expect(await storedIds()).toEqual(['one', 'two']);
});

test.each<[string, (ctx: Context) => unknown]>([
  ['changes the state', create],
  ['sets a reminder', (ctx) => ctx.remind('soon', { afterMs: 10 }, message('init'))],
  ['uses the outbox', (ctx) => ctx.outbox(Account, 'two').tell.init()],
  ['adds an item', (ctx) => ctx.collection(Notes).append('note')],
  ['sends itself a message', (ctx) => ctx.self.tell.init()],
])('a watch writes nothing, and logs no warning, if onStart %s', async (_what, onStart) => {
  const { seen, watch, shows, storedIds } = await open({ onStart });
  const unsubscribe = watch();
  expect(await storedIds()).toEqual([]);
  await shows('hello  false');
  unsubscribe();
  expect([await storedIds(), seen]).toEqual([[], { starts: 1, writes: 0, warnings: [] }]);
});

test('a watch leaves an expired entity deleted', async () => {
  const { simulation, ref, watch, shows, storedIds } = await open();
  watch();
  await simulation.settle(ref.ask.expire());
  expect(await storedIds()).toEqual([]);
  await shows('hello  false');
});

test.each([false, true])('no reader creates the entity on a later owner (remember: %s)', async (remember) => {
  const { world, simulation, seen, start, watch, shows } = await open({ remember });
  watch();
  await shows('hello  false');
  await simulation.settle(world.node('a').stop());
  const { ref, storedIds } = await start('b');
  expect([await storedIds(), seen.starts]).toEqual([[], 1]);
  expect(await simulation.settle(live(ref).summary().get())).toBe('hello  false');
  expect(await storedIds()).toEqual([]);
});

test('timers and background work write nothing either', async () => {
  const { seen, watch, storedIds } = await open({
    onStart(ctx) {
      ctx.every(1_000, message('init'), { keepAlive: false });
      ctx.afterCommit(async () => ctx.self.ask.rename('Ada'));
    },
  });
  const unsubscribe = watch();
  await storedIds();
  unsubscribe();
  expect([await storedIds(), seen]).toEqual([[], { starts: 1, writes: 0, warnings: [] }]);
});

test.each(['rename', 'close'] as const)(
  'the process survives an ask to %s the entity that nothing awaits',
  async (name) => {
    const { watch, storedIds } = await open({
      onStart: (ctx) =>
        ctx.afterCommit(
          () =>
            void Promise.resolve().then(() =>
              name === 'close' ? ctx.self.ask.close() : ctx.self.ask.rename('Ada'),
            ),
        ),
    });
    watch();
    // Vitest fails the run if a rejection is unhandled.
    expect(await storedIds()).toEqual([]);
  },
);

test('a message that background work later sends to its own entity does not create it', async () => {
  const { watch, storedIds } = await open({
    onStart: (ctx) => ctx.afterCommit(() => Promise.resolve().then(() => ctx.self.tell.init())),
  });
  watch();
  expect(await storedIds()).toEqual([]);
});

test('the first message does not restart an entity that has not tried to write', async () => {
  const { simulation, seen, ref, watch, shows } = await open({ onStart() {} });
  watch();
  await shows('hello  false');
  await simulation.settle(ref.ask.rename('Ada'));
  await shows('hello Ada false');
  expect(seen.starts).toBe(1);
});

test('onStart may write if a reader activates an entity that is stored', async () => {
  const { simulation, ref, watch, shows, storedIds } = await open({
    onStart: (ctx) => (ctx.state.name += '+'),
  });
  await simulation.settle(ref.ask.rename('Ada'));
  await storedIds();
  watch();
  await shows('hello Ada+ false');
});
