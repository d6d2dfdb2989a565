import { silentLogger, type Receipt } from '@actor/core';
import { defaultTiming, pluginHost } from '@actor/core/plugin';
import { consensusSuite, Simulation, virtualTime } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { gossip, type GossipConsensus, Keyring } from '../src/index.ts';

class World {
  readonly simulation = new Simulation();
  readonly #transport = memory({ fabric: memoryFabric() });

  async make(nodeId: string): Promise<GossipConsensus> {
    const runtime = this.simulation.runtime(nodeId);
    const identity = { nodeId, clusterName: 'registers', logger: silentLogger };
    const host = pluginHost({ ...identity, runtime, transport: this.#transport });
    await host.start();
    return gossip()(host.context);
  }
}

describe('consensus conformance', () => {
  const suite = consensusSuite(() => {
    const world = new World();
    const close = (): Promise<void> => Promise.resolve();
    return Promise.resolve({ ...virtualTime(world.simulation), make: (nodeId) => world.make(nodeId), close });
  });
  // The other cases require total order, which gossip doesn't provide.
  for (const c of suite.filter(({ requires }) => requires === undefined)) test(c.name, () => c.run());
});

test('all nodes keep the later of two proposals for a key, and a proposal without a key is rejected', async () => {
  const world = new World();
  const { simulation } = world;
  const [a, b] = [await simulation.settle(world.make('a')), await simulation.settle(world.make('b'))];
  for (const node of [a, b]) await simulation.settle(node.start());
  await simulation.settle(b.join([a.self().address]));
  // A byte order mark must be preserved as part of the key.
  const key = '\uFEFFcolor';
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  const receipt: Receipt = await a.propose(bytes('red'), { key });
  expect(receipt).toMatchObject({ kind: 'accepted', seenBy: 1 });
  await simulation.advance(1_000);
  await b.propose(bytes('blue'), { key });
  await simulation.advance(1_000);
  for (const node of [a, b]) expect(await node.read({ query: bytes(key) })).toEqual(bytes('blue'));
  await expect(a.propose(bytes('red'))).rejects.toThrow(/needs a key/);
  for (const node of [a, b]) await simulation.settle(node.stop());
});

test("the manual's example secret encrypts datagrams only on loopback", async () => {
  const example = 'a secret of sixteen bytes or more';
  const create = async (host: string, secret: string) => {
    const identity = {
      nodeId: 'a',
      clusterName: 'registers',
      logger: silentLogger,
      listen: { host, port: 1 },
    };
    const runtime = new Simulation().runtime('a');
    const node = pluginHost({ ...identity, runtime, transport: memory({ fabric: memoryFabric() }) });
    await node.start();
    return gossip({ udp: [secret] })(node.context);
  };
  const refusal = 'gossip.udp is the example';
  await expect(create('127.0.0.1', example)).resolves.toBeDefined();
  await expect(create('a.test', example)).rejects.toThrow(refusal);
  const running = await create('a.test', 'a secret of all these nodes');
  expect(() =>
    running.prepareChange({ options: { udp: [example] }, timing: defaultTiming, agreed: {} }),
  ).toThrow(refusal);
  expect(() => new Keyring('a secret of all these nodes').add(example)).toThrow(refusal);
});
