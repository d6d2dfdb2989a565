// The statements of docs/reference/node.md and of the doc comments that no other test covers on a whole node.

import { actor, message, parseAddress, protocol, tell } from '@actor/core';
import { RaftConsensus } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const startAlone = (name: string, bootstrapExpect?: number): Promise<ClusterManager> =>
  world.start(name, { ...world.withRaft(name), joinAddresses: [], bootstrapExpect });

test('send() distinguishes accepted, unroutable and dropped messages', async () => {
  const [a, b] = (await world.of('ab')) as [ClusterManager, ClusterManager];
  b.registerActor(actor(protocol('sink', { put: tell<unknown>() }), { on: { put: () => {} } }), {
    name: 'sink',
  });
  expect(await a.send(`${b.address}/missing`, message('put'))).toBe('accepted');
  expect(await a.send(`${a.address}/missing`, message('put'))).toBe('no-route');
  expect(
    await a.send(
      `${b.address}/sink`,
      message('put', () => {}),
    ),
  ).toBe('dropped');
});

test('two Raft nodes that each bootstrapped alone reject each other, but form one cluster with bootstrapExpect: 2', async () => {
  const [a, b] = [await startAlone('a'), await startAlone('b')];
  await world.simulation.runUntil(() => a.role() === 'leader' && b.role() === 'leader');
  await expect(settle(b.join(a.address))).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });

  const [c, d] = [await startAlone('c', 2), await startAlone('d', 2)];
  await settle(d.join(c.address));
  await world.simulation.runUntil(() => c.health().ready && d.health().ready);
  expect([c.role(), d.role()].toSorted()).toEqual(['follower', 'leader']);
});

test('removeNode() excludes a running node from Raft until addNode(), while it remains a cluster member', async () => {
  const a = await startAlone('a');
  const b = await world.start('b', { ...world.withRaft('b'), joinAddresses: [a.address] });
  await world.simulation.runUntil(() => b.health().ready);
  expect([a.role(), b.role()]).toEqual(['leader', 'observer']);
  const consensus = a.plugin(RaftConsensus);
  const raftNodes = (): readonly string[] => consensus.nodes().map(({ nodeId }) => nodeId);

  await settle(consensus.removeNode('b'));
  await world.simulation.advance(3_000);
  expect([raftNodes(), world.view('a'), b.status()]).toEqual([['a'], 'ab', 'running']);
  await expect(settle(consensus.removeNode('a'))).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });

  const address = parseAddress(b.address);
  await expect(settle(consensus.addNode('x', address))).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
  });
  await expect(settle(consensus.addNode('b', { ...address, port: 9 }))).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
  });
  await settle(consensus.addNode('b', address));
  expect(raftNodes()).toEqual(['a', 'b']);
});
