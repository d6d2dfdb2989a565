// Describes a Raft group that is open on this node, and reports its status to operators and peers.
import type { ActorError, GroupInspection, NodeId } from '@actor/core';
import { isVoter, votersOf } from '../core/configuration.ts';
import type { GroupReport } from '../members/node-report.ts';
import type { GroupClient } from './group-client.ts';
import type { Group } from './group.ts';
import type { LeaderTracker } from './leader-tracker.ts';
import type { Members } from './members.ts';

/** The components of one open group on this node. */
export interface HostedGroup {
  readonly group: Group;
  readonly leaderTracker: LeaderTracker;
  readonly client: GroupClient;
  readonly members: Members;
  /** Why the state machine had no usable state when the group was opened. */
  readonly loss: ActorError | undefined;
}

export function inspectGroup(
  { group, leaderTracker, client, members }: HostedGroup,
  name: string,
  receivedBytes: number | undefined,
  awaitedNodes: readonly NodeId[],
): GroupInspection {
  const { core } = group;
  // Without a leader, nothing arrives.
  const copying = client.leader() === undefined ? undefined : inspectCopy(group, receivedBytes);
  const isObserver = leaderTracker.status === 'follower' && !isVoter(core.committedConfiguration, core.id);
  return {
    name,
    role: isObserver ? 'observer' : leaderTracker.status,
    leader: client.leader(),
    term: core.term,
    voters: members.list().flatMap((node) => (node.isVoter ? [node.nodeId] : [])),
    committed: core.commitIndex,
    applied: core.appliedIndex,
    ...(copying && { copying }),
    ...(awaitedNodes.length > 0 && { awaitedNodes }),
  };
}

function inspectCopy(
  { core, replica, entriesBehind }: Group,
  receivedBytes: number | undefined,
): GroupInspection['copying'] {
  if (receivedBytes !== undefined || core.needsSnapshot)
    return { step: 'download', bytes: receivedBytes ?? 0 };
  if (core.isRestoring) return { step: 'install', bytes: replica.restoringBytes };
  return entriesBehind > 0 ? { step: 'replay', entriesLeft: entriesBehind } : undefined;
}

/** Returns the group's part of the status report that this node sends to its peers. */
export function buildGroupReport({ group: { number, core }, client }: HostedGroup): GroupReport {
  return {
    group: number,
    commit: core.commitIndex,
    voters: votersOf(core.committedConfiguration),
    term: core.term,
    leader: client.leader(),
  };
}
