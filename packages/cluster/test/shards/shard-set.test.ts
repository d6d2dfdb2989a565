import { expect, test } from 'vitest';
import { ShardKey } from '../../src/entity-engine/shards/shard.ts';
import { ownedShards, type TestOwnership } from './owned-shards.ts';

test('when a shard’s epoch changes, its active entities carry over but its cached data does not', () => {
  const ownership = { isHeld: true, epoch: 1 };
  const shards = ownedShards(ownership);
  const closed: unknown[] = [];
  const key = new ShardKey<string>((shard) => void closed.push(shard.epoch));
  const first = shards.acquire(0, 1);
  first.set(key, 'loaded');
  first.activations.set('cart', 'stopping');
  ownership.epoch = 2;
  const second = shards.getIfOwned(0);
  shards.refresh();
  expect([first.isClosed, first.isOwned, closed]).toEqual([true, false, [1]]);
  expect([second?.isOwned, second?.get(key)]).toEqual([true, undefined]);
  expect(second?.activations.get('cart')).toBe('stopping');
});

test('a shard is closed when another node owns it in a later epoch', () => {
  const ownership = { isHeld: true, epoch: 1, isHere: true };
  const shards = ownedShards(ownership);
  const shard = shards.acquire(0, 1);
  Object.assign(ownership, { epoch: 2, isHere: false });
  shards.refresh();
  expect([shard.isClosed, shards.getIfOwned(0)]).toEqual([true, undefined]);
});

test.each([
  ['while its lease has lapsed', 1, 'isHeld'],
  ['while another node owns it without a consensus', undefined, 'isHere'],
] as const)('a shard is suspended but not closed %s', (_, epoch, flag) => {
  const ownership: TestOwnership = { isHeld: true, epoch };
  const shards = ownedShards(ownership);
  const shard = shards.acquire(0, epoch);
  ownership[flag] = false;
  shards.refresh();
  expect([shard.isOwned, shard.isClosed, shards.getIfOwned(0)]).toEqual([false, false, undefined]);
  ownership[flag] = true;
  expect(shards.getIfOwned(0)).toBe(shard);
});

test('acquiring a shard with an outdated epoch returns a closed Shard object, and the current one stays open', () => {
  const shards = ownedShards({ isHeld: true, epoch: 2 });
  const current = shards.acquire(0, 2);
  const stale = shards.acquire(0, 1);
  expect([stale.isClosed, current.isClosed]).toEqual([true, false]);
  expect(shards.latest(0)).toBe(current);
  expect(stale.activations).toBe(current.activations);
});
