// The probe of a store fails on a node that can't use the store, and not on one that has much to do.

import { ActorError, memoryStateStore, type StateStore, type StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';
import { counter, failuresOfCalls, startCounters } from '../replicated-store/counters.ts';
import { World } from '../world.ts';

type Override = (
  name: string,
  database: StateStore,
  sleep: (ms: number) => Promise<void>,
) => Partial<StateStore>;

/** Starts three nodes on one store without an index. */
async function startWith(override: Override) {
  const world = new World();
  onTestFinished(() => world.stop());
  const database = memoryStateStore()();
  const storeOf =
    (name: string): StateStoreFactory =>
    ({ runtime }) => ({
      scope: 'cluster',
      valueMaxBytes: database.valueMaxBytes,
      start: () => database.start(),
      stop: async () => {},
      [Symbol.asyncDispose]: async () => {},
      load: (...all) => database.load(...all),
      read: (...all) => database.read(...all),
      save: (...all) => database.save(...all),
      append: (...all) => database.append(...all),
      delete: (...all) => database.delete(...all),
      ...override(name, database, (ms) => pause(runtime, ms)),
    });
  await startCounters(world, 'abc', undefined, storeOf);
  const unready = (): string => [...'abc'].filter((name) => !world.node(name).health().ready).join('');
  return { world, unready };
}

test('a node whose entities queue up to be loaded stays ready, although its store has no ping', async () => {
  const { world, unready } = await startWith((name, database, sleep) => ({
    async load(key, ...rest) {
      if (name === 'a' && key.includes('/large')) await sleep(4_000);
      return database.load(key, ...rest);
    },
  }));
  const counters = world.node('a').entities(counter.protocol);
  for (let id = 0; id < 1_200; id += 1)
    counters
      .get(`large${id}`)
      .ask.add(1, { timeoutMs: 60_000 })
      .catch(() => {});
  for (let second = 0; second < 10; second += 1) {
    await world.simulation.advance(1_000);
    expect(unready()).toBe('');
  }
});

test.each(['ACTOR_STORAGE_UNAVAILABLE', 'ACTOR_UNAUTHENTICATED'] as const)(
  'a node whose writes and pings fail with %s gives up, although it can read',
  async (code) => {
    let isReadOnly = false;
    const { world, unready } = await startWith((name, database) => {
      const ping = async (): Promise<void> => {
        if (isReadOnly && name === 'a') throw new ActorError(code, 'read-only', { outcome: 'none' });
      };
      const { queue, items } = database;
      return { ping, queue, items, save: (...all) => ping().then(() => database.save(...all)) };
    });
    expect(await failuresOfCalls(world, 'abc', 2_000)).toEqual([]);
    isReadOnly = true;
    await failuresOfCalls(world, 'bc', 12_000);
    expect(unready()).toBe('a');
    expect(await failuresOfCalls(world, 'bc', 2_000)).toEqual([]);
  },
);
