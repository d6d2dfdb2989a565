// Test fixtures: `/cluster.json` snapshots of healthy and failing clusters, as a function of the elapsed
// seconds.

import type { GroupInspection } from '@actor/core';
import type { NodeSnapshot, Snapshot } from '../src/page/snapshot.ts';

const startMs = Date.UTC(2026, 0, 5, 3, 12);

const nodeName = (index: number): string => `node-${index + 1}`;
const nodeNames = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => nodeName(index));

/**
 * Returns the snapshot of one healthy node.
 * @param changes - The fields to override.
 */
export function node(
  index: number,
  seconds: number,
  of: readonly string[],
  changes: Partial<NodeSnapshot> = {},
): NodeSnapshot {
  const nodeId = nodeName(index);
  const [leader = nodeId] = of;
  const handled = 400 * seconds + index;
  return {
    nodeId,
    status: 'running',
    role: index === 0 ? 'leader' : 'follower',
    leader,
    appVersion: '2.4.1',
    address: `tcp://10.0.0.${index + 1}:8081`,
    uptimeMs: (86_400 + seconds) * 1_000,
    eventLoopDelayMs: 4 + index,
    health: { live: true, ready: true, reasons: [] },
    members: of.map((one) => ({ nodeId: one, status: 'alive' })),
    actors: { sent: handled + 10, processed: handled, deadLettered: 3 },
    entities: [
      { kind: 'cart', count: 1_204 + index },
      { kind: 'order', count: 310 },
    ],
    shards: [{ kind: 'cart', owned: Math.ceil((300 - index) / of.length), leaving: 0, total: 300 }],
    longRuns: [],
    protocols: [
      {
        protocol: 'cart',
        actors: 1_204 + index,
        waiting: 3,
        handled: 300 * seconds,
        failed: 0,
        p99Ms: 12,
      },
      { protocol: 'order', actors: 310, waiting: 0, handled: 100 * seconds, failed: 2, p99Ms: 48 },
    ],
    mailboxes: [{ actor: `entity://cart/user-${index}`, waiting: 3, oldestMs: 8 }],
    asks: [],
    deadLetters: [{ reason: 'no-such-actor', count: 3 }],
    links: of
      .filter((one) => one !== nodeId)
      .map((one) => ({ nodeId: one, isUp: true, queuedBytes: 0, reconnects: 0 })),
    groups: [group(index, seconds, of)],
    ...changes,
  };
}

export function group(
  index: number,
  seconds: number,
  voters: readonly string[],
  changes: Partial<GroupInspection> = {},
): GroupInspection {
  const [leader = ''] = voters;
  const role = index === 0 ? 'leader' : 'follower';
  const applied = 9_000 + seconds;
  return { name: 'cluster', role, leader, term: 7, voters, committed: applied, applied, ...changes };
}

export function cluster(
  seconds: number,
  nodes: readonly NodeSnapshot[],
  changes: Partial<Snapshot> = {},
): Snapshot {
  const atMs = startMs + seconds * 1_000;
  return { clusterName: 'shop', atMs, by: nodes[0]?.nodeId ?? '', nodes, missing: [], ...changes };
}

export type Scenario = (seconds: number) => Snapshot;

export const healthy: Scenario = (seconds) =>
  cluster(
    seconds,
    nodeNames(3).map((_, index) => node(index, seconds, nodeNames(3))),
  );

export const lostNode: Scenario = (seconds) => {
  const { nodes = [] } = healthy(seconds);
  const links = (nodes[0]?.links ?? []).map((link) => ({ ...link, isUp: link.nodeId !== 'node-2' }));
  const shards = [{ kind: 'cart', owned: 150, leaving: 0, total: 300 }];
  const left = nodes.filter(({ nodeId }) => nodeId !== 'node-2').map((one) => ({ ...one, links, shards }));
  return cluster(seconds, left, {
    missing: [{ nodeId: 'node-2', kind: 'lost', why: `lost ${14 + seconds} seconds ago` }],
  });
};

/** A cluster of five nodes, seen from the two-node side of a partition. */
export const partition: Scenario = (seconds) => {
  const why = "the node takes part, but most voters can't be reached";
  const nodes = [0, 1].map((index) =>
    node(index, 0, nodeNames(5), {
      role: 'candidate',
      uptimeMs: (86_400 + seconds) * 1_000,
      health: { live: true, ready: false, reasons: [why] },
      groups: [{ ...group(1, 0, nodeNames(5)), role: 'candidate', term: 8, leader: undefined }],
      links: nodeNames(5)
        .filter((one) => one !== nodeName(index))
        .map((one) => ({
          nodeId: one,
          isUp: one === 'node-1' || one === 'node-2',
          reconnects: seconds,
          queuedBytes: one === 'node-1' || one === 'node-2' ? 0 : 45_000,
        })),
    }),
  );
  const missing = nodeNames(5)
    .slice(2)
    .map((nodeId) => ({ nodeId, why: 'no answer within 2 seconds' }));
  return cluster(seconds, nodes, { missing });
};

export const stuckHandler: Scenario = (seconds) => {
  const forMs = (48 + seconds) * 1_000;
  const ask = (from: string | undefined, age: number) => ({
    from,
    to: 'entity://cart/ada',
    message: 'total',
    forMs: age,
  });
  const asks = [ask('entity://order/7', 4_100), ask('entity://order/9', 2_600), ask(undefined, 1_900)];
  const { nodes = [] } = healthy(seconds);
  return cluster(
    seconds,
    nodes.map((one, index) => ({
      ...one,
      asks: index === 0 ? asks : [],
      longRuns: index === 1 ? [{ actor: 'entity://cart/ada', message: 'pay', forMs }] : [],
      mailboxes: index === 1 ? [{ actor: 'entity://cart/ada', waiting: 7, oldestMs: forMs - 4_000 }] : [],
    })),
  );
};

export const fullMailbox: Scenario = (seconds) => {
  const { nodes = [] } = healthy(seconds);
  return cluster(
    seconds,
    nodes.map((one, index) => {
      if (index !== 2) return one;
      const lost = 320 * seconds;
      return {
        ...one,
        actors: { sent: 800 * seconds, processed: 400 * seconds, deadLettered: lost + 3 },
        mailboxes: [
          { actor: `${one.address}/mailer`, waiting: 100_000, oldestMs: 94_000 },
          { actor: 'entity://cart/ada', waiting: 4, oldestMs: 11 },
        ],
        deadLetters: [
          { reason: 'no-such-actor', count: 3 },
          { reason: 'mailbox-full', count: lost },
        ],
      };
    }),
  );
};

/** A cluster of a hundred nodes and a hundred protocols, with three problems. */
export const largeCluster: Scenario = (seconds) => {
  const of = nodeNames(100);
  const voters = of.slice(0, 5);
  const protocols = Array.from({ length: 100 }, (_, index) => ({
    protocol: `protocol-${index}`,
    actors: 1_000 - index,
    waiting: index % 7,
    p99Ms: 3 + index,
    handled: (200 - index) * seconds,
    failed: index === 40 ? 20 * seconds : 0,
  }));
  const nodes = of.map((_, index) =>
    node(index, seconds, of, {
      protocols,
      groups: index < 5 ? [group(index, seconds, voters)] : [],
      links: of.map((nodeId) => ({
        nodeId,
        isUp: nodeId !== 'node-100',
        queuedBytes: 0,
        reconnects: 0,
      })),
      ...(index === 70 ? { eventLoopDelayMs: 900 } : {}),
    }),
  );
  return cluster(seconds, nodes.slice(0, -1), { missing: [{ nodeId: 'node-100', why: 'no answer' }] });
};
