// Fuzzes the membership messages of a cluster without gossip.
import type { Member } from '@actor/core';
import { membershipProtocol } from '../../../../packages/cluster/src/clustering/membership/messages.ts';
import { protocolTarget } from '../node-messages.ts';
import type { FuzzTarget } from '../target.ts';

const limits = { membersMax: 1_000, metadataMaxBytes: 1_024 };
const member = (nodeId: string, status: Member['status']): Member => ({
  nodeId,
  status,
  incarnation: 1_763_942_400_000,
  version: 3,
  address: { host: '10.0.0.1', port: 8_081 },
  metadata: { zone: 'a', weight: 0.5, spare: true },
});
const members = [member('a', 'alive'), member('b', 'dead')];

export const heartbeats: FuzzTarget = protocolTarget(membershipProtocol(limits), [
  { type: 'heartbeat', intervalMs: 1_000, heard: ['a', 'b'], digest: '0123456789abcdef', members },
  { type: 'join', phase: 'accepted', heard: ['a'], members },
  { type: 'leave', isAcknowledgement: true },
]);
