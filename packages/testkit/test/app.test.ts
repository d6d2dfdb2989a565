// Tests what the parts of an application inherit from `defineApp`, and what they don't.

import {
  type App,
  ClusterManager,
  defineApp,
  type EntityOptions,
  type FindableEntities,
} from '@actor/cluster';
import {
  actor,
  type ActorRef,
  type EntityHandle,
  durable,
  entity,
  memoryStateStore,
  silentLogger,
  type StateStoreFactory,
} from '@actor/core';
import { memory } from '@actor/transport-memory';
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { type TestClusterOptions, testCluster, testCrashes } from '../src/index.ts';
import {
  editionRules,
  observeRules,
  oldRules,
  Probe,
  probe,
  probeDefinition,
  type ProbeRef,
  runSlowHandler,
} from './app-probe.ts';

const edition = { edition: 2027 } as const;
const editionOptions = { deduplicateBy: 'time', handlerTimeoutMs: 30_000, serializePayloads: true } as const;
const oldOptions = {
  deduplicateBy: 'time-and-count',
  handlerTimeoutMs: Infinity,
  serializePayloads: false,
} as const;

type Host = TestClusterOptions<ProbeRef>['host'];
const run = (host: Host, body: Parameters<typeof testCluster<ProbeRef>>[1]) =>
  testCluster({ host, standalone: true, expectedErrors: [/did not finish within/] }, body);
const expectRules = (host: Host, rules: object) =>
  run(host, async (t) => expect(await observeRules(t)).toEqual(rules));
const appWith = (options?: EntityOptions<void, false>) =>
  defineApp(edition, (cluster) => cluster.entities(probe, options).get('a'));

function createNode(logger = silentLogger): ClusterManager {
  const cluster = new ClusterManager({ clusterName: 'c', nodeName: 'a', transport: memory(), logger });
  onTestFinished(() => cluster.stop());
  return cluster;
}

describe('edition 2027', () => {
  // The edition is frozen, so never change these expectations.
  test.each<[string, Host]>([
    ['an entity of an application', appWith()],
    ['an entity whose options are undefined', appWith({ store: undefined, deduplicateBy: undefined })],
    ['an entity with a store of its own', appWith({ store: memoryStateStore(), stateLoss: 'accepted' })],
    [
      'a singleton of an application',
      defineApp(edition, (cluster) => cluster.singleton(probe, { name: 'a' })),
    ],
    [
      'an entity with the three options',
      (cluster, store) => cluster.entities(probe, { store, ...editionOptions }).get('a'),
    ],
  ])('%s has expiring keys, a deadline and serialized payloads', (_, host) =>
    expectRules(host, editionRules),
  );

  test.each<[string, Host]>([
    ['an entity without an application', (cluster, store) => cluster.entities(probe, { store }).get('a')],
    ['an entity that overrides the edition', appWith(oldOptions)],
    [
      'a singleton that overrides the edition',
      defineApp(edition, (cluster) => cluster.singleton(probe, { name: 'a', ...oldOptions })),
    ],
  ])('%s has none of its rules', (_, host) => expectRules(host, oldRules));

  test("a definition's handlerTimeoutMs and receiptsMax take precedence", () => {
    const patient = durable(Probe, { ...probeDefinition, handlerTimeoutMs: 60_000, receiptsMax: 10 });
    const app = defineApp(edition, (cluster) => cluster.entities(patient).get('a'));
    return expectRules(app, { ...oldRules, payload: editionRules.payload });
  });

  test("a singleton's deduplicateForMs extends the life of its keys", () => {
    const options = { name: 'a', deduplicateForMs: 30 * 86_400_000 };
    const app = defineApp(edition, (cluster) => cluster.singleton(probe, options));
    return expectRules(app, { ...editionRules, lateRepeat: 'gets its reply' });
  });

  test('a singleton without an application ignores the options for keys, and the node warns', async () => {
    const options = { name: 'a', deduplicateBy: 'time', deduplicateForMs: 60_000 } as const;
    await expectRules((cluster, store) => cluster.singleton(probe, { store, ...options }), oldRules);

    const warn = vi.fn();
    const logger = { ...silentLogger, warn, child: () => logger };
    const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
    defineApp(edition, (cluster) => cluster.singleton(probe, options))(createNode(logger), storage);
    createNode(logger).singleton(probe, { name: 'a', ...storage });
    expect(warn).not.toHaveBeenCalled();
    createNode(logger).singleton(probe, { ...options, ...storage });
    expect(warn).toHaveBeenCalledExactlyOnceWith({ entities: 'probe.a' }, expect.stringContaining('ignores'));
  });

  test("a singleton's deduplicateForMs must be in range only in an application", () => {
    const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
    const host = (cluster: ClusterManager) =>
      cluster.singleton(probe, { name: 'a', deduplicateForMs: 30_000, ...storage });
    expect(() => host(createNode())).not.toThrow();
    expect(() => defineApp(edition, host)(createNode(), storage)).toThrow('deduplicateForMs');
  });
});

