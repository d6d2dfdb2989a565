// Recovery and backups of a cluster that has several replicated stores.
import { ask, durable, protocol, type StateStoreFactory } from '@actor/core';
import { fileStorage, recover } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { describeRecovery, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const storage = simulatedReplica({ dir: 'states' });
const protocolOf = (type: string) => protocol(type, { add: ask<void, number>() });
const counterOf = (type: string) =>
  durable(protocolOf(type), { state: () => ({ count: 0 }), on: { add: (ctx) => (ctx.state.count += 1) } });
const add = (type: string): Promise<number> =>
  settle(world.node('a').entities(protocolOf(type)).get('1').ask.add(undefined, { timeoutMs: 30_000 }));

async function start(storesByType: Readonly<Record<string, StateStoreFactory>>): Promise<void> {
  const nodes = [...'abc'].map((name) => world.make(name, world.withRaft(name)));
  for (const node of nodes)
    for (const [type, store] of Object.entries(storesByType))
      node.entities(counterOf(type), { shards: 1, store });
  await settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.runUntil(() => nodes.every((node) => node.health().ready), {
    what: 'all are ready',
  });
}

/** Returns the index in each line of a stopped node's report, by name. */
async function readReport(node: string): Promise<Readonly<Record<string, number>>> {
  const { runtime, files } = world.withRaft(node);
  const log = fileStorage({ dir: 'data', segmentBytes: 65_536 });
  const report = describeRecovery(
    await settle(recover({ storage: log, clusterName: 'test', runtime, files })),
  );
  const lines = report.matchAll(/^ +(\S+): term \d+, index (\d+)$/gm);
  return Object.fromEntries(Array.from(lines, ([, name = '', index]) => [name, Number(index)]));
}

test('the recovery report has one line for each store, in which a stale node is behind', async () => {
  await start({ cart: replicatedState({ storage }), visit: replicatedState({ group: 'visits' }) });
  for (const type of ['cart', 'visit']) await add(type);
  world.crash('c');
  await world.waitForEvent('a', 'dead c');
  for (let count = 0; count < 10; count += 1) for (const type of ['cart', 'visit']) await add(type);
  for (const name of 'ab') world.crash(name);
  const [current, stale] = [await readReport('a'), await readReport('c')];
  expect(Object.keys(current).toSorted()).toEqual(['entity-state:disk', 'visits']);
  for (const [name, index] of Object.entries(current)) expect(stale[name]).toBeLessThanOrEqual(index - 10);
});

test("without a replicated store, the recovery report shows the cluster's own group", async () => {
  await start({});
  await world.simulation.advance(1_000);
  for (const name of 'abc') world.crash(name);
  expect(Object.keys(await readReport('a'))).toEqual(['cluster']);
});

test('every node can back up after all entity types have moved from memory to a new group', async () => {
  await start({ cart: replicatedState() });
  await add('cart');
  for (const count of [1, 2]) {
    for (const name of 'abc') world.crash(name);
    if (count === 2) world.disks.delete('c');
    await start({ cart: replicatedState({ group: 'on-disk', storage }) });
    expect(await add('cart')).toBe(count);
    for (const name of 'abc') await settle(world.node(name).backup('data.backup'));
  }
});
