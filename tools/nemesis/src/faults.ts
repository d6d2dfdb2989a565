// The faults. Each resolves when it has ended, which may be before the cluster has recovered.
import { setTimeout as sleep } from 'node:timers/promises';
import type { RandomStream } from '@actor/core/testkit';
import { pollUntil } from './clock.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { NodeProcess } from './cluster/node-process.ts';

interface FaultContext {
  readonly cluster: Cluster;
  /** The node that the fault hits, unless it hits several or none. */
  readonly victim: NodeProcess;
  readonly others: readonly NodeProcess[];
  /** How long the fault lasts. About half of the faults outlast a failover. */
  readonly durationMs: number;
  readonly random: RandomStream;
  readonly hasDatabase: boolean;
  /** Counts an event for the summary and the coverage check. */
  readonly observe: (event: string) => void;
  /** Waits until the cluster serves every kind of call. */
  readonly recover: () => Promise<void>;
}

export interface Fault {
  readonly needs?: 'raft' | 'disk' | 'database' | 'standby';
  readonly inject: (context: FaultContext) => Promise<unknown>;
}

export async function restart(
  cluster: Cluster,
  nodes: readonly NodeProcess[],
  signal: 'SIGTERM' | 'SIGKILL',
  downMs = 0,
): Promise<void> {
  await Promise.all(nodes.map((node) => cluster.end(node, signal)));
  await sleep(downMs);
  for (const node of nodes) cluster.start(node);
}

function overload({ random, durationMs }: FaultContext, nodes: readonly NodeProcess[]): Promise<unknown> {
  const input = { turnMs: random.between(100, 1_000), forMs: durationMs };
  return Promise.all(nodes.map((node) => node.request('overload', input)));
}

async function cut(
  context: FaultContext,
  nodes: readonly NodeProcess[],
  cutsDatabase: boolean,
): Promise<void> {
  const { cluster, victim, random, durationMs } = context;
  const farSide = [...nodes.map(({ slot }) => slot), ...(cutsDatabase ? (['database'] as const) : [])];
  cluster.network.cut(victim.slot, farSide, random.pick(['neither', 'both', 'far-side'] as const));
  await sleep(durationMs);
  cluster.network.heal();
}

const isolate = (context: FaultContext): Promise<void> => cut(context, context.others, context.hasDatabase);

export const killDuringTransfer = 'kills during a snapshot transfer';
const transferTimeoutMs = 120_000;

/** Makes a node fetch a snapshot, and meanwhile kills it or the two nodes that may be sending it. */
async function interruptTransfer(context: FaultContext, side: 'receiver' | 'senders'): Promise<void> {
  const { cluster, victim, others, random, observe } = context;
  await cluster.end(victim, 'SIGTERM');
  cluster.wipeDisk(victim);
  const receiver = cluster.start(victim);
  if (!(await pollUntil(() => receiver.isInstalling, transferTimeoutMs, 5))) return;
  await sleep(random.between(0, 200));
  if (receiver.isInstalling) observe(killDuringTransfer);
  await restart(cluster, side === 'receiver' ? [receiver] : others, 'SIGKILL');
}

export const faults: Readonly<Record<string, Fault>> = {
  kill: { inject: ({ cluster, victim, durationMs }) => restart(cluster, [victim], 'SIGKILL', durationMs) },
  'kill-and-restart': { inject: ({ cluster, victim }) => restart(cluster, [victim], 'SIGKILL') },
  'kill-two': {
    inject: ({ cluster, others, durationMs }) => restart(cluster, others, 'SIGKILL', durationMs / 2),
  },
  'kill-all': { inject: ({ cluster }) => restart(cluster, cluster.nodes, 'SIGKILL') },
  restart: { inject: ({ cluster, victim }) => restart(cluster, [victim], 'SIGTERM') },
  wipe: {
    needs: 'raft',
    async inject({ cluster, victim }) {
      await cluster.end(victim, 'SIGTERM');
      cluster.wipeDisk(victim);
      cluster.start(victim);
    },
  },
  'kill-snapshot-receiver': { needs: 'disk', inject: (context) => interruptTransfer(context, 'receiver') },
  'kill-snapshot-senders': { needs: 'disk', inject: (context) => interruptTransfer(context, 'senders') },
  // A Kubernetes Deployment replaces a pod in this way.
  replace: {
    async inject({ cluster, victim, recover }) {
      cluster.add(victim.release);
      await recover();
      await cluster.retire(victim);
    },
  },
  pause: { inject: ({ victim, durationMs }) => victim.pause(durationMs) },
  'pause-and-kill': {
    inject: ({ cluster, victim, others, durationMs }) =>
      Promise.all([victim.pause(durationMs), restart(cluster, others.slice(0, 1), 'SIGKILL')]),
  },
  overload: { inject: (context) => overload(context, [context.victim]) },
  'overload-all': { inject: (context) => overload(context, context.cluster.nodes) },
  isolate: { inject: isolate },
  'isolate-overloaded': {
    inject: (context) => Promise.all([overload(context, [context.victim]), isolate(context)]),
  },
  'cut-link': { inject: (context) => cut(context, context.others.slice(0, 1), false) },
  'cut-peers': { needs: 'database', inject: (context) => cut(context, context.others, false) },
  'cut-database': { needs: 'database', inject: (context) => cut(context, [], true) },
  'drop-connections': { inject: async ({ cluster }) => cluster.network.dropConnections() },
  'disk-full': {
    needs: 'raft',
    async inject({ victim, durationMs }) {
      await victim.request('setDiskFull', true);
      await sleep(durationMs);
      await victim.request('setDiskFull', false);
    },
  },
  'database-restart': {
    needs: 'database',
    inject: ({ cluster, durationMs }) => cluster.database.restart('SIGINT', durationMs / 2),
  },
  'database-crash': {
    needs: 'database',
    inject: ({ cluster, durationMs }) => cluster.database.restart('SIGQUIT', durationMs / 2),
  },
  failover: {
    needs: 'standby',
    inject: ({ cluster, durationMs }) => cluster.database.failOver(durationMs / 4),
  },
  'failover-stale': {
    needs: 'standby',
    inject: ({ cluster, durationMs }) => cluster.database.failOverToStaleStandby(durationMs / 2),
  },
};
