// Detects problems with the cluster itself: its nodes, the network between them, and the consensus.

import { limitFindings, type Finding } from './finding.ts';
import { thresholds } from './thresholds.ts';
import { quorumSize, type RaftGroup, raftGroups } from './raft-groups.ts';
import {
  isDeclaredDead,
  isUninspectable,
  type MissingNode,
  type NodeSnapshot,
  type Snapshot,
} from './snapshot.ts';
import { formatBytes, formatCount, pluralize, formatDuration, formatList } from './format.ts';
import { versionFindings } from './version-findings.ts';

const recentStartWindowMs = 120_000;
/** A node reports the longest delay of about ten seconds, so until this uptime the delay may be that of its startup. */
const startupDelayWindowMs = 20_000;

export function clusterFindings(now: Snapshot, before?: Snapshot): readonly Finding[] {
  const { nodes = [] } = now;
  const groups = raftGroups(now);
  const isLeaderless = groups[0] !== undefined && groups[0].leader === undefined;
  return [
    ...groups.flatMap((group, index) => leaderFindings(group, index, now)),
    ...unresponsiveNodeFindings(now, groups),
    ...(isLeaderless ? [] : unownedShardFindings(now, before)),
    ...partitionFindings(now, before),
    ...limitFindings(brokenLinkFindings(nodes), 'link', 'are down'),
    // Omit "not ready" warnings while the cluster has no leader. No node is ready without a leader, and the
    // missing leader is already reported.
    ...readinessFindings(nodes).filter(({ level }) => level !== 'warning' || !isLeaderless),
    ...limitFindings(healthWarningFindings(nodes), 'health warning', 'not shown'),
    ...limitFindings(nodes.flatMap(eventLoopFindings), 'node', 'had a blocked event loop'),
    ...limitFindings(nodes.flatMap(sendQueueFindings), 'node', 'have a send queue backlog'),
    ...limitFindings(groups.flatMap(raftLagFindings), 'replica', 'are lagging'),
    ...recentStartFindings(nodes),
    ...uninspectableNodeFindings(now),
    ...versionFindings(now),
  ];
}

function leaderFindings(
  { name, leader, voters, answering }: RaftGroup,
  index: number,
  { clusterName = 'NAME' }: Snapshot,
): readonly Finding[] {
  if (leader !== undefined) return [];
  const quorum = quorumSize(voters);
  const votes = `${answering.length} of ${voters.length} voters are responding, and a quorum needs ${quorum}`;
  const absent = formatList(voters.filter((voter) => !answering.includes(voter)));
  const repair = `Start ${absent} again with the same data, or repair the network. Only if their disks are lost: restore a backup, or stop the remaining nodes and run "npx @actor/serve recover ${clusterName}" on each.`;
  return [
    {
      key: `leader:${name}`,
      level: 'broken',
      panel: 'raft',
      text: `${index === 0 ? 'The cluster' : `Raft group ${name}`} has no leader: writes are blocked`,
      advice:
        answering.length < quorum
          ? `${votes}. ${index === 0 ? repair : ''}`.trim()
          : `${votes}. They should elect a leader within seconds.`,
    },
  ];
}

/** Reports cluster members that don't respond, and Raft voters that are no longer cluster members. */
function unresponsiveNodeFindings(now: Snapshot, groups: readonly RaftGroup[]): readonly Finding[] {
  const { nodes = [], missing = [] } = now;
  const knownNodeIds = new Set([...nodes, ...missing].map(({ nodeId }) => nodeId));
  const formerMembers = new Set(
    groups.flatMap(({ voters }) => voters).filter((voter) => !knownNodeIds.has(voter)),
  );
  const unresponsive: readonly MissingNode[] = [
    ...missing.filter((candidate) => !isUninspectable(candidate)),
    ...[...formerMembers].map((nodeId) => ({ nodeId })),
  ];
  const [first] = unresponsive;
  if (first === undefined) return [];
  const names = unresponsive.map(({ nodeId }) => nodeId);
  const baseFinding = { key: `silent:${names.join()}`, level: 'broken', panel: 'members' } as const;
  const advice = adviceForUnresponsive(names, now, groups);
  if (unresponsive.length > 1) {
    const total = knownNodeIds.size + formerMembers.size;
    return [
      {
        ...baseFinding,
        text: `${unresponsive.length} of ${total} nodes are not responding: ${formatList(names)}`,
        advice,
      },
    ];
  }
  return isDeclaredDead(first)
    ? [{ ...baseFinding, text: `${first.nodeId} was ${first.why}`, includesDuration: true, advice }]
    : [{ ...baseFinding, text: `${first.nodeId} is not responding`, advice }];
}

