// A ping measures the node's access to its store, so the adapter keeps it apart from the store's work.

import { memoryStateStore, type StateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';

const never = (): Promise<never> => new Promise(() => {});
const storeWith = (members: Partial<StateStore>): StateStore => Object.assign(memoryStateStore()(), members);

test('a ping does not wait behind loads', async () => {
  const simulation = new Simulation();
  const adapter = new StoreAdapter(storeWith({ load: never, ping: async () => {} }), simulation.runtime('a'));
  await adapter.start();
  for (let key = 0; key < 200; key += 1) adapter.load(`${key}`, 1).catch(() => {});
  await expect(adapter.ping?.()).resolves.toBeUndefined();
});

test.each([
  ['fails', () => Promise.reject(new Error('read-only')), 'read-only'],
  ['hangs', never, 'did not respond to "ping"'],
])('a ping that %s rejects, and does not count as work of the store', async (_, ping, message) => {
  const simulation = new Simulation();
  const adapter = new StoreAdapter(storeWith({ ping }), simulation.runtime('a'));
  await expect(simulation.settle(Promise.resolve(adapter.ping?.()))).rejects.toThrow(message);
  expect(adapter.progress).toEqual({ started: 0, ended: 0, failed: 0 });
});

test('a wrapper has the ping of its inner store, unless there are several', async () => {
  const runtime = new Simulation().runtime('a');
  const inner = storeWith({ ping: () => Promise.reject(new Error('inner')) });
  const wrap = (...stores: StateStore[]) => new StoreAdapter(storeWith({}), runtime, undefined, stores);
  await expect(wrap(inner).ping?.()).rejects.toThrow('inner');
  expect(wrap(inner, storeWith({})).ping).toBeUndefined();
});