describe('the store', () => {
  const local = (): { store: StateStoreFactory; stateLoss: 'accepted' } => ({
    store: memoryStateStore(),
    stateLoss: 'accepted',
  });
  const countAfterCrash = async (host: Host): Promise<number> => {
    let total = 0;
    await run(host, async (t) => {
      await t.app.ask.add();
      await t.crash();
      total = await t.app.ask.add();
    });
    return total;
  };
  const saving = {
    state: probeDefinition.state,
    on: {
      ...probeDefinition.on,
      async add(ctx: { state: { total: number }; save(): Promise<void> }) {
        ctx.state.total += 1;
        await ctx.save();
        return ctx.state.total;
      },
    },
  };

  test.each<[string, (cluster: ClusterManager) => ProbeRef]>([
    ['a durable() entity', (cluster) => cluster.entities(probe).get('a')],
    ['a durable() singleton', (cluster) => cluster.singleton(probe, { name: 'a' })],
    [
      'an entity() with appStorage',
      (cluster) => cluster.entities(entity(Probe, saving), cluster.appStorage).get('a'),
    ],
  ])("%s uses the application's store", async (_, host) => {
    expect(await countAfterCrash(defineApp(edition, host))).toBe(2);
  });

  test("an entity's own store takes precedence", async () => {
    expect(await countAfterCrash(appWith(local()))).toBe(1);
  });

  test.each<[string, (cluster: ClusterManager) => ProbeRef]>([
    ['an entity()', (cluster) => cluster.entities(entity(Probe, probeDefinition)).get('a')],
    ['an actor()', (cluster) => cluster.entities(actor(Probe, probeDefinition)).get('a')],
    ['a singleton actor()', (cluster) => cluster.singleton(actor(Probe, probeDefinition), { name: 'a' })],
  ])('%s inherits neither the store nor the edition', async (_, host) => {
    const store = vi.fn(memoryStateStore());
    const app = defineApp(edition, host);
    await run(
      (cluster) => app(cluster, { store, stateLoss: 'accepted' }),
      async (t) => {
        expect(await t.app.ask.typeOf(new URL('about:blank'))).toBe('URL');
        expect(await runSlowHandler(t, t.app)).toBe('finishes');
      },
    );
    expect(store).not.toHaveBeenCalled();
  });

  test('stateLoss is inherited only with the store', () => {
    const refusal = /pass stateLoss: "accepted"/;
    expect(() => appWith()(createNode(), local())).not.toThrow();
    const storage = local();
    expect(() => appWith({ store: storage.store })(createNode(), storage)).not.toThrow();
    expect(() => appWith({ stateLoss: 'accepted' })(createNode(), memoryStateStore())).not.toThrow();
    expect(() => appWith()(createNode(), memoryStateStore())).toThrow(refusal);
    expect(() => appWith({ store: memoryStateStore() })(createNode(), local())).toThrow(refusal);
  });

  test('each node has its own application, or none', () => {
    const [first, second, plain] = [createNode(), createNode(), createNode()];
    const [firstStorage, secondStorage] = [local(), local()];
    const app = appWith();
    app(first, firstStorage);
    app(second, secondStorage);
    expect(first.appStorage?.store).toBe(firstStorage.store);
    expect(second.appStorage?.store).toBe(secondStorage.store);
    expect(plain.appStorage).toBeUndefined();
    expect(() => plain.entities(probe)).toThrow(/store is required.*defineApp/);
    expect(() => app(first, secondStorage)).toThrow(/already hosts an application/);
    expect(first.appStorage?.store).toBe(firstStorage.store);
  });

  test('an async host gets its dependencies, and its parts inherit after an await', async () => {
    const app = defineApp(edition, async (cluster, deps: { loadId(): Promise<string> }) => {
      const id = await deps.loadId();
      return cluster.entities(probe).get(id);
    });
    const deps = { loadId: async () => 'a' };
    expect(await countAfterCrash((cluster, store) => app(cluster, store, deps))).toBe(2);
  });

  test.each<[string, () => unknown, string]>([
    ['no edition', () => defineApp({} as never, () => {}), 'edition'],
    ['an unknown edition', () => defineApp({ edition: 2028 as never }, () => {}), 'edition'],
    ['an edition as a string', () => defineApp({ edition: '2027' as never }, () => {}), 'edition'],
    ['no host', () => defineApp(edition, undefined as never), 'host'],
    ['no store', () => appWith()(createNode(), undefined as never), 'store'],
    ['a URL as the store', () => appWith()(createNode(), 'postgres://' as never), 'store'],
    [
      'an invalid entity option',
      () => appWith({ handlerTimeoutMs: null as never })(createNode(), local()),
      'handlerTimeoutMs',
    ],
    ['entity options that are no object', () => appWith('fast' as never)(createNode(), local()), 'options'],
  ])('an application with %s is rejected', (_, call, path) => {
    expect(call).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', details: expect.objectContaining({ path }) }),
    );
  });
});

