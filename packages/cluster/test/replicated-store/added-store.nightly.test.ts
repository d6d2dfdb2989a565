// Rolling deploys that add a store with replicas on disk, or remove it again. Each step waits for readiness.
import { ask, durable, protocol, reliable } from '@actor/core';
import { simulatedReplica } from '@actor/storage-lmdb';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const protocolOf = (type: string) => protocol(type, { add: ask<void, number>() });
const counterOf = (type: string) =>
  durable(protocolOf(type), { state: () => ({ count: 0 }), on: { add: (ctx) => (ctx.state.count += 1) } });
const add = (name: string, type: string): Promise<number> =>
  settle(world.node(name).entities(protocolOf(type)).get('1').ask.add());
const addWithRetries = (name: string, type: string): Promise<number> =>
  settle(reliable(world.node(name).entities(protocolOf(type)).get('1')).ask.add());
const waitsOf = (name: string): readonly string[] =>
  (world.node(name).health().warnings ?? []).filter((warning) => warning.includes('is waiting'));

async function launch(name: string, hasAudit: boolean): Promise<void> {
  const node = world.make(name, world.withRaft(name));
  node.entities(counterOf('cart'), { shards: 4, store: replicatedState() });
  const store = replicatedState({ group: 'audit', storage: simulatedReplica({ dir: 'audit' }) });
  if (hasAudit) node.entities(counterOf('audit'), { shards: 4, store });
  await node.start();
}

async function untilReady(name: string): Promise<void> {
  for (let waitedMs = 0; waitedMs < 20_000 && !world.node(name).health().ready; waitedMs += 100)
    await world.simulation.advance(100);
  expect(world.node(name).health().reasons).toEqual([]);
}

async function bootstrap(names: string): Promise<void> {
  await settle(Promise.all([...names].map((name) => launch(name, false))));
  for (const name of names) await untilReady(name);
}

async function stop(name: string): Promise<void> {
  await settle(world.node(name).stop());
  world.crash(name);
}

async function deploy(names: string, hasAudit: boolean): Promise<void> {
  for (const name of names) {
    await stop(name);
    await settle(launch(name, hasAudit));
    await untilReady(name);
    await addWithRetries(name, 'cart');
  }
}

test('the first node with a new store is ready, owns none of its shards, and says what it waits for', async () => {
  await bootstrap('abc');
  await deploy('c', true);
  expect(waitsOf('c')).toEqual([expect.stringMatching(/^The store "audit" is waiting .* to a, b\.$/)]);
  expect(world.node('c').inspect().shards).toMatchObject([{ kind: 'cart' }, { kind: 'audit', owned: 0 }]);
  await expect(add('c', 'audit')).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_UNAVAILABLE',
    message: expect.stringContaining('to a, b.'),
  });
  await stop('b');
  await world.simulation.advance(10_000);
  expect(world.node('c').health().reasons).toEqual([]);
  await settle(launch('b', true));
  await untilReady('b');
  expect(await addWithRetries('c', 'audit')).toBe(1);
  await world.simulation.advance(2_000);
  expect([...waitsOf('b'), ...waitsOf('c')]).toEqual([]);
});

test('three voters and an observer can add a store, roll back, and add it again', async () => {
  const names = 'abcd';
  await bootstrap(names);
  const reversed = [...names].toReversed().join('');
  await deploy(reversed, true);
  expect(await addWithRetries('a', 'audit')).toBe(1);
  await deploy(reversed, false);
  await deploy(names, true);
  expect(await addWithRetries('a', 'audit')).toBe(2);
  expect(await addWithRetries('a', 'cart')).toBe(3 * names.length + 1);
});

test('a deploy that is rolled back after its first node can be repeated', async () => {
  await bootstrap('abc');
  await deploy('c', true);
  await deploy('c', false);
  await deploy('abc', true);
  expect(await addWithRetries('c', 'audit')).toBe(1);
});

test('a new machine is not ready, because replacing the voters would leave the new store without a quorum', async () => {
  await bootstrap('abc');
  await settle(launch('d', true));
  await world.simulation.advance(20_000);
  expect(world.node('d').health().ready).toBe(false);
  expect(waitsOf('d')).toEqual([expect.stringContaining('to a, b, c.')]);
});