function adviceForUnresponsive(
  unresponsive: readonly string[],
  { nodes = [], by }: Snapshot,
  groups: readonly RaftGroup[],
): string {
  const reaching = nodes
    .filter(({ links = [] }) => links.some((link) => link.isUp && unresponsive.includes(link.nodeId)))
    .map(({ nodeId }) => nodeId);
  if (unresponsive.length === 1 && by !== undefined && reaching.includes(by))
    return 'The node is still connected, so its event loop may be blocked.';
  if (unresponsive.length === 1 && reaching.length > 0)
    return `${formatList(reaching)} can still reach it. Check the network of ${by}.`;
  const isAtQuorum = groups.some(
    ({ leader, voters, answering }) => leader !== undefined && answering.length === quorumSize(voters),
  );
  const [name = '', ...others] = unresponsive;
  const isVoter = groups.some(({ voters }) => voters.includes(name));
  return [
    isAtQuorum && 'If one more node fails, writes stop.',
    others.length > 0 && `These nodes are down, or ${by} is partitioned from them.`,
    isVoter
      ? `If ${name} is down, start it again with its name and its data, as in "NODE_NAME=${name} DATA_DIR=… node dist/main.js".${others.length > 0 ? ' Do the same for the others.' : " If it won't return, add a new node, which takes over its vote."}`
      : 'Start a new process for each node that is down.',
  ]
    .filter(Boolean)
    .join(' ');
}

function uninspectableNodeFindings({ missing = [] }: Snapshot): readonly Finding[] {
  const names = missing.filter(isUninspectable).map(({ nodeId }) => nodeId);
  if (names.length === 0) return [];
  const text = `${formatList(names)} can't be inspected: ${missing.find(isUninspectable)?.why}`;
  return [{ key: `untold:${names.join()}`, level: 'note', panel: 'members', text }];
}

/**
 * Reports shards without an owner, whose entities are unavailable. A shard briefly has no owner while it
 * moves, so it is reported only if the earlier snapshot shows the problem too.
 */
function unownedShardFindings(now: Snapshot, before?: Snapshot): readonly Finding[] {
  const earlier = before === undefined ? undefined : countUnownedShards(before);
  return [...countUnownedShards(now)]
    .filter(([kind]) => earlier?.has(kind) ?? true)
    .map(([kind, count]) => ({
      key: `shards:${kind}`,
      level: 'broken',
      panel: 'entities',
      text: `${pluralize(count, 'shard')} of ${kind} ${count === 1 ? 'has' : 'have'} no owner: their entities are unavailable`,
    }));
}

/**
 * Counts the unowned shards of each entity type. Returns an empty map while an unresponsive member might own
 * them.
 */
function countUnownedShards({ nodes = [], missing = [] }: Snapshot): ReadonlyMap<string, number> {
  const remaining = new Map<string, number>();
  if (!missing.every(isDeclaredDead)) return remaining;
  for (const { kind, owned, total } of nodes.flatMap(({ shards = [] }) => shards))
    if (total !== undefined) remaining.set(kind, (remaining.get(kind) ?? total) - owned);
  return new Map([...remaining].filter(([, count]) => count > 0));
}

/**
 * Reports a network partition: nodes that respond but don't list each other as members. The earlier snapshot
 * must show the same split, because a single snapshot may be taken during a membership change.
 */
function partitionFindings(now: Snapshot, before?: Snapshot): readonly Finding[] {
  const earlier = before === undefined ? undefined : findUnseenNodes(before);
  return [...findUnseenNodes(now)]
    .filter(([others]) => earlier?.has(others) ?? true)
    .map(([others, nodes]) => ({
      key: `apart:${others}`,
      level: 'broken',
      panel: 'members',
      text: `The cluster is split: ${formatList(nodes)} can't see ${formatList(others.split('\n'))}`,
      advice: 'The network between these nodes is partitioned.',
    }));
}

/**
 * Finds the nodes whose member list lacks some of the responding nodes. Each key lists the missing node ids,
 * separated by newlines, and its value lists the nodes that don't see them.
 */
function findUnseenNodes({ nodes = [] }: Snapshot): ReadonlyMap<string, readonly string[]> {
  const views = new Map<string, string[]>();
  for (const { nodeId, members } of nodes) {
    if (members === undefined) continue;
    const seen = new Set(members.map((member) => member.nodeId));
    const others = nodes
      .map((node) => node.nodeId)
      .filter((candidate) => candidate !== nodeId && !seen.has(candidate));
    if (others.length > 0) views.set(others.join('\n'), [...(views.get(others.join('\n')) ?? []), nodeId]);
  }
  return views;
}

function brokenLinkFindings(nodes: readonly NodeSnapshot[]): readonly Finding[] {
  const responding = new Set(nodes.map(({ nodeId }) => nodeId));
  // Both ends report a broken link, so the pairs are deduplicated. Links to an unresponsive node are left
  // out, because that node is already reported.
  const pairs = nodes.flatMap(({ nodeId, links = [] }) =>
    links
      .filter((link) => !link.isUp && responding.has(link.nodeId))
      .map((link) => [nodeId, link.nodeId].sort().join(' and ')),
  );
  return [...new Set(pairs)].map((pair) => ({
    key: `link:${pair}`,
    level: 'broken',
    panel: 'links',
    text: `${pair} can't reach each other`,
    advice: 'Both nodes are responding, so check the network between them.',
  }));
}