test('an application keeps the types of its handles and its dependencies', () => {
  const relay = durable(Probe, {
    ...probeDefinition,
    state: (_: { probes: EntityHandle<typeof Probe> }) => ({ total: 0 }),
  });
  const app = defineApp(edition, (cluster, _: { region: string }) => {
    const probes = cluster.entities(probe, { index: { fields: ({ total }) => ({ total }) } });
    return {
      probes,
      relays: cluster.entities(relay, { args: () => ({ probes }) }),
      one: cluster.singleton(probe, { name: 'one' }),
    };
  });
  type Handles = ReturnType<typeof app>;
  expectTypeOf(app).toEqualTypeOf<App<Handles, { region: string }>>();
  expectTypeOf<Handles['probes']>().toEqualTypeOf<FindableEntities<typeof Probe, { total: number }>>();
  expectTypeOf<Handles['relays']>().toEqualTypeOf<FindableEntities<typeof Probe>>();
  expectTypeOf<Handles['one']>().toEqualTypeOf<ActorRef<typeof Probe>>();
  expectTypeOf(appWith()).toExtend<Parameters<typeof testCrashes>[0]['host']>();

  void ((cluster: ClusterManager, store: StateStoreFactory) => {
    // @ts-expect-error -- the dependencies are missing
    app(cluster, store);
    // @ts-expect-error -- the dependencies are wrong
    app(cluster, store, { region: 1 });
    // @ts-expect-error -- testCluster passes no dependencies
    void testCluster({ host: app }, () => {});
    // @ts-expect-error -- args is missing
    defineApp(edition, (node) => node.entities(relay));
    // @ts-expect-error -- there is no such edition
    defineApp({ edition: 2026 }, () => {});
    // @ts-expect-error -- the edition is missing
    defineApp({}, () => {});
  });
});
