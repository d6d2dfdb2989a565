import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  actor,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  protocol,
  type StandardSchema,
  type StateStoreFactory,
  stop,
  tell,
} from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, ClusterManager, EntityHandle } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const Counter = protocol('counter', {
  add: tell<number>(),
  slow: ask<number, string>(),
  seen: ask<void, { total: number; epoch: number | undefined; id: string | undefined }>(),
});
const counter = actor(Counter, {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx, n) => void (ctx.state.total += n),
    slow: ({ signal }, ms) =>
      new Promise((resolve, reject) => {
        world.simulation.after(ms, () => resolve('done'));
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      }),
    seen: ({ state, epoch, entityId: id }) => ({ total: state.total, epoch, id }),
  },
});

type Counters = EntityHandle<typeof Counter>;

const withRaft = (name: string): Partial<ClusterConfig> => world.withRaft(name);
const modes = { 'without a consensus': (): Partial<ClusterConfig> => ({}), 'with Raft': withRaft };

const ids = Array.from({ length: 20 }, (_, number) => `user-${number}`);

/** Starts nodes that all host counters, and waits until the shards are distributed. */
async function counters(
  names: string,
  configOf: (name: string) => Partial<ClusterConfig>,
): Promise<Map<string, Counters>> {
  const nodes = await world.of(
    names,
    {},
    Object.fromEntries([...names].map((name) => [name, configOf(name)])),
  );
  const handles = new Map(nodes.map((node) => [node.self().nodeId, node.entities(counter, { shards: 16 })]));
  await world.simulation.advance(3_000);
  return handles;
}

const of = (handles: Map<string, Counters>, name: string): Counters => handles.get(name) as Counters;
const { settle } = simulatedTime(() => world.simulation);
const total = async (ref: ActorRef<typeof Counter>): Promise<number> => (await settle(ref.ask.seen())).total;