/**
 * Returns one finding for each health warning. Numbers are removed from a finding's key, so that a warning
 * counts as the same problem when only its figures change.
 */
function healthWarningFindings(nodes: readonly NodeSnapshot[]): readonly Finding[] {
  const byKey = new Map<string, { warning: string; nodeIds: string[] }>();
  for (const { nodeId, health } of nodes)
    for (const warning of health?.warnings ?? []) {
      const key = `health:${warning.replaceAll(/\b\d+\b/g, '')}`;
      const group = byKey.get(key) ?? { warning, nodeIds: [] };
      group.nodeIds.push(nodeId);
      byKey.set(key, group);
    }
  return Array.from(byKey, ([key, { warning, nodeIds }]) => ({
    key,
    level: 'warning',
    panel: 'members',
    text: `${formatList(nodeIds)} ${nodeIds.length === 1 ? 'has' : 'have'} a health warning`,
    advice: warning,
  }));
}

/** Reports the nodes that are not ready, grouped by reason, because they often share one. */
function readinessFindings(nodes: readonly NodeSnapshot[]): readonly Finding[] {
  const reasons = new Map<string, { nodes: string[]; level: Finding['level'] }>();
  for (const { nodeId, status, health } of nodes) {
    if (health?.ready !== false) continue;
    const why = health.reasons.join('; ');
    const level = health.live === false ? 'broken' : status === 'leaving' ? 'note' : 'warning';
    const group = reasons.get(why) ?? { nodes: [], level };
    group.nodes.push(nodeId);
    reasons.set(why, group);
  }
  return [...reasons].map(([why, { nodes, level }]) => ({
    key: `ready:${nodes.join()}`,
    level,
    panel: 'members',
    text:
      level === 'broken'
        ? `${formatList(nodes)} failed and must be restarted`
        : `${formatList(nodes)} ${nodes.length === 1 ? 'is' : 'are'} not ready`,
    advice: why === '' ? undefined : `${why[0]?.toUpperCase()}${why.slice(1).replace(/\.$/, '')}.`,
  }));
}

function eventLoopFindings(node: NodeSnapshot): readonly Finding[] {
  const { nodeId, eventLoopDelayMs = 0, uptimeMs = Infinity } = node;
  if (eventLoopDelayMs < thresholds.eventLoopMs) return [];
  const isStarting = uptimeMs < startupDelayWindowMs;
  return [
    {
      key: `blocked:${nodeId}`,
      level: isStarting ? 'note' : 'warning',
      panel: 'members',
      text: `The event loop of ${nodeId} was blocked for ${formatDuration(eventLoopDelayMs)}`,
      advice: isStarting
        ? 'The node has just started, which may be the cause.'
        : 'Possible causes are long synchronous work in a handler or other code, garbage collection, and a machine that is short of CPU.',
    },
  ];
}

function sendQueueFindings({ nodeId, links = [] }: NodeSnapshot): readonly Finding[] {
  const [worst] = links.toSorted((a, b) => b.queuedBytes - a.queuedBytes);
  if (worst === undefined || !worst.isUp || worst.queuedBytes < thresholds.linkQueueBytes) return [];
  return [
    {
      key: `queue:${nodeId}:${worst.nodeId}`,
      level: 'warning',
      panel: 'links',
      text: `${nodeId} has ${formatBytes(worst.queuedBytes)} queued for ${worst.nodeId}`,
    },
  ];
}

function raftLagFindings({ name, nodes }: RaftGroup): readonly Finding[] {
  return nodes
    .filter(({ behind }) => behind >= thresholds.raftEntries)
    .map(({ nodeId, behind }) => ({
      key: `behind:${name}:${nodeId}`,
      level: 'warning',
      panel: 'raft',
      text: `${nodeId} is ${formatCount(behind)} entries behind in Raft group ${name}`,
    }));
}

/**
 * Reports nodes that started recently, which may have crashed and restarted. Nothing is reported unless
 * another node has been running much longer, because in a new cluster every node has just started.
 */
function recentStartFindings(nodes: readonly NodeSnapshot[]): readonly Finding[] {
  const oldest = Math.max(0, ...nodes.map(({ uptimeMs = 0 }) => uptimeMs));
  const recentlyStarted = nodes.filter(
    ({ uptimeMs = Infinity }) => uptimeMs < recentStartWindowMs && oldest > 5 * recentStartWindowMs,
  );
  if (recentlyStarted.length === 0) return [];
  const names = recentlyStarted.map(({ nodeId }) => nodeId);
  const text = `${formatList(names)} started ${formatDuration(Math.min(...recentlyStarted.map(({ uptimeMs = 0 }) => uptimeMs)))} ago`;
  return [{ key: `start:${names.join()}`, level: 'note', panel: 'members', text }];
}
