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
  memoryStateStore,
  silentLogger,
  type StateStoreFactory,
} from '@actor/core';
import { memory } from '@actor/transport-memory';
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { type TestClusterOptions, testCluster } from '../src/index.ts';
import {
  defaultRules,
  Money,
  observeRules,
  Probe,
  probe,
  probeDefinition,
  type ProbeRef,
  runSlowHandler,
} from './app-probe.ts';

type Host = TestClusterOptions<ProbeRef>['host'];
const run = (host: Host, body: Parameters<typeof testCluster<ProbeRef>>[1]) =>
  testCluster({ host, standalone: true, expectedErrors: [/did not finish within/] }, body);
const expectRules = (host: Host, rules: object) =>
  run(host, async (t) => expect(await observeRules(t)).toEqual(rules));
const appWith = (options?: EntityOptions<void, false>) =>
  defineApp((cluster) => cluster.entities(probe, options).get('a'));

function createNode(): ClusterManager {
  const cluster = new ClusterManager({
    clusterName: 'c',
    nodeName: 'a',
    transport: memory(),
    logger: silentLogger,
  });
  onTestFinished(() => cluster.stop());
  return cluster;
}

describe('the defaults', () => {
  test.each<[string, Host]>([
    ['an entity of an application', appWith()],
    ['an entity whose options are undefined', appWith({ store: undefined, deduplicateForMs: undefined })],
    ['an entity with a store of its own', appWith({ store: memoryStateStore(), stateLoss: 'accepted' })],
    ['a singleton of an application', defineApp((cluster) => cluster.singleton(probe, { name: 'a' }))],
    [
      'an entity of an application that names an edition',
      defineApp({ edition: 2027 }, (cluster) => cluster.entities(probe).get('a')),
    ],
    ['an entity without an application', (cluster, store) => cluster.entities(probe, { store }).get('a')],
    [
      'a singleton without an application',
      (cluster, store) => cluster.singleton(probe, { store, name: 'a' }),
    ],
  ])('%s has serialized payloads, a deadline, and keys that outlast their replies', (_, host) =>
    expectRules(host, defaultRules),
  );

  const patient = durable(Probe, { ...probeDefinition, handlerTimeoutMs: 60_000 });

  test.each<[string, Host]>([
    ['a definition', defineApp((cluster) => cluster.entities(patient).get('a'))],
    ['an entity type', appWith({ handlerTimeoutMs: Infinity })],
    [
      'a singleton',
      defineApp((cluster) => cluster.singleton(probe, { name: 'a', handlerTimeoutMs: Infinity })),
    ],
  ])('the handlerTimeoutMs of %s takes precedence', (_, host) =>
    expectRules(host, { ...defaultRules, slowHandler: 'finishes' }),
  );

  const longKeys = { name: 'a', deduplicateForMs: 30 * 86_400_000 };

  test.each<[string, Host]>([
    ['with', defineApp((cluster) => cluster.singleton(probe, longKeys))],
    ['without', (cluster, store) => cluster.singleton(probe, { ...longKeys, store })],
  ])("a singleton's deduplicateForMs extends the life of its replies, %s an application", (_, host) =>
    expectRules(host, { ...defaultRules, lateRepeat: 'gets its reply' }),
  );

  test("a singleton's deduplicateForMs must be in range", () => {
    const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
    const host = (cluster: ClusterManager) =>
      cluster.singleton(probe, { name: 'a', deduplicateForMs: 30_000, ...storage });
    expect(() => host(createNode())).toThrow('deduplicateForMs');
    expect(() => defineApp(host)(createNode(), storage)).toThrow('deduplicateForMs');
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

  test.each<[string, (cluster: ClusterManager) => ProbeRef]>([
    ['a durable() entity', (cluster) => cluster.entities(probe).get('a')],
    ['a durable() singleton', (cluster) => cluster.singleton(probe, { name: 'a' })],
    ['an entity that is given appStorage', (cluster) => cluster.entities(probe, cluster.appStorage).get('a')],
  ])("%s uses the application's store", async (_, host) => {
    expect(await countAfterCrash(defineApp(host))).toBe(2);
  });

  test("an entity's own store takes precedence", async () => {
    expect(await countAfterCrash(appWith(local()))).toBe(1);
  });

  test.each<[string, (cluster: ClusterManager) => ProbeRef]>([
    ['an actor()', (cluster) => cluster.entities(actor(Probe, probeDefinition)).get('a')],
    ['a singleton actor()', (cluster) => cluster.singleton(actor(Probe, probeDefinition), { name: 'a' })],
  ])('%s has no store, but serialized payloads and a deadline', async (_, host) => {
    const store = vi.fn(memoryStateStore());
    const app = defineApp(host);
    await run(
      (cluster) => app(cluster, { store, stateLoss: 'accepted' }),
      async (t) => {
        expect(await t.app.ask.typeOf(new Money())).toBe('Object');
        expect(await runSlowHandler(t, t.app)).toBe('ACTOR_REMOTE');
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
    const app = defineApp(async (cluster, deps: { loadId(): Promise<string> }) => {
      const id = await deps.loadId();
      return cluster.entities(probe).get(id);
    });
    const deps = { loadId: async () => 'a' };
    expect(await countAfterCrash((cluster, store) => app(cluster, store, deps))).toBe(2);
  });

  test.each<[string, () => unknown, string]>([
    ['no host', () => defineApp(undefined as never), 'host'],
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
  const app = defineApp((cluster, _: { region: string }) => {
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
  expectTypeOf(appWith()).toExtend<Host>();

  void ((cluster: ClusterManager, store: StateStoreFactory) => {
    // @ts-expect-error -- the dependencies are missing
    app(cluster, store);
    // @ts-expect-error -- the dependencies are wrong
    app(cluster, store, { region: 1 });
    // @ts-expect-error -- testCluster passes no dependencies
    void testCluster({ host: app }, () => {});
    // @ts-expect-error -- args is missing
    defineApp((node) => node.entities(relay));
    // @ts-expect-error -- there is no such edition
    defineApp({ edition: 2026 }, () => {});
  });
});