describe.each(Object.entries(modes))('entities %s', (_, configOf) => {
  test('messages from all nodes reach the same entity', async () => {
    const handles = await counters('abc', configOf);
    for (const handle of handles.values())
      for (const id of ids) expect(handle.get(id).tell.add(1)).toBe('accepted');
    await world.simulation.advance(100);
    for (const id of ids) expect(await total(of(handles, 'b').get(id))).toBe(3);
  });

  test('a node that hosts no entities can reach them with only the contract', async () => {
    const handles = await counters('ab', configOf);
    const c = await world.start('c', configOf('c'));
    await world.simulation.advance(2_000);
    of(handles, 'a').get('user-1').tell.add(5);
    await total(of(handles, 'a').get('user-1'));
    expect(await total(c.entities(Counter).get('user-1'))).toBe(5);
  });

  test('entities with ids of the maximum length can be reached from every node, and can call each other', async () => {
    const handles = await counters('ab', configOf);
    const Relay = protocol('relay', { add: ask<string, string | undefined>() });
    const relay = actor(Relay, {
      on: {
        async add({ entityId }, id) {
          await of(handles, 'a').get(id).ask.seen();
          return entityId;
        },
      },
    });
    const relays = ['a', 'b'].map((name) => world.node(name).entities(relay, { shards: 4 }));
    await world.simulation.advance(3_000);
    for (const from of relays) {
      for (const first of ['k', 'l', 'm', 'n', 'o']) {
        const id = first.repeat(1_024);
        expect(await settle(from.get(id).ask.add(id))).toBe(id);
      }
    }
  });

  test('a payload is transformed by its schema exactly once, whether the entity is local or remote', async () => {
    const tenfold: StandardSchema<number> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: (value) =>
          typeof value === 'number' ? { value: value * 10 } : { issues: [{ message: 'expected a number' }] },
      },
    };
    const Scale = protocol('scale', { weigh: ask(tenfold, tenfold) });
    const scales = actor(Scale, { on: { weigh: (_ctx, n) => n + 1 } });
    await world.of('ab', {}, { a: configOf('a'), b: configOf('b') });
    const mine = world.node('a').entities(scales);
    world.node('b').entities(scales);
    await world.simulation.advance(3_000);
    const seen = new Set<string | undefined>();
    for (const id of ids) {
      const scale = mine.get(id);
      expect(await settle(scale.ask.weigh(1))).toBe(110);
      await expect(settle(scale.ask.weigh('3' as never))).rejects.toMatchObject({
        code: 'ACTOR_PAYLOAD_INVALID',
        outcome: 'none',
      });
      seen.add(await world.node('a').locate(scale));
    }
    expect(seen).toEqual(new Set(['a', 'b']));
  });

  test('an ask rejects with ACTOR_REMOTE when the store throws a value that can’t be converted to a string', async () => {
    await world.of('ab', {}, { a: configOf('a'), b: configOf('b') });
    const make = memoryStateStore();
    const { groups } = /(?<id>\d+)/.exec('42') ?? {};
    const store: StateStoreFactory = () =>
      Object.assign(make(), { load: () => Promise.reject(groups as unknown as Error) });
    const Note = protocol('note', { read: ask<void, number>() });
    const notes = world.node('a').entities(durable(Note, { state: () => ({}), on: { read: () => 1 } }), {
      store,
      stateLoss: 'accepted',
    });
    await expect(settle(notes.get('1').ask.read())).rejects.toMatchObject({
      code: 'ACTOR_REMOTE',
      cause: groups,
    });
  });

  test('an entity is counted on its owner, and every node locates it there', async () => {
    const handles = await counters('ab', configOf);
    for (const id of ids) await total(of(handles, 'a').get(id));
    const [a, b] = [world.node('a'), world.node('b')];
    const nodes = [a, b];
    const found = await Promise.all(
      nodes.map((node) => Promise.all(ids.map((id) => node.locate(of(handles, 'a').get(id))))),
    );
    expect(found[1]).toEqual(found[0]);
    for (const node of nodes) {
      const count = found[0]?.filter((nodeId) => nodeId === node.self().nodeId).length;
      expect(count).toBeGreaterThan(0);
      expect(node.inspect().entities).toEqual([{ kind: 'counter', count }]);
    }
    expect(await b.locate(b.ref(Counter, `${a.address}/any`))).toBe('a');
    // `locate` accepts every spelling of an address that an ask accepts.
    for (const node of nodes)
      expect(await node.locate(node.ref(Counter, `${a.address.toUpperCase()}/any`))).toBe('a');
    expect(await a.locate({ address: 'nonsense' })).toBeUndefined();
    expect(await a.locate(a.registerActor(counter))).toBe('a');
    expect(await a.locate(a.ref(Counter, 'memory://nobody.test:1/any'))).toBeUndefined();
  });

  test('an entity knows its id, and its address names no node', async () => {
    const handles = await counters('ab', configOf);
    const ref = of(handles, 'a').get('user/1 ü');
    expect((await settle(ref.ask.seen())).id).toBe('user/1 ü');
    expect(ref.address).toBe('entity://counter/user/1 ü');
  });

  test('an idle entity is passivated, and the next message activates it again', async () => {
    const node = await world.start('a', { ...configOf('a'), joinAddresses: [] });
    const handle = node.entities(counter, { passivateAfterMs: 1_000 });
    handle.get('user-1').tell.add(1);
    expect(await total(handle.get('user-1'))).toBe(1);
    await world.simulation.advance(2_000);
    expect(await total(handle.get('user-1'))).toBe(0);
  });

  test('entities without a store restart with their initial state on another node after a crash', async () => {
    const handles = await counters('abc', configOf);
    for (const id of ids) of(handles, 'b').get(id).tell.add(1);
    await world.simulation.advance(100);
    world.crash('a');
    await world.simulation.advance(10_000);
    const totals: number[] = [];
    for (const id of ids) totals.push(await total(of(handles, 'b').get(id)));
    expect(new Set(totals)).toEqual(new Set([0, 1]));
  });

  test('entities of a leaving node move to other nodes without losing an ask', async () => {
    const handles = await counters('abc', configOf);
    const asks: Promise<unknown>[] = [];
    const asking = (): void => {
      for (const id of ids) asks.push(of(handles, 'b').get(id).ask.seen());
    };
    for (let ms = 0; ms < 2_000; ms += 20) world.simulation.after(ms, asking);
    await world.simulation.advance(500);
    await settle(world.node('a').stop());
    await world.simulation.advance(3_000);
    const results = await settle(Promise.allSettled(asks));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(results).toHaveLength(100 * ids.length);
  });
});

