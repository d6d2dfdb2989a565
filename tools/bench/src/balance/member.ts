// The entry point of one node, which hosts CPU-bound entities and sends its share of the traffic.
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager } from '@actor/cluster';
import { actor, ask, protocol, silentLogger } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { serve } from '../child.ts';
import { processorMs } from '../growth/meter.ts';
import { compute } from './compute.ts';

/** A flow of messages, each sent at a random time to a random one of the entities. */
export interface Traffic {
  readonly ids: readonly string[];
  readonly perSecond: number;
}

export interface MemberOptions {
  readonly self: number;
  readonly ports: readonly number[];
  /** The number of compute steps per message. A slow node is emulated with more steps. */
  readonly steps: number;
  readonly intervalMs: number;
  readonly minLoad: number;
}

export type BalanceRequest =
  | ({ readonly kind: 'start' } & MemberOptions)
  | { readonly kind: 'owned'; readonly among: readonly string[] }
  | { readonly kind: 'send'; readonly traffic: readonly Traffic[] }
  | { readonly kind: 'read' }
  | { readonly kind: 'stop' };

export interface BalanceResponse {
  readonly ids?: readonly string[];
  readonly processorMs?: number;
  readonly shards?: number;
  /** The number of shard moves since the start, whether to balance load or shard count. */
  readonly moves?: number;
  readonly failed?: number;
}

const Job = protocol('job', { run: ask<void, number>() });
const sendEveryMs = 20;

let cluster: ClusterManager | undefined;
let failed = 0;

async function start({ self, ports, steps, intervalMs, minLoad }: MemberOptions): Promise<ClusterManager> {
  const node: ClusterManager = new ClusterManager({
    clusterName: 'balance',
    nodeName: String(self),
    port: ports[self],
    logger: silentLogger,
    transport: tcp({ insecure: true }),
    consensus: raft({ storage: memoryStorage() }),
    rebalanceIntervalMs: intervalMs,
    rebalanceMinLoad: minLoad,
    joinAddresses: ports.slice(0, 3).map((port) => `127.0.0.1:${port}`),
  });
  node.entities(actor(Job, { on: { run: () => compute(steps) } }), { balanceBy: 'load' });
  await node.start();
  while (!node.health().ready) await pause(sendEveryMs);
  return node;
}

/** Sends messages at a fixed average rate without waiting for replies, as real users do. */
async function send(node: ClusterManager, { ids, perSecond }: Traffic): Promise<void> {
  const jobs = node.entities(Job);
  for (let dueMs = performance.now(); ; await pause(sendEveryMs))
    for (; dueMs < performance.now(); dueMs -= (Math.log(1 - Math.random()) * 1_000) / perSecond) {
      const id = ids[Math.floor(Math.random() * ids.length)] ?? '';
      jobs
        .get(id)
        .ask.run()
        .catch(() => (failed += 1));
    }
}

serve<BalanceRequest, BalanceResponse>(async (request) => {
  if (request.kind === 'start') cluster = await start(request);
  const node = cluster;
  if (node === undefined) throw new Error('The node is not started.');
  if (request.kind === 'send') for (const traffic of request.traffic) void send(node, traffic);
  if (request.kind === 'owned') {
    const owners = await Promise.all(request.among.map((id) => node.locate(node.entities(Job).get(id))));
    return { ids: request.among.filter((_, index) => owners[index] === node.self().nodeId) };
  }
  const { shards, ownership } = node.inspect();
  const { load = 0, count = 0 } = ownership?.moves ?? {};
  return { processorMs: processorMs(), shards: shards[0]?.owned ?? 0, moves: load + count, failed };
});
