// The panels about the cluster itself: members, entities, Raft and links.

import { compareInternalLast } from './internal-types.ts';
import { thresholds } from './thresholds.ts';
import { type Panel, type Row, numberColumn, textColumn, sortBySeverity } from './panel.ts';
import { quorumSize, raftGroups } from './raft-groups.ts';
import { isDeclaredDead, isUninspectable, type NodeSnapshot, type Snapshot } from './snapshot.ts';
import { sumOrZero } from './traffic.ts';
import { formatBytes, formatCount, pluralize, formatDuration, formatList } from './format.ts';
import { clusterVersionOf } from './version-findings.ts';

export function membersPanel(snapshot: Snapshot): Panel {
  const { nodes = [], missing = [] } = snapshot;
  const version = clusterVersionOf(snapshot);
  const missingRows = missing.map((node): Row => {
    const state = isDeclaredDead(node) ? node.why : isUninspectable(node) ? 'unknown' : 'not responding';
    return {
      level: isUninspectable(node) ? 'note' : 'broken',
      cells: [node.nodeId, state ?? '', '–', '–', '–'],
    };
  });
  const answering = nodes.map((node): Row => {
    const { nodeId, role, appVersion = '–', uptimeMs, eventLoopDelayMs } = node;
    const [level, state] = describeNodeState(node);
    const states = role === 'leader' ? `${state}, leader` : state;
    const cells = [nodeId, states, appVersion, formatDuration(uptimeMs), formatDuration(eventLoopDelayMs)];
    return {
      level: level ?? ((eventLoopDelayMs ?? 0) >= thresholds.eventLoopMs ? 'warning' : undefined),
      cells,
    };
  });
  return {
    id: 'members',
    title: 'Members',
    summary: `${nodes.length} of ${pluralize(nodes.length + missing.length, 'node')} responding${version === undefined ? '' : `, cluster version ${version}`}`,
    columns: [
      textColumn('Node'),
      textColumn('State'),
      textColumn('App version'),
      numberColumn('Uptime'),
      numberColumn('Loop delay'),
    ],
    rows: sortBySeverity([...missingRows, ...answering]),
  };
}

function describeNodeState({ status = 'running', health }: NodeSnapshot): readonly [Row['level'], string] {
  if (health?.live === false) return ['broken', status];
  if (health?.ready !== false) return [undefined, status];
  return status === 'running' ? ['warning', 'not ready'] : ['note', status];
}

export function entitiesPanel({ nodes = [] }: Snapshot): Panel {
  const entries = nodes.map(({ nodeId, entities = [], shards = [] }) => ({
    nodeId,
    kinds: entities
      .filter(({ count }) => count > 0)
      .sort((a, b) => compareInternalLast(a.kind, b.kind) || b.count - a.count),
    loaded: sumOrZero(entities.map(({ count }) => count)),
    owned: sumOrZero(shards.map(({ owned }) => owned)),
    leaving: sumOrZero(shards.map(({ leaving }) => leaving)),
  }));
  const [loaded, leaving] = [
    sumOrZero(entries.map((node) => node.loaded)),
    sumOrZero(entries.map((node) => node.leaving)),
  ];
  const isUsed = entries.some(({ owned, kinds }) => owned > 0 || kinds.length > 0);
  return {
    id: 'entities',
    title: 'Entities and shards',
    emptyText: 'no entities',
    summary: `${formatCount(loaded)} active entities${leaving > 0 ? `, ${pluralize(leaving, 'shard')} moving` : ''}`,
    columns: [
      textColumn('Node'),
      numberColumn('Active'),
      numberColumn('Shards'),
      numberColumn('Moving'),
      textColumn('Entity types'),
    ],
    rows: isUsed
      ? entries.map(({ nodeId, loaded, owned, leaving, kinds }) => ({
          cells: [
            ...[nodeId, formatCount(loaded), formatCount(owned), formatCount(leaving)],
            formatList(kinds.map(({ kind, count: each }) => `${kind} ${formatCount(each)}`)) || '–',
          ],
        }))
      : [],
  };
}

export function raftPanel(snapshot: Snapshot): Panel {
  const groups = raftGroups(snapshot);
  const withLeaderCount = groups.filter(({ leader }) => leader !== undefined).length;
  return {
    id: 'raft',
    title: 'Raft',
    emptyText: 'no Raft groups',
    summary:
      groups.length === 0
        ? 'Not used by this cluster'
        : withLeaderCount < groups.length
          ? `${pluralize(groups.length - withLeaderCount, 'group')} without a leader`
          : `${pluralize(groups.length, 'group')} with a leader`,
    columns: [
      textColumn('Group'),
      textColumn('Leader'),
      numberColumn('Term'),
      numberColumn('Voters'),
      textColumn('Lag'),
    ],
    rows: sortBySeverity(
      groups.map(({ name, leader, term, voters, answering, nodes }) => {
        const slowest = nodes.toSorted((a, b) => b.behind - a.behind)[0];
        const isAtQuorum = answering.length < voters.length && answering.length <= quorumSize(voters);
        return {
          level: leader === undefined ? 'broken' : isAtQuorum ? 'warning' : undefined,
          cells: [
            name,
            leader ?? 'none',
            String(term),
            `${answering.length} of ${voters.length}`,
            slowest === undefined || slowest.behind === 0
              ? 'none'
              : `${slowest.nodeId}: ${formatCount(slowest.behind)}`,
          ],
        };
      }),
    ),
  };
}

/**
 * The send queue size from which a link between two nodes is listed in the panel. Smaller queues are normal,
 * because a healthy link always has some bytes in flight.
 */
const listedQueueMinBytes = 100_000;

/**
 * Builds the panel of the network links between nodes. A hundred nodes have ten thousand links, so the panel
 * lists only links that are down, have a backlog or have reconnected.
 */
export function linksPanel({ nodes = [] }: Snapshot): Panel {
  const entries = nodes.flatMap(({ nodeId, links = [] }) => links.map((link) => ({ from: nodeId, ...link })));
  const down = entries.filter(({ isUp }) => !isUp);
  const noteworthy = entries.filter(
    ({ isUp, queuedBytes, reconnects }) => !isUp || queuedBytes >= listedQueueMinBytes || reconnects > 0,
  );
  return {
    id: 'links',
    title: 'Links',
    emptyText: entries.length === 0 ? undefined : 'all links are up',
    summary:
      entries.length === 0
        ? 'No links'
        : down.length > 0
          ? `${down.length} of ${formatCount(entries.length)} are down`
          : `All ${formatCount(entries.length)} are up`,
    columns: [
      textColumn('From'),
      textColumn('To'),
      textColumn('State'),
      numberColumn('Queue'),
      numberColumn('Reconnects'),
    ],
    rows: sortBySeverity(
      noteworthy
        .sort((a, b) => b.queuedBytes - a.queuedBytes || b.reconnects - a.reconnects)
        .map(({ from, nodeId, isUp, queuedBytes, reconnects }) => ({
          level: !isUp ? 'broken' : queuedBytes >= thresholds.linkQueueBytes ? 'warning' : undefined,
          cells: [from, nodeId, isUp ? 'up' : 'down', formatBytes(queuedBytes), formatCount(reconnects)],
        })),
    ),
  };
}