describe('with Raft', () => {
  test('an entity on a leaving node finishes its running handler, and later asks are answered too', async () => {
    const handles = await counters('abc', withRaft);
    const asks: Promise<string>[] = [];
    const asking = (): void => {
      for (const id of ids) asks.push(of(handles, 'b').get(id).ask.slow(400));
    };
    asking();
    world.simulation.after(300, asking);
    await world.simulation.advance(100);
    await settle(world.node('a').stop());
    const results = await settle(Promise.allSettled(asks));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(results).toHaveLength(2 * ids.length);
  });

  test('entities move to the nodes whose metadata matches their "where" option', async () => {
    const nodes = await world.of('ab', {}, { a: withRaft('a'), b: withRaft('b') });
    const [a, b] = nodes as readonly [ClusterManager, ClusterManager];
    const where = { zone: 'south' };
    const Located = protocol('place', { node: ask<void, string>() });
    const placed = (name: string) => actor(Located, { on: { node: () => name } });
    a.reconfigure({ metadata: where });
    for (const node of [a, b]) node.entities(placed(node.self().nodeId), { where, shards: 8 });
    await world.simulation.advance(3_000);
    const nodesOf = async (): Promise<Set<string>> => {
      const asks = ids.map((id) => a.entities(Located).get(id).ask.node());
      return new Set(await settle(Promise.all(asks)));
    };
    expect(await nodesOf()).toEqual(new Set(['a']));
    a.reconfigure({ metadata: {} });
    b.reconfigure({ metadata: where });
    await world.simulation.advance(5_000);
    expect(await nodesOf()).toEqual(new Set(['b']));
  });

  test('asks fail immediately without a quorum, and succeed once it is restored', async () => {
    const handles = await counters('abc', withRaft);
    const ref = of(handles, 'a').get('user-1');
    await total(ref);
    world.crash('b');
    world.crash('c');
    await world.waitForEvent('a', 'quorum-lost', 30_000);
    const sinceMs = world.simulation.nowMs;
    await expect(settle(ref.ask.seen())).rejects.toMatchObject({ code: 'ACTOR_NO_QUORUM', outcome: 'none' });
    expect(world.simulation.nowMs - sinceMs).toBeLessThan(10);
    const b = await world.start('b', withRaft('b'));
    b.entities(counter, { shards: 16 });
    await world.simulation.advance(15_000);
    expect(await total(ref)).toBe(0);
  });

  test('the entities of a crashed node are activated again only on demand', async () => {
    let startCount = 0;
    const Idle = protocol('idle', { hello: ask<void, void>() });
    const idle = actor(Idle, { onStart: () => void (startCount += 1), on: { hello() {} } });
    const nodes = await world.of('abc', {}, { a: withRaft('a'), b: withRaft('b'), c: withRaft('c') });
    const [a, b] = nodes as readonly [ClusterManager, ClusterManager];
    a.entities(idle);
    await world.simulation.advance(3_000);
    const helloTo = async (count: number): Promise<void> => {
      const refs = Array.from({ length: count }, (_, number) => b.entities(Idle).get(`${number}`));
      await settle(Promise.all(refs.map((ref) => ref.ask.hello())));
    };
    await helloTo(5_000);
    expect(startCount).toBe(5_000);
    b.entities(idle);
    world.crash('a');
    await world.simulation.advance(10_000);
    // Some shards moved to the second node before the first one crashed.
    expect(startCount).toBe(5_000);
    await helloTo(10);
    expect(startCount).toBe(5_010);
  });

  test('an entity has a higher epoch after it has moved to another node', async () => {
    const handles = await counters('abc', withRaft);
    const before = new Map<string, number>();
    for (const id of ids) before.set(id, (await settle(of(handles, 'b').get(id).ask.seen())).epoch ?? 0);
    world.crash('a');
    await world.simulation.advance(10_000);
    const later: boolean[] = [];
    for (const id of ids) {
      const { epoch = 0, total: count } = await settle(of(handles, 'b').get(id).ask.seen());
      expect(epoch).toBeGreaterThanOrEqual(before.get(id) ?? 0);
      later.push(epoch > (before.get(id) ?? 0));
      expect(count).toBe(0);
    }
    expect(later).toContain(true);
  });

  test('a partitioned node stops serving its entities, and the majority takes them over', async () => {
    const handles = await counters('abc', withRaft);
    for (const id of ids) await total(of(handles, 'a').get(id));
    world.network.isolate('a');
    await world.simulation.advance(15_000);
    const refused = await settle(Promise.allSettled(ids.map((id) => of(handles, 'a').get(id).ask.seen())));
    expect(refused.every(({ status }) => status === 'rejected')).toBe(true);
    const served = await settle(Promise.allSettled(ids.map((id) => of(handles, 'b').get(id).ask.seen())));
    expect(served.every(({ status }) => status === 'fulfilled')).toBe(true);
  });

  test('a message to an entity whose owner is known to be dead waits for the next owner', async () => {
    const handles = await counters('abc', (name) => ({ ...withRaft(name), leaseMs: 6_000 }));
    world.crash('a');
    const isGone = (): boolean => world.node('b').members().length === 2;
    await world.simulation.runUntil(isGone, { what: 'b to remove the crashed node', withinMs: 6_000 });
    await world.simulation.advance(10);
    const asks = ids.map((id) => of(handles, 'b').get(id).ask.seen());
    const results = await settle(Promise.allSettled(asks));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
  });
});

