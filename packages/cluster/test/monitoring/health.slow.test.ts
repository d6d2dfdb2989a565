// Tests that a node is ready only when it can accept work, and that `health()` gives the reason otherwise.

import { actor, type ActorError, ask, protocol } from '@actor/core';
import { Chronicle } from '@actor/core/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const clerk = actor(protocol('clerk', { greet: ask<void, string>() }), { on: { greet: () => 'hello' } });
const ready = { live: true, ready: true, reasons: [] };
const notReady = (reason: string): object => ({
  live: true,
  ready: false,
  reasons: [expect.stringContaining(reason)],
});

async function waitForLeader(node: ClusterManager): Promise<void> {
  await world.simulation.runUntil(() => node.leader() !== undefined, { withinMs: 30_000 });
}

test('a node is not ready while it has no quorum', async () => {
  const [a] = await world.of(
    'abc',
    {},
    Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)])),
  );
  if (a === undefined) throw new Error('no node');
  await waitForLeader(a);
  a.entities(clerk, { shards: 8 });
  expect(a.health()).toEqual(ready);
  const heal = world.network.isolate('a');
  await world.waitForEvent('a', 'quorum-lost', 30_000);
  expect(a.health()).toEqual(notReady('A majority of the voters is unreachable'));
  heal();
  await waitForLeader(a);
  await world.simulation.runUntil(() => a.health().ready, { withinMs: 60_000 });
});

test('while only one of three initial nodes is running, health() says that the cluster is not bootstrapped yet', async () => {
  const a = await world.start('a', { ...world.withRaft('a'), bootstrapExpect: 3 });
  await world.waitForEvent('a', 'quorum-lost', 30_000);
  expect(a.health().reasons[0]).toMatch(/^ACTOR_NO_QUORUM: The cluster has not been bootstrapped/);
});

test('a full disk is reported to callers and in health() until space is available', async () => {
  const a = await world.start('a', { ...world.withRaft('a'), bootstrapExpect: 1 });
  await waitForLeader(a);
  const notes = await world.simulation.settle(a.replicate('notes', new Chronicle()));
  const faults = world.disks.get('a')?.faults;
  faults?.setFull(true);
  const codes = new Set<string>();
  const write = async (): Promise<void> => {
    for (let n = 0; n < 20; n += 1)
      await notes.propose(new Uint8Array(10_000)).catch((error: ActorError) => codes.add(error.code));
  };
  await world.simulation.settle(write());
  expect([...codes]).toEqual(['ACTOR_STORAGE_FULL']);
  expect(a.health()).toEqual(notReady('ACTOR_STORAGE_FULL'));
  // The reason stays the same after the node has had no leader for a long time.
  await world.simulation.advance(30_000);
  expect(a.health()).toEqual(notReady('ACTOR_STORAGE_FULL'));
  faults?.setFull(false);
  const isHealthy = (): boolean => a.health().ready && notes.status() === 'leader';
  await world.simulation.runUntil(isHealthy, { withinMs: 60_000 });
  await world.simulation.settle(notes.propose(new Uint8Array(10_000)));
});

test('once the third of three nodes reports that it is ready, the cluster survives the loss of one node', async () => {
  const [, b] = await world.of('ab', {}, { a: world.withRaft('a'), b: world.withRaft('b') });
  if (b === undefined) throw new Error('no node');
  await waitForLeader(b);
  const c = await world.start('c', world.withRaft('c'));
  await world.simulation.runUntil(() => c.health().ready, { withinMs: 60_000 });
  world.crash('a');
  await world.simulation.advance(30_000);
  expect(b.health()).toEqual(ready);
});

test.each<readonly [string, (name: string) => Partial<ClusterConfig>]>([
  ['with a consensus', (name) => world.withRaft(name)],
  ['without a consensus', () => ({})],
])('a node whose entity type was rejected is not ready (%s)', async (_, config) => {
  const [a, b] = await world.of('ab', { bootstrapExpect: 2 }, { a: config('a'), b: config('b') });
  a?.entities(clerk, { shards: 8 });
  await world.simulation.advance(5_000);
  b?.entities(clerk, { shards: 16 });
  await world.simulation.advance(5_000);
  expect(a?.health()).toEqual(ready);
  expect(b?.health()).toEqual(notReady('8 shards for "clerk"'));
});

test('a draining node is not ready, notifies the components started with open(), and keeps serving until drainMs has passed', async () => {
  const [a, b] = await world.of('ab');
  if (a === undefined || b === undefined) throw new Error('no node');
  let drained = 0;
  const gate = {
    name: 'gate',
    start: async () => {},
    stop: async () => {},
    drain: () => void (drained += 1),
  };
  void a.open(gate);
  const lots = b.entities(clerk);
  a.entities(clerk);
  a.registerActor(clerk, { name: 'clerk' });
  const stopping = a.stop({ drainMs: 5_000 });
  expect(a.health()).toEqual(notReady('draining before shutdown'));
  expect(drained).toBe(1);
  await world.simulation.advance(4_999);
  expect(a.status()).toBe('running');
  expect(b.members()).toHaveLength(2);
  expect(await world.simulation.settle(b.ref(clerk.protocol, `${a.address}/clerk`).ask.greet())).toBe(
    'hello',
  );
  await world.simulation.settle(stopping);
  expect(a.status()).toBe('stopped');
  expect(await world.simulation.settle(lots.get('lot').ask.greet())).toBe('hello');
});

test('stop() during leave() does not start a second drain period', async () => {
  const [a] = await world.of('ab');
  const startMs = world.simulation.nowMs;
  const leaving = a?.leave({ drainMs: 5_000 });
  await world.simulation.advance(1_000);
  await world.simulation.settle(Promise.all([leaving, a?.stop({ drainMs: 5_000 })]));
  expect(world.simulation.nowMs - startMs).toBeLessThan(6_000);
  await world.waitForEvent('b', 'left a');
});
