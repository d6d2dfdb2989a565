// Tests that nodes of a5a7a689 and current ones are each other's witnesses, although they decide by different rules.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@actor/core';
import { FaultNetwork, SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'released-'));
const released: typeof current = await releasedPackages('a5a7a689', folder);
afterAll(() => rmSync(folder, { recursive: true }));

/** Starts three nodes that share a database, which refuses the calls of the nodes in `cutOff`. */
async function startNodes(currentNames: string) {
  const simulation = new Simulation({ seed: 1 });
  const [network, fabric] = [new FaultNetwork({ seed: 1 }), memoryFabric()];
  const database = Object.assign(current.core.memoryStateStore()(), {
    scope: 'cluster',
    stop: async () => {},
  });
  const cutOff = new Set<string>();
  const nodes = [...'abc'].map((name) => {
    const { core, cluster, raft } = currentNames.includes(name) ? current : released;
    const [runtime, disk] = [simulation.runtime(name), new SimulatedFiles({ simulation, node: name })];
    const node = new cluster.ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      runtime,
      files: disk.of(runtime),
      logger: silentLogger,
      transport: network.wrap(memory({ fabric })),
      consensus: raft.raft({ storage: raft.fileStorage({ dir: 'data', segmentBytes: 65_536 }) }),
      joinAddresses: ['a:1', 'b:1', 'c:1'],
      bootstrapExpect: 3,
    });
    const store = new Proxy(database, {
      get(_, key) {
        const member: unknown = Reflect.get(database, key);
        if (typeof member !== 'function') return member;
        if (!['load', 'read', 'save'].includes(String(key))) return member.bind(database);
        return async (...given: unknown[]) => {
          if (cutOff.has(name)) throw new core.ActorError('ACTOR_STORAGE_UNAVAILABLE', 'Connection refused.');
          return member.apply(database, given);
        };
      },
    });
    const counter = core.durable(core.protocol('counter', { add: core.ask<void, number>() }), {
      state: () => ({ total: 0 }),
      on: { add: (ctx) => (ctx.state.total += 1) },
    });
    return { name, node, disk, counters: node.entities(counter, { store: () => store, shards: 6 }) };
  });
  await simulation.settle(Promise.all(nodes.map(({ node }) => node.start())));
  const unready = (): string => nodes.flatMap(({ name, node }) => (node.health().ready ? [] : name)).join('');
  await simulation.runUntil(() => unready() === '');
  /** Makes calls through all nodes, and returns the nodes that were unready at any time. */
  const unreadyUnderLoad = async (seconds: number): Promise<string> => {
    const seen = new Set<string>();
    for (let at = 0; at < 5 * seconds; at += 1) {
      nodes[at % 3]?.counters
        .get(`${at % 13}`)
        .ask.add()
        .catch(() => {});
      await simulation.advance(200);
      for (const name of unready()) seen.add(name);
    }
    return [...seen].join('');
  };
  const leader = nodes[0]?.node.inspect().leader ?? '';
  return { simulation, nodes, network, cutOff, leader, unready, unreadyUnderLoad };
}

test.each([
  ['a current node between released ones', 'b'],
  ['a released node between current ones', 'ac'],
])('%s gives up without its database, and returns afterwards', async (_, currentNames) => {
  const { simulation, cutOff, unready, unreadyUnderLoad } = await startNodes(currentNames);
  cutOff.add('b');
  expect(await unreadyUnderLoad(8)).toBe('b');
  cutOff.clear();
  await simulation.runUntil(() => unready() === '', { withinMs: 35_000 });
});

test.each(['a', 'b', 'c', 'ab', 'ac', 'bc'])(
  'one end of a broken link gives up if the current nodes are %s',
  async (currentNames) => {
    const { network, leader, unreadyUnderLoad } = await startNodes(currentNames);
    const [one = '', other = ''] = 'abc'.replace(leader, '');
    network.partition([one], [other]);
    expect(await unreadyUnderLoad(12)).toBeOneOf([one, other]);
  },
);

test('a current node between released ones gives up if its disk stalls', async () => {
  const { simulation, nodes, unready } = await startNodes('b');
  nodes[1]?.disk.faults.slow(600_000);
  // The lock is a write to the log, which the stalled disk can't keep up with.
  nodes[0]?.node.lock('report').catch(() => {});
  await simulation.runUntil(() => unready() === 'b', { withinMs: 10_000 });
  expect(nodes[1]?.node.health().reasons).toEqual([expect.stringContaining('its disk has stalled')]);
});
