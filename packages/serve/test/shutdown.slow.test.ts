// Stops simulated nodes while a slow request keeps calling entities.

import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, reliable, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { errorResponse } from '../src/errors/index.ts';

const Probe = protocol('probe', { owner: ask<void, string>(), hang: ask() });

async function startNodes(...others: string[]) {
  const simulation = new Simulation();
  const fabric = memoryFabric();
  async function start(nodeName: string, joinAddresses: string[]) {
    const cluster = new ClusterManager({
      ...{ clusterName: 'shop', nodeName, joinAddresses, logger: silentLogger },
      ...{
        runtime: simulation.runtime(nodeName),
        transport: memory({ fabric }),
        consensus: raft({ storage: memoryStorage() }),
      },
    });
    const probe = durable(Probe, {
      state: () => ({}),
      on: { owner: () => nodeName, hang: async () => new Promise<void>(() => {}) },
    });
    const probes = cluster.entities(probe, { store: replicatedState() });
    await simulation.settle(cluster.start());
    await simulation.advance(3_000);
    return { cluster, probes };
  }
  const { cluster, probes } = await start('a', []);
  for (const name of others) await start(name, [cluster.address]);
  await cluster.open({
    name: 'server',
    servesRequests: true,
    start: async () => {},
    stop: () => new Promise(() => {}),
  });
  const startMs = simulation.nowMs;
  void cluster.stop({ deadlineMs: 20_000 });
  /** Returns the owners that answer at that time of the shutdown, and the statuses of the calls that fail. */
  async function repliesAt(ms: number) {
    await simulation.advance(startMs + ms - simulation.nowMs);
    const refs = Array.from({ length: 10 }, (_, id) => probes.get(`${id}`));
    const calls = refs.flatMap((ref) => [ref.ask.owner(), reliable(ref).ask.owner()]);
    return new Set(await simulation.settle(Promise.all(calls.map((call) => call.catch(statusOf)))));
  }
  return { probes, repliesAt };
}

const statusOf = (error: unknown): number => errorResponse(error).status;

test('a slow request keeps reaching entities after the handover, which does not wait for it', async () => {
  const { repliesAt } = await startNodes('b');
  expect(await repliesAt(3_000)).toEqual(new Set(['a', 'b']));
  expect(await repliesAt(5_000)).toEqual(new Set(['b']));
  expect(await repliesAt(14_500)).toEqual(new Set(['b']));
  expect(await repliesAt(20_000)).toEqual(new Set([503]));
});

test('an only node keeps its entities for a slow request, and then fails its calls by their outcome', async () => {
  const { probes, repliesAt } = await startNodes();
  expect(await repliesAt(11_500)).toEqual(new Set(['a']));
  const hanging = [1, 2].map(() =>
    probes.get('slow').ask.hang(undefined, { timeoutMs: 60_000 }).catch(statusOf),
  );
  expect(await repliesAt(13_000)).toEqual(new Set([503]));
  expect(await repliesAt(20_000)).toEqual(new Set([503]));
  expect(await Promise.all(hanging)).toEqual([504, 503]);
});
