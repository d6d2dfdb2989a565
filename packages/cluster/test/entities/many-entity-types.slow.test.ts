// Tests that the cost of an entity type does not depend on the number of other types, by counting calls and
// bytes.
import { actor, type Actor, ask, durable, memoryStateStore, protocol, type StateStore } from '@actor/core';
import { gossip } from '@actor/gossip';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { EntityHost } from '../../src/entity-engine/entities/entity-host.ts';
import { StateStores } from '../../src/entity-engine/persistence/state-stores.ts';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { CachingCodec } from '../../src/clustering/membership/caching-codec.ts';
import { type HostedEntityType, HostingParser } from '../../src/clustering/ownership/hosting.ts';
import { OwnershipSelector } from '../../src/clustering/ownership/ownership-selector.ts';
import { ShardTable } from '../../src/clustering/ownership/shard-table.ts';
import { replicatedState } from '../../src/entity-engine/replicated-store/replicated-state.ts';
import { World } from '../world.ts';

const messages = { hi: ask<void, string>() };
const kind = (name: string): Actor<typeof messages, undefined, void> =>
  actor(protocol(name, messages), { on: { hi: () => name } });
const storedKind = (name: string): Actor<typeof messages, undefined, void> =>
  durable(protocol(name, messages), { on: { hi: () => name } });
const entityTypes = (count: number, prefix = 'k', define = kind) =>
  Array.from({ length: count }, (_, at) => define(`${prefix}${at}`));
const storedTypes = (count: number, prefix?: string) => entityTypes(count, prefix, storedKind);
type EntityTypes = ReturnType<typeof entityTypes>;
const few = { shards: 4 };

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await world.stop();
});

const modes = {
  Raft: (name: string, bootstrapExpect = 3) => ({ ...world.withRaft(name), bootstrapExpect }),
  heartbeats: () => ({}),
  gossip: () => ({ gossip: gossip() }),
} satisfies Record<string, (name: string) => Partial<ClusterConfig>>;

const nodesOf = (names: string, config: (name: string, count: number) => Partial<ClusterConfig>) =>
  world.of(names, {}, Object.fromEntries([...names].map((name) => [name, config(name, names.length)])));

async function greet(all: EntityTypes, node = world.node('a')): Promise<void> {
  const asks = all.map((one) => node.entities(one.protocol).get('1').ask.hi());
  expect(await world.simulation.settle(Promise.all(asks))).toEqual(all.map((one) => one.protocol.name));
}

function declare(nodes: readonly ClusterManager[], all: EntityTypes, options: object = few): void {
  for (const node of nodes) for (const one of all) node.entities(one, options);
}

describe.each(Object.entries(modes))('with %s', (_, config) => {
  test.each(['a', 'abc'])(
    'adding an entity type on the nodes %s does not recheck the shard owners of other types',
    async (names) => {
      const nodes = await nodesOf(names, config);
      declare(nodes, entityTypes(20));
      await world.simulation.advance(3_000);
      // This ask stays buffered throughout, because no node hosts its type.
      const absent = world.node('a').entities(kind('absent').protocol);
      absent
        .get('1')
        .ask.hi()
        .catch(() => {});
      const reviews = vi.spyOn(EntityHost.prototype, 'handleOwnerChange');
      const routes = vi.spyOn(OwnershipSelector.prototype, 'of');
      const shards = vi.spyOn(ShardTable.prototype, 'shards');
      declare(nodes, entityTypes(1, 'late'));
      await world.simulation.advance(2_000);
      await greet(entityTypes(1, 'late'));
      const reviewed = reviews.mock.contexts.map((host) => (host as EntityHost).protocol.name);
      const named = [...routes.mock.calls, ...shards.mock.calls].flat();
      expect(new Set([...reviewed, ...named])).toEqual(new Set(['late0']));
    },
  );

  test('the number of ownership checks per entity type does not grow with the number of types as nodes start, join and leave', async () => {
    const reviews = vi.spyOn(EntityHost.prototype, 'handleOwnerChange');
    async function reviewsEach(count: number): Promise<number> {
      await world.stop();
      world = new World();
      reviews.mockClear();
      const all = entityTypes(count);
      const nodes = [...'abcd'].map((name) => world.make(name, config(name)));
      declare(nodes, all);
      await world.simulation.settle(Promise.all(nodes.slice(0, 3).map((node) => node.start())));
      await greet(all);
      await world.simulation.settle(world.node('d').start());
      await world.simulation.advance(2_000);
      await world.simulation.settle(world.node('d').leave());
      await greet(all);
      return reviews.mock.calls.length / count;
    }
    const usual = await reviewsEach(4);
    expect(await reviewsEach(40)).toBeLessThan(1.5 * usual);
  });
});

