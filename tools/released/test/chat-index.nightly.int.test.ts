// Queries chats without a stored user during a rolling deploy from the latest release, which has indexed them under null,
// and during its rollback.

import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test, vi } from 'vitest';
import { current, type Packages, released } from './versions.int.ts';

/** More chats than a query computes from their states. */
const ids = Array.from({ length: 900 }, (_, at) => `${at % 3 === 0 ? 'ada' : 'bob'}/${at}`);
const idsOfAda = ids.filter((id) => id.startsWith('ada/')).toSorted();

test('no query fails or omits a chat, and each row is rewritten once', { timeout: 900_000 }, async () => {
  const [simulation, fabric] = [new Simulation({ seed: 1 }), memoryFabric()];
  const database = Object.assign(released.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: async () => {},
  });
  const machines = ['a', 'b', 'c'].map((name) => {
    const [runtime, disk] = [simulation.runtime(name), new SimulatedFiles({ simulation, node: name })];
    return ({ core, cluster, raft }: Packages) =>
      new cluster.ClusterManager({
        clusterName: 'shop',
        nodeName: name,
        host: name,
        port: 1,
        runtime,
        files: disk.of(runtime),
        logger: core.silentLogger,
        transport: memory({ fabric }),
        consensus: raft.raft({ storage: raft.fileStorage({ dir: 'data', segmentBytes: 65_536 }) }),
        joinAddresses: ['a:1', 'b:1', 'c:1'],
        bootstrapExpect: 3,
      });
  });
  const hosting = { store: () => database, shards: 6 };

  // This stores the state of an answered chat of df220638, which had no index.
  const { ask, durable, protocol } = released.core;
  const oldChat = durable(protocol('support', { answer: ask<number>() }), {
    state: () => ({ json: '[]', revision: 0, answer: 0 }),
    on: { answer: ({ state }, answer) => void Object.assign(state, { answer, revision: answer + 1 }) },
  });
  const writers = machines.map((create) => create(released));
  const [oldChats = expect.unreachable()] = writers.map((one) => one.entities(oldChat, hosting));
  await simulation.settle(Promise.all(writers.map((one) => one.start())));
  for (const [at, id] of ids.entries())
    await simulation.settle(oldChats.get(id).ask.answer(at + 1, { timeoutMs: 60_000 }));
  await simulation.settle(Promise.all(writers.map((one) => one.stop())));

  const nodes = machines.map((createNode) => {
    const create = (packages: Packages) => {
      const cluster = createNode(packages);
      const Support = packages.ai.chat('support', () => expect.unreachable());
      const app = packages.cluster.defineApp({ edition: 2027 }, (one) =>
        Support.host(one, undefined, { shards: 6 }),
      );
      return { packages, cluster, chats: app(cluster, hosting.store) };
    };
    return { create, ...create(released) };
  });
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await simulation.advance(60_000);
  const find = async ({ chats }: (typeof nodes)[number]): Promise<string[]> => {
    const { items } = await simulation.settle(chats.find({ where: { user: 'ada' }, limit: 1_000 }));
    return items.map(({ id }) => id).toSorted();
  };
  for (const node of nodes) expect(await find(node)).toEqual([]);

  const putRow = vi.spyOn(database.index, 'putRow');
  for (const packages of [current, released, current])
    for (const node of nodes) {
      await simulation.settle(node.cluster.stop());
      Object.assign(node, node.create(packages));
      await simulation.settle(node.cluster.start());
      for (const waitMs of [0, 20, 20, 100, 1_000, 20_000]) {
        await simulation.advance(waitMs);
        for (const one of nodes) {
          const found = await find(one);
          if (one.packages === current || packages === released) expect(found).toEqual(idsOfAda);
        }
      }
    }
  expect(putRow).toHaveBeenCalledTimes(ids.length);
});
