// Computes the changes between two cluster reports for the `watch` command: new and resolved problems, nodes
// that joined or left, and new leaders. This module is pure.

import type { Severity } from '../page/finding.ts';
import { type ClusterReport, diffFindings } from '../page/report.ts';
import { raftGroups } from '../page/raft-groups.ts';

export interface WatchEvent {
  readonly level: Severity | 'fine';
  readonly text: string;
}

/**
 * Returns the changes since the previous report.
 * @param before - The previous report. For the first report it is undefined, and only problems are returned.
 */
export function diffReports(now: ClusterReport, before?: ClusterReport): readonly WatchEvent[] {
  const { added, gone } = diffFindings(now, before?.findings);
  return [
    ...(before === undefined ? [] : [...membershipChanges(now, before), ...leaderChanges(now, before)]),
    ...added.map(({ level, text, advice }) => ({
      level,
      text: advice === undefined ? text : `${text}. ${advice}`,
    })),
    // `membershipChanges` already reports that a silent node is back.
    ...gone
      .filter(({ key }) => !key.startsWith('silent:'))
      .map(({ text, isResolved }): WatchEvent => ({ level: isResolved ? 'fine' : 'note', text })),
  ];
}

function membershipChanges(now: ClusterReport, before: ClusterReport): readonly WatchEvent[] {
  const [previous, current] = [before, now].map(({ snapshot: { nodes = [], missing = [] } }) => ({
    seen: new Set(nodes.map(({ nodeId }) => nodeId)),
    missing: new Set(missing.map(({ nodeId }) => nodeId)),
  }));
  if (previous === undefined || current === undefined) return [];
  const appeared = [...current.seen].filter((nodeId) => !previous.seen.has(nodeId));
  const departed = [...previous.seen].filter(
    (nodeId) => !current.seen.has(nodeId) && !current.missing.has(nodeId),
  );
  return [
    ...appeared.map((nodeId): WatchEvent =>
      previous.missing.has(nodeId)
        ? { level: 'fine', text: `${nodeId} is back` }
        : { level: 'note', text: `${nodeId} joined` },
    ),
    ...departed.map((nodeId): WatchEvent => ({ level: 'note', text: `${nodeId} left` })),
  ];
}

function leaderChanges(now: ClusterReport, before: ClusterReport): readonly WatchEvent[] {
  const previousLeaders = new Map(raftGroups(before.snapshot).map(({ name, leader }) => [name, leader]));
  return raftGroups(now.snapshot).flatMap(({ name, leader, term }) =>
    leader === undefined || previousLeaders.get(name) === leader
      ? []
      : { level: 'note' as const, text: `${leader} is now the leader of Raft group ${name} (term ${term})` },
  );
}
