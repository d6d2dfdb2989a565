// Fuzzes the membership messages of a cluster without gossip.
import { crc32 } from 'node:zlib';
import type { Member } from '@actor/core';
import {
  decodeMessage,
  encodeMessage,
} from '../../../../packages/cluster/src/clustering/membership/messages.ts';
import { roundTrip } from '../reading.ts';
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

export const heartbeats: FuzzTarget = {
  seeds: [
    encodeMessage({
      type: 'heartbeat',
      intervalMs: 1_000,
      heard: ['a', 'b'],
      digest: '0123456789abcdef',
      members,
    }),
    encodeMessage({ type: 'join', phase: 'accepted', heard: ['a'], members }),
    encodeMessage({ type: 'leave', isAcknowledgement: true }),
  ],
  seal: (input) => {
    const sealed = Buffer.concat([Buffer.alloc(Math.max(0, 4 - input.length)), input]);
    sealed.writeUInt32BE(crc32(sealed.subarray(4)));
    return sealed;
  },
  read: roundTrip((input) => decodeMessage(input, limits), encodeMessage),
};
