// A node is refused if its code doesn't match the stored data: if a state has changed without a step, or a type is dropped.

import { ask, durable, type Migrations, protocol, type StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, type ClusterManager, replicatedState } from '../../src/index.ts';
import { database } from '../queries/shop.ts';
import { LogRecorder, World } from '../world.ts';

type State = Record<string, unknown>;
type App = (cluster: ClusterManager, store: StateStoreFactory) => unknown;

let world: World;
beforeEach(() => void (world = new World()));
afterEach(() => world.stop());
const { settle, advance } = simulatedTime(() => world.simulation);

const protocolOf = (name: string) => protocol(name, { put: ask<State, void>(), get: ask<void, State>() });
const define = (name: string, state: (id: string) => State, migrate?: Migrations) =>
  durable(protocolOf(name), {
    state,
    ...(migrate && { migrate: migrate as never }),
    on: { put: (ctx, fields) => void Object.assign(ctx.state, fields), get: (ctx) => ({ ...ctx.state }) },
  });
const appOf =
  (...types: ReturnType<typeof define>[]): App =>
  (cluster, store) =>
    types.map((type) => cluster.entities(type, { store, shards: 4, args: (id) => id }));

const wallet = define('wallet', () => ({ balance: 0 }));
const inCents = define('wallet', () => ({ cents: 0 }));
const step = { 1: { state: ({ balance }: State) => ({ cents: balance }) } };
const migrated = define('wallet', () => ({ cents: 0 }), step);
const account = define('account', () => ({ balance: 0 }));
const note = define('note', () => ({ text: '' }));

const entity = (node: string, type = 'wallet', id = 'ada') =>
  world.node(node).entities(protocolOf(type)).get(id).ask;
const reasonsOf = (node: string): string => world.node(node).health().reasons.join();

