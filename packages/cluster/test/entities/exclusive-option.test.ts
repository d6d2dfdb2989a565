import { actor, durable, memoryStateStore, protocol } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const counter = actor(protocol('counter', {}), { on: {} });

test('exclusive: true without a consensus is both a type error and a runtime error', async () => {
  const loose = new ClusterManager(world.config('a'));
  // @ts-expect-error There is no consensus.
  expect(() => loose.entities(counter, { exclusive: true })).toThrow('exclusive: requires a consensus');
  const off = new ClusterManager({
    ...world.config('b'),
    consensus: raft({ storage: memoryStorage() }),
    enableConsensus: false,
  });
  // @ts-expect-error It is turned off.
  expect(() => off.entities(counter, { exclusive: true })).toThrow('exclusive: requires a consensus');
  const strict = new ClusterManager({ ...world.config('c'), consensus: raft({ storage: memoryStorage() }) });
  expect(strict.entities(counter, { exclusive: true }).get('user-1').address).toBe('entity://counter/user-1');
});

test('a shared store is refused without a consensus, unless the code accepts two owners', () => {
  const cart = durable(protocol('cart', {}), { state: () => ({}), on: {} });
  const store = () => Object.assign(memoryStateStore()(), { scope: 'cluster' });
  const node = new ClusterManager(world.config('a'));
  const refusal = /"cart" has a store that all nodes share.*db\.consensus.*Say where the data is stored/;
  expect(() => node.entities(cart, { store })).toThrow(refusal);
  expect(() => node.singleton(cart, { store, name: 'only' })).toThrow('has a store that all nodes share');
  expect(node.entities(cart, { store, exclusive: false }).get('ada').address).toBe('entity://cart/ada');
  const off = new ClusterManager({ ...world.config('b'), enableConsensus: false });
  expect(off.entities(cart, { store }).get('ada').address).toBe('entity://cart/ada');
});
