// The lease requests and replies between an owner and the leader.

import * as schema from '../../codec/schema.ts';
import { type NodeProtocol, nodeProtocol } from '../remoting/node-protocol.ts';

export interface LeaseMessage {
  /** `evicted` means that the host has been removed from the shard table, and its shards may have new owners. */
  readonly kind: 'renew' | 'granted' | 'evicted';
  readonly host: number;
  readonly number: number;
}

export const leaseProtocol: NodeProtocol<LeaseMessage> = nodeProtocol(
  'leases',
  'control',
  schema.object<LeaseMessage>({
    kind: schema.oneOf('renew', 'granted', 'evicted'),
    host: schema.count,
    number: schema.count,
  }),
);
