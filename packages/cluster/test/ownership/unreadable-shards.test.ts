import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

import { UnreadableShards } from '../../src/clustering/ownership/unreadable-shards.ts';
import type { EntityTypeSpec } from '../../src/clustering/ownership/entity-type-spec.ts';
import type { Host } from '../../src/clustering/ownership/host.ts';

const hostOf = (id: number, changes: Partial<Host> = {}): Host => ({
  id,
  nodeId: `node-${id}`,
  incarnation: 1,
  origin: '',
  metadata: {},
  appVersion: '',
  knows: 1,
  kinds: ['cart'],
  ...changes,
});
const cart: EntityTypeSpec = { name: 'cart', shards: 8, where: { zone: 'a' } };
const shard = { type: 'cart', number: 3, epoch: 5, stateVersion: 2 };

function setUp(...hosts: Host[]) {
  const simulation = new Simulation();
  const table = { hosts: new Map(hosts.map((one) => [one.id, one])), types: new Map([['cart', cart]]) };
  const dueTimes: number[] = [];
  const runtime = simulation.runtime('a');
  const shards = new UnreadableShards(table, runtime, () => void dueTimes.push(runtime.monotonicMs()));
  const isDue = (epoch: number): boolean => shards.isMoveDue('cart', 3, epoch);
  return { simulation, table, looks: dueTimes, shards, isDue };
}

const newer = { stateVersions: { cart: 2 }, metadata: { zone: 'a' } };

test('a shard with unreadable states may move once an eligible host can read them', () => {
  const { table, shards, isDue } = setUp(
    hostOf(1),
    hostOf(2, { ...newer, metadata: {} }),
    hostOf(3, { ...newer, kinds: [] }),
    hostOf(4, { ...newer, stateVersions: { cart: 1, order: 2 } }),
  );
  expect(shards.add(shard)).toBe(false);
  table.hosts.set(5, hostOf(5, newer));
  expect([4, 5, 6].map(isDue)).toEqual([false, true, false]);
  expect(shards.isMoveDue('cart', 4, 5)).toBe(false);
});

test('a shard that keeps returning to a node that cannot read it is moved away with exponential backoff', async () => {
  const { simulation, looks: dueTimes, shards, isDue } = setUp(hostOf(2, newer));
  expect(shards.add(shard)).toBe(true);
  expect(shards.add(shard)).toBe(true);
  let epoch = shard.epoch;
  for (const stayMs of [250, 500, 1_000, 2_000, 4_000, 8_000, 10_000, 10_000]) {
    epoch += 2;
    dueTimes.length = 0;
    expect(shards.add({ ...shard, epoch })).toBe(false);
    await simulation.advance(stayMs - 1);
    expect([isDue(epoch), dueTimes]).toEqual([false, []]);
    await simulation.advance(1);
    expect([isDue(epoch), dueTimes.length]).toEqual([true, 1]);
  }
  await simulation.advance(60_000);
  expect(shards.add({ ...shard, epoch: epoch + 2 })).toBe(false);
  await simulation.advance(250);
  expect(isDue(epoch + 2)).toBe(true);
});
