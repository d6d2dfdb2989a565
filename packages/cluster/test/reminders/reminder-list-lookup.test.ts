// Tests that the owner of a shard loads its reminder list only if the store may have one.
import {
  ActorError,
  durable,
  message,
  protocol,
  type StateStore,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Bell = protocol('bell', { ring: tell() });
const bell = durable(Bell, { state: () => 0, on: { ring: (ctx) => void fired.push(`${ctx.entityId}`) } });
let world: World;
let fired: string[];
let loadedLists: string[];
beforeEach(() => void ([world, fired, loadedLists] = [new World(), [], []]));
afterEach(() => world.stop());

async function start(adapt = (store: StateStore) => store) {
  const node = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
  const bells = node.entities(bell, {
    shards: 8,
    store(context) {
      const store: StateStore = replicatedState()(context);
      const load = store.load.bind(store);
      store.load = (key, ...rest) => {
        if (key.endsWith(':reminders')) loadedLists.push(key);
        return load(key, ...rest);
      };
      return adapt(store);
    },
  });
  await world.simulation.advance(10_000);
  return bells;
}

async function remindAndRestart(bells: Awaited<ReturnType<typeof start>>): Promise<void> {
  await world.simulation.settle(bells.remind('7', 'a', { afterMs: 30_000 }, message('ring')));
  world.crash('a');
  await start();
  await world.simulation.advance(60_000);
}

test('a new cluster loads no reminder list, also after a restart', async () => {
  await remindAndRestart(await start());
  expect({ fired, loadedLists }).toEqual({ fired: ['7'], loadedLists: [] });
});

test('the lists of a wrapped store are loaded, because the wrapper might rename their keys', async () => {
  await start((store) => Object.assign(store, { save: store.save.bind(store) }));
  expect(new Set(loadedLists).size).toBe(8);
});

test("a failed lookup appears in the node's health, as a failed load does", async () => {
  const hasAnyKey = () => Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is down.'));
  await start((store) => Object.assign(store, { index: { ...store.index, hasAnyKey } }));
  expect(world.node('a').health().warnings).toEqual([expect.stringContaining('a load failed')]);
});

/** Starts 20 types on a store whose background requests take 10 ms, and counts those requests. */
async function countRequestsOfStart(hasAnyKey: (() => Promise<boolean>) | undefined) {
  const node = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
  const counts = { requests: 0, open: 0, openMax: 0 };
  const counted = new Set<string>();
  async function count<T>(request: () => Promise<T>): Promise<T> {
    counts.requests += 1;
    counts.openMax = Math.max(counts.openMax, (counts.open += 1));
    await new Promise<void>((resolve) => node.system.runtime.after(10, resolve));
    return request().finally(() => (counts.open -= 1));
  }
  const store: StateStoreFactory = (context) => {
    const inner = replicatedState()(context);
    const [load, tally] = [inner.load.bind(inner), inner.index.tally.bind(inner.index)];
    const index: StateStore['index'] = {
      ...inner.index,
      hasAnyKey: hasAnyKey && (() => count(hasAnyKey)),
      tally(type, shards) {
        if (!type.startsWith('bell')) return tally(type, shards);
        for (const shard of shards) counted.add(`${type} ${shard}`);
        return count(() => tally(type, shards));
      },
    };
    inner.load = (key, ...rest) =>
      key.endsWith(':reminders') ? count(() => load(key, ...rest)) : load(key, ...rest);
    return Object.assign(inner, { index });
  };
  for (let at = 0; at < 20; at += 1) {
    const type = durable(protocol(`bell-${at}`, { ring: tell() }), { state: () => 0, on: { ring() {} } });
    node.entities(type, { shards: 32, store });
  }
  await world.simulation.advance(5_000);
  expect(counted.size).toBe(20 * 32);
  return counts;
}

test('the shards of a type share the requests of a start, however many types there are', async () => {
  expect((await countRequestsOfStart(async () => false)).requests).toBeLessThan(20 * 3);
});

test.each([
  ["can't look up many keys", undefined],
  ['has lists', async () => true],
])('a store that %s gets at most 50 requests of a start at once', async (_, hasAnyKey) => {
  expect((await countRequestsOfStart(hasAnyKey)).openMax).toBe(50);
});
