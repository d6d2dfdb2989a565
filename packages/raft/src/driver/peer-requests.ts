// Serves the requests that other nodes send to this node's Raft groups: forwarded proposals, membership changes,
// holds on proposals, and snapshot downloads.
import { ActorError } from '@actor/core';
import { readRequest } from '../snapshot/snapshot-file.ts';
import type { SnapshotTransfer } from '../snapshot/transfer.ts';
import type { Disk } from './disk.ts';
import { decodeForwarded, encodeCommitted } from './forwarding.ts';
import type { HostedGroup } from './hosted-group.ts';
import { decodeMembershipRequest, encodeJoinStatus } from './membership-request.ts';
import { decodeHoldRequest } from './proposal-hold.ts';
import type { RaftRpc } from './rpc.ts';

/** The open groups by number. Each request reads the map again, because groups open later. */
type OpenGroups = ReadonlyMap<number, HostedGroup>;

export function serveGroupRequests(rpc: RaftRpc, groups: OpenGroups): void {
  rpc.serve('propose', async (request) => {
    const { group, command, timeoutMs } = decodeForwarded(request);
    return encodeCommitted(await requireGroup(groups, group).client.commitForwarded(command, timeoutMs));
  });
  rpc.serve('join', async (request, { nodeId }) => {
    const join = decodeMembershipRequest(request, nodeId);
    return encodeJoinStatus(requireGroup(groups, join.group).members.changes.handleJoin(join));
  });
  rpc.serve('leave', async (request, { nodeId }) => {
    const leave = decodeMembershipRequest(request, nodeId);
    return Uint8Array.of(requireGroup(groups, leave.group).members.changes.handleLeave(leave) ? 1 : 0);
  });
  rpc.serve('hold', async (request) => {
    const { group, isHeld } = decodeHoldRequest(request);
    requireGroup(groups, group).client.holdProposals(isHeld);
    return new Uint8Array(0);
  });
}

export function serveSnapshotRequests(
  rpc: RaftRpc,
  groups: OpenGroups,
  transfer: SnapshotTransfer,
  disk: Disk,
): void {
  rpc.serve('snapshot', async (request, { nodeId }) => {
    const parsed = readRequest(request);
    const { kind, key } = parsed;
    const group = groups.get(key.group)?.group;
    group?.onSnapshotRequest(nodeId);
    if (group?.catchUp !== undefined) return group.catchUp.serve(parsed, nodeId);
    try {
      const response = await transfer.serve(request);
      const last = disk.log.state(key.group).snapshot?.index;
      if (kind === 'header' && response.length === 0 && key.index === last)
        group?.onSnapshotDamaged(undefined);
      return response;
    } catch (error) {
      group?.onSnapshotDamaged(error);
      throw error;
    }
  });
}

function requireGroup(groups: OpenGroups, number: number): HostedGroup {
  const hosted = groups.get(number);
  if (hosted !== undefined) return hosted;
  throw new ActorError('ACTOR_NOT_LEADER', `This node is not a member of Raft group ${number}.`);
}