test('the Raft leader does not scan the shard table while nothing changes', async () => {
  declare(await nodesOf('abc', modes.Raft), entityTypes(20));
  await world.simulation.advance(3_000);
  const shards = vi.spyOn(ShardTable.prototype, 'shards');
  await world.simulation.advance(10_000);
  expect(shards.mock.calls.length).toBe(0);
});

test('adding an entity type makes a node join only that type’s replication group', async () => {
  const nodes = await nodesOf('a', modes.Raft);
  declare(nodes, storedTypes(5), { ...few, store: replicatedState({ group: 'early' }) });
  await greet(entityTypes(5));
  const keep = vi.spyOn(StateStores.prototype, 'joinGroup');
  declare(nodes, storedTypes(1, 'late'), { ...few, store: replicatedState({ group: 'late' }) });
  await greet(entityTypes(1, 'late'));
  expect(new Set(keep.mock.calls.flat())).toEqual(new Set(['late']));
});

test('shards are assigned and released even if there are too many for one Raft log entry', async () => {
  const all = entityTypes(20);
  const nodes = await nodesOf('abc', modes.Raft);
  declare(nodes.slice(2), all, {});
  await greet(all);
  const commands = vi.spyOn(ShardTable.prototype, 'apply');
  declare(nodes.slice(0, 1), all, {});
  await world.simulation.settle(world.node('c').leave());
  await greet(all);
  const releases = commands.mock.calls.filter(([entry]) => Buffer.from(entry).includes('"release"'));
  // Each of the three nodes applies the releases, and a log entry holds at most 16 KiB.
  expect(releases.reduce((bytes, [entry]) => bytes + entry.length, 0)).toBeGreaterThan(3 * 16_384);
});

test('entity types that are declared together are announced in one message to each member', async () => {
  const nodes = await nodesOf('abc', () => ({ gossip: undefined }));
  const messages = vi.spyOn(CachingCodec.prototype, 'encode');
  declare(nodes.slice(0, 1), entityTypes(50));
  await world.simulation.advance(0);
  expect(messages.mock.calls.length).toBe(2);
  await greet(entityTypes(50), world.node('b'));
});

test('an entity starts while the store is still loading the shard data of other entity types', async () => {
  const states = memoryStateStore()();
  const load = states.load.bind(states);
  const lists: (() => void)[] = [];
  let isSlow = true;
  let read = 0;
  const slow = Object.assign(states, {
    async load(...call: Parameters<StateStore['load']>) {
      const [key] = call;
      if (/^k\d+:\d/.test(key)) {
        read += 1;
        if (isSlow) await new Promise<void>((resolve) => lists.push(resolve));
      }
      return load(...call);
    },
  });
  const options = { shards: 16, store: () => slow, stateLoss: 'accepted', remember: true };
  const nodes = await nodesOf('a', modes.heartbeats);
  declare(nodes, storedTypes(20), options);
  await world.simulation.advance(100);
  declare(nodes, storedTypes(1, 'late'), options);
  await greet(entityTypes(1, 'late'));
  expect(read).toBe(50);
  isSlow = false;
  for (const resolve of lists) resolve();
  await world.simulation.advance(1_000);
  // Each shard has two lists: its remembered entities and its reminders.
  expect(read).toBe(20 * 16 * 2);
});

test('only the entity types that differ in a member’s metadata are reported as changed', () => {
  const changed: string[] = [];
  const hostings = new HostingParser((name) => changed.push(name));
  const read = (entities: string): readonly [ReadonlyMap<string, HostedEntityType>, string[]] => [
    hostings.read({ entities }),
    changed.splice(0),
  ];
  const cart = read('cart/2')[0].get('cart');
  const [grown, added] = read('cart/2 order/4');
  expect(added).toEqual(['order']);
  // The unchanged entry was not parsed again.
  expect(grown.get('cart')).toBe(cart);
  expect(read('cart/2 order/4/2')[1]).toEqual(['order']);
  expect(read('order/4/2')[1]).toEqual(['cart']);
  expect(read('')).toEqual([new Map(), ['order']]);
});