describe('entities', () => {
  test('an entity that fails to start rejects its messages, and the next message activates it again', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    let isBroken = true;
    const Fragile = protocol('fragile', { hello: ask<void, string>() });
    const fragile = actor(Fragile, { state: (id: string) => id, on: { hello: ({ state }) => state } });
    const handle = node.entities(fragile, {
      args: (id) => {
        if (isBroken) throw new Error('no args');
        return id;
      },
    });
    await expect(settle(handle.get('x').ask.hello())).rejects.toThrow('no args');
    isBroken = false;
    expect(await settle(handle.get('x').ask.hello())).toBe('x');
  });

  test('an ask to an entity that hangs in onStart times out, and other entities are not blocked', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    const Sleeper = protocol('sleeper', { hello: ask<void, string>() });
    const sleeper = actor(Sleeper, {
      stopTimeoutMs: 100,
      onStart: ({ entityId }) => (entityId === 'asleep' ? new Promise<void>(() => {}) : undefined),
      on: { hello: () => 'awake' },
    });
    const handle = node.entities(sleeper);
    const asleep = handle.get('asleep').ask.hello(undefined, { timeoutMs: 500 });
    await expect(settle(asleep)).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'none' });
    expect(await settle(handle.get('other').ask.hello())).toBe('awake');
  });

  test('an entity that crashes on a message starts again for the next message, without retrying the failed one', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    let deaths = 0;
    const Poisoned = protocol('poisoned', { die: tell<void>(), hello: ask<void, string>() });
    const poisoned = actor(Poisoned, {
      supervise: stop(),
      on: {
        die() {
          deaths += 1;
          throw new Error('poison');
        },
        hello: () => 'alive',
      },
    });
    const ref = node.entities(poisoned).get('x');
    for (let count = 0; count < 5; count += 1) ref.tell.die();
    expect(await settle(ref.ask.hello())).toBe('alive');
    expect(deaths).toBe(5);
  });

  test('any well-formed string of up to 1,024 bytes is a valid entity id', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    const handle = node.entities(counter);
    for (const id of ['', '/', 'a/b:c', '../../..', 'ü\u{1F600}', ' ', '__proto__', 'x'.repeat(1_024)]) {
      expect((await settle(handle.get(id).ask.seen())).id).toBe(id);
    }
    expect(() => handle.get('x'.repeat(1_025))).toThrow('1024 bytes');
    expect(() => handle.get('\uD800')).toThrow('id');
  });

  test('a node with entities logs no error when it stops before reaching a quorum', async () => {
    const book = new LogRecorder();
    const node = await world.start('a', { ...withRaft('a'), bootstrapExpect: 3, logger: book.logger });
    node.entities(counter);
    await world.simulation.advance(10_000);
    await settle(node.stop());
    expect(book.at('error')).toEqual([]);
  });

  test('a node with a different shard count logs an error, and can still reach the entities', async () => {
    const book = new LogRecorder();
    const nodes = await world.of(
      'ab',
      {},
      { a: withRaft('a'), b: { ...withRaft('b'), logger: book.logger } },
    );
    const [a, b] = nodes as readonly [ClusterManager, ClusterManager];
    a.entities(counter, { shards: 8 });
    await world.simulation.advance(3_000);
    const handle = b.entities(counter, { shards: 16 });
    await world.simulation.advance(3_000);
    expect(book.at('error')).toContain('failed to host an entity type on this node');
    expect(await total(handle.get('user-1'))).toBe(0);
  });
});

describe('exclusive', () => {
  test('entities with exclusive: false have no epoch, even if the cluster has a consensus', async () => {
    const nodes = await world.of('abc', {}, { a: withRaft('a'), b: withRaft('b'), c: withRaft('c') });
    for (const node of nodes) node.entities(counter, { exclusive: false });
    await world.simulation.advance(3_000);
    const [a] = nodes as readonly [ClusterManager];
    const { epoch, total: count } = await settle(a.entities(Counter).get('user-1').ask.seen());
    expect([epoch, count]).toEqual([undefined, 0]);
  });
});