describe.each(['a database', 'a database and a consensus', 'a replicated store'])('with %s', (setup) => {
  let store: StateStoreFactory;
  beforeEach(() => void (store = setup === 'a replicated store' ? replicatedState() : database().factory));

  /** Replaces the nodes at once. `cluster` names all nodes. */
  async function deploy(apps: Record<string, App>, cluster = 'a', config: Partial<ClusterConfig> = {}) {
    const names = Object.keys(apps);
    for (const name of names) if (world.seats.has(name)) await settle(world.node(name).stop());
    const joinAddresses = [...cluster].map((name) => `${name}.test:1`);
    for (const name of names) {
      const consensus = setup === 'a database' ? {} : world.withRaft(name);
      apps[name]?.(world.make(name, { ...consensus, joinAddresses, ...config }), store);
    }
    await settle(Promise.all(names.map((name) => world.node(name).start())));
    await advance(12_000);
  }

  async function withWallet(app = appOf(wallet), cluster = 'a'): Promise<void> {
    await deploy(Object.fromEntries([...cluster].map((name) => [name, app])), cluster);
    await settle(entity('a').put({ balance: 500 }));
  }

  test('a changed state is refused with the step to write, until the step is there', async () => {
    await withWallet();
    await deploy({ a: appOf(inCents) });
    expect(reasonsOf('a')).toMatch(
      /^ACTOR_CONFIG_INVALID: .*"balance" is gone, "cents" is new.*start afresh/,
    );
    expect(reasonsOf('a')).toContain('1: { state: (old: <its old type>) => ({ ...old, cents: <number> }) }');
    await expect(settle(entity('a').get())).rejects.toThrow('without a migrate step');
    await deploy({ a: appOf(migrated) });
    expect(await settle(entity('a').get())).toEqual({ cents: 500 });
  });

  test('a refusal is logged once, however many types it stops', async () => {
    const log = new LogRecorder();
    await withWallet(appOf(note, wallet, account));
    await deploy({ a: appOf(note, inCents, account) }, 'a', { logger: log.logger });
    expect(log.lines.filter(({ level }) => level === 'warn')).toMatchObject([
      {
        message: expect.stringContaining("doesn't match the stored data"),
        fields: { err: { message: expect.stringContaining('"wallet" has changed without a migrate step') } },
      },
    ]);
  });

  test('each state version has its own outline, so a rollback starts and a changed step is refused', async () => {
    const added = (field: string) =>
      appOf(define('wallet', () => ({ balance: 0, [field]: undefined }), { 1: { additive: true } }));
    await withWallet();
    await deploy({ a: added('nickname') });
    await deploy({ a: appOf(wallet) });
    expect(await settle(entity('a').get())).toEqual({ balance: 500 });
    await deploy({ a: added('alias') });
    expect(reasonsOf('a')).toContain('2: { state:');
  });

  test('a refused node records nothing, and takes no entity of any type from the others', async () => {
    const noteWith = (field: string) => define('note', () => ({ [field]: '' }), { 1: {} });
    await withWallet(appOf(note, wallet), 'abc');
    await deploy({ c: appOf(noteWith('mistake'), inCents) }, 'abc', { appVersion: '9' });
    expect(reasonsOf('c')).toContain('without a migrate step');
    expect(world.node('c').inspect().shards).toMatchObject([{ owned: 0 }, { owned: 0 }]);
    expect(await settle(entity('a').get())).toEqual({ balance: 500 });
    await deploy({ c: appOf(noteWith('body'), wallet) }, 'abc');
    expect([...'abc'].map(reasonsOf)).toEqual(['', '', '']);
  });

  test('of nodes that start at once with different states, only those with one of them serve', async () => {
    const [one, other] = [
      appOf(note, wallet),
      appOf(
        inCents,
        define('note', () => ({ body: '' })),
      ),
    ];
    await deploy({ a: one, b: other, c: one }, 'abc');
    const ids = Array.from({ length: 12 }, (_, at) => `${at}`);
    const calls = ids.flatMap((id) => ['wallet', 'note'].map((type) => entity('a', type, id).put({ id })));
    await settle(Promise.allSettled(calls));
    await advance(5_000);
    const ready = [...'abc'].filter((name) => reasonsOf(name) === '').join('');
    expect(['ac', 'b']).toContain(ready);
    const states = await settle(Promise.all(ids.map((id) => entity(ready[0] ?? '', 'wallet', id).get())));
    for (const state of states) expect(state).toHaveProperty(ready === 'b' ? 'cents' : 'balance');
  });

  test('a node that runs alone may change a type without states', async () => {
    await deploy({ a: appOf(note, wallet) });
    await settle(entity('a', 'note').put({ text: 'x' }));
    await deploy({ a: appOf(note, inCents) });
    await settle(entity('a').put({ cents: 1 }));
    await deploy({ a: appOf(note, wallet) });
    expect(reasonsOf('a')).toContain('"cents" is gone');
  });

  test('an initial state may depend on the id, the time and randomness', async () => {
    let calls = 0;
    const state = (id: string) => ({ balance: 0, [`of${id}`]: new Date(calls), [`key${(calls += 1)}`]: 1 });
    await withWallet(appOf(define('wallet', state)));
    await deploy({ a: appOf(define('wallet', state)) });
    expect(await settle(entity('a').get())).toMatchObject({ balance: 500 });
  });

  test('a type is checked although its `args` rejects a made-up id', async () => {
    const args = (id: string): string => (id === 'ada' ? id : expect.unreachable());
    const app =
      (field: string): App =>
      (cluster) =>
        cluster.entities(
          define('wallet', (id) => ({ [field]: 0, id })),
          { store, args },
        );
    await withWallet(app('balance'));
    await deploy({ a: app('cents') });
    expect(reasonsOf('a')).toContain('"balance" is gone');
  });

  test.each<[string, (id: string) => unknown]>([
    ['rejects', (id) => (id === 'ada' ? id : expect.unreachable())],
    ['finds nothing in', (id) => /[a-z]+/.exec(id)?.[0]],
  ])('a new `args` that %s the made-up id is no change of the state', async (_, args) => {
    const type = define('wallet', (id) => ({ balance: 0, id }));
    await withWallet(appOf(type));
    await deploy({ a: (cluster) => cluster.entities(type, { store, shards: 4, args: args as never }) });
    expect(reasonsOf('a')).toBe('');
  });

  test('a state that works only for a real id is checked', async () => {
    const state = (id: string) => {
      const [, second] = id.split('d');
      return { cents: 0, initial: (second as string).toUpperCase() };
    };
    await withWallet();
    await deploy({ a: appOf(define('wallet', state)) });
    expect(reasonsOf('a')).toContain('"balance" is gone, "cents" is new, "initial" is new');
  });

  test('`args` gets no made-up id if the initial state ignores it', async () => {
    const args = vi.fn<(id: string) => string>((id) => id);
    await withWallet((cluster) =>
      cluster.entities(
        define('wallet', (_) => ({ balance: 0 })),
        { store, args },
      ),
    );
    expect(new Set(args.mock.calls.flat())).toEqual(new Set(['ada']));
  });

  test('a singleton is checked', async () => {
    const host = (type: typeof wallet) => (cluster: ClusterManager) =>
      cluster.singleton(type, { name: 'bank', store, args: '' });
    await deploy({ a: host(wallet) });
    await settle(world.node('a').singleton(wallet.protocol, { name: 'bank' }).ask.put({ balance: 1 }));
    await deploy({ a: host(inCents) });
    expect(reasonsOf('a')).toContain('The state of "wallet.bank" has changed');
  });

  test('a library may change its states and add helper types', async () => {
    await withWallet(appOf(wallet, note));
    await settle(entity('a', 'note').put({ text: 'x' }));
    const options = { store, shards: 4, args: (id: string) => id };
    await deploy({
      a(cluster) {
        cluster.entities(inCents, { ...options, hooks: { library: 'type' } });
        cluster.entities(account, { ...options, hooks: { library: 'helper' } });
      },
    });
    expect(reasonsOf('a')).toBe('');
  });

  test('a node in maintenance mode is neither refused nor recorded', async () => {
    await withWallet();
    await deploy({ a: appOf(inCents) }, 'a', { maintenance: true });
    expect(reasonsOf('a')).not.toContain('migrate');
    await deploy({ a: appOf(wallet) });
    expect(reasonsOf('a')).toBe('');
  });

  test('an import rejects the states of an export that has another outline', async () => {
    await withWallet();
    const { outlines, lines: texts } = await settle(world.node('a').exportPage({}));
    const lines = texts.map((text, at) => ({ text, number: at + 2, position: at + 1 }));
    const request = {
      exportId: 'e',
      digest: 'd',
      attemptId: 'a',
      replace: true,
      isCheck: true,
      outlines,
      lines,
    };
    const importWith = async (type: typeof wallet) => {
      await deploy({ a: appOf(type) }, 'a', { maintenance: true });
      return (await settle(world.node('a').importBatch(request))).problem?.cause;
    };
    expect(await importWith(inCents)).toContain('without a migrate step');
    expect(await importWith(migrated)).toBeUndefined();
  });

  test('a renamed protocol is refused at every start, and the earlier name still works', async () => {
    await withWallet(appOf(wallet), 'abc');
    for (const name of 'cc') {
      await deploy({ [name]: appOf(account) }, 'abc');
      expect(reasonsOf(name)).toContain("cluster.omitTypes(['wallet'])");
    }
    await deploy({ c: appOf(wallet) }, 'abc');
    expect([reasonsOf('c'), await settle(entity('c').get())]).toEqual(['', { balance: 500 }]);
  });

  test.each<[string, App]>([
    ['omits', (cluster) => cluster.omitTypes(['wallet'])],
    ['has a handle for', (cluster) => cluster.entities(wallet.protocol)],
  ])('a node may add a type if it %s the stored one, and need not do so again', async (_, name) => {
    await withWallet(appOf(wallet), 'abc');
    await deploy({ c: (...all) => [name(...all), appOf(account)(...all)] }, 'abc');
    expect(reasonsOf('c')).toBe('');
    await deploy({ c: appOf(account) }, 'abc');
    expect([reasonsOf('c'), await settle(entity('c').get())]).toEqual(['', { balance: 500 }]);
  });

  test('a node may drop a type if it adds none, even if its other types have no states', async () => {
    await withWallet(appOf(wallet, note));
    await deploy({ a: appOf(note) });
    expect(reasonsOf('a')).toBe('');
  });
});

