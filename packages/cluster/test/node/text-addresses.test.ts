// Tests that the methods which operators call with a node's address take it as a string, as `join()` does.

import { gossip, GossipConsensus } from '@actor/gossip';
import { RaftConsensus } from '@actor/raft';
import { expect, test } from 'vitest';
import { type ClusterConfig, type ClusterManager, HeartbeatMembership } from '../../src/index.ts';
import { World } from '../world.ts';

type Options = (world: World, name: string) => Partial<ClusterConfig>;
const withGossip: Options = () => ({ gossip: gossip() });

test.each<[string, Options, (node: ClusterManager, address: string) => Promise<void>]>([
  [
    'addNode() of Raft',
    (world, name) => ({ ...world.withRaft(name), bootstrapExpect: name === 'a' ? 1 : 5 }),
    async (node, address) => {
      await node.plugin(RaftConsensus).addNode('b', address);
      await node.join(address);
    },
  ],
  ['addNode() of gossip', withGossip, (node, address) => node.plugin(GossipConsensus).addNode('b', address)],
  ['join() of gossip', withGossip, (node, address) => node.plugin(GossipConsensus).join([address])],
  [
    'join() of the heartbeat membership',
    () => ({ gossip: undefined }),
    (node, address) => node.plugin(HeartbeatMembership).join(address),
  ],
])('%s takes host:port, and names a string that is no address', async (_, optionsOf, add) => {
  const world = new World();
  const a = await world.start('a', { ...optionsOf(world, 'a'), joinAddresses: [] });
  await world.start('b', { ...optionsOf(world, 'b'), joinAddresses: [] });
  await expect(add(a, 'b.test')).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: 'address: "b.test" is not an address; write host:port or [ipv6]:port.',
  });
  await world.simulation.settle(add(a, 'b.test:1'));
  await world.agree('ab');
  await world.stop();
});

test('crash() of the memory fabric takes host:port', async () => {
  const world = new World();
  await world.start('a', { joinAddresses: [] });
  world.simulation.kill('a');
  expect([world.fabric.crash('a.test:1'), world.fabric.crash('a.test:1')]).toEqual([true, false]);
});