test('nodes that start at once on a slow store wait for one write for each type that they record', async () => {
  const { factory } = database();
  const slowStore: StateStoreFactory = (context) =>
    new Proxy(factory(context), {
      get(target, name) {
        const value = Reflect.get(target, name);
        if (name !== 'read' && name !== 'load' && name !== 'save') return value;
        const { runtime } = context;
        return (...given: unknown[]) =>
          pause(runtime, 100 + 200 * runtime.random()).then(() => value(...given));
      },
    });
  const names = [...'abcdefghi'];
  const app = appOf(...Array.from({ length: 40 }, (_, at) => define(`type${at}`, () => ({ balance: 0 }))));
  for (const name of names)
    app(world.make(name, { joinAddresses: names.map((other) => `${other}.test:1`) }), slowStore);
  await settle(Promise.all(names.map((name) => world.node(name).start())));
  // The forty writes take about eight seconds.
  await advance(15_000);
  expect(names.map(reasonsOf).join('')).toBe('');
});

test('a node records a type whose record has been loaded in a high epoch', async () => {
  const { store, factory } = database();
  appOf(wallet)(world.make('a', { joinAddresses: ['a.test:1'] }), factory);
  await advance(1);
  await settle(store.load('wallet:outline', Date.UTC(2026, 0)));
  await settle(world.node('a').start());
  await advance(5_000);
  expect(reasonsOf('a')).toBe('');
  expect((await settle(store.read('wallet:outline'))).value).toBeDefined();
});

test('a node whose late type is refused also gives up the types that it has not recorded yet', async () => {
  const store = replicatedState();
  const joinAddresses = ['a.test:1'];
  for (const name of 'ab') appOf(note)(world.make(name, { ...world.withRaft(name), joinAddresses }), store);
  await settle(Promise.all([...'ab'].map((name) => world.node(name).start())));
  await advance(12_000);
  appOf(wallet)(world.node('a'), store);
  await advance(5_000);
  await settle(entity('a').put({ balance: 500 }));
  appOf(inCents)(world.node('b'), store);
  await advance(12_000);
  const puts = () => [...'0123456789'].map((id) => entity('a', 'note', id).put({ text: id }));
  await settle(Promise.allSettled(puts()));
  await advance(12_000);
  await settle(Promise.all(puts()));
  expect(reasonsOf('b')).toContain('without a migrate step');
});
