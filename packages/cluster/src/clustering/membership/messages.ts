// The membership messages. They omit the sender's id and incarnation, because the link has authenticated them.

import type { Member, Metadata, NodeAddress, NodeId } from '@actor/core';
import { encodeMetadata } from '@actor/core/membership';
import { heartbeatMaxMs } from '../../config/config-rule.ts';
import * as schema from '../../codec/schema.ts';
import { type NodeProtocol, nodeProtocol } from '../remoting/node-protocol.ts';

/**
 * Announces that the sender is alive, and lists the nodes whose heartbeats it receives. It is sent to every
 * member every `heartbeatIntervalMs`.
 */
export interface HeartbeatMessage {
  readonly type: 'heartbeat';
  /** The sender's heartbeat interval, in milliseconds. */
  readonly intervalMs: number;
  /**
   * The nodes that the sender considers healthy, plus the receiver if the sender has recently had a message
   * from it. A receiver that is missing from this list ignores the sender's reports of dead members, because
   * the sender may be the one that is cut off.
   */
  readonly heard: readonly NodeId[];
  /** The digest of the sender's member table. Two nodes exchange their tables when their digests differ. */
  readonly digest: string;
  /**
   * The full member table, including dead and departed members. It is sent only if the receiver's table
   * appears to differ.
   */
  readonly members: readonly Member[];
}

/**
 * A request to join, or the response to one. Both carry the sender's member table, so one exchange merges two
 * clusters.
 */
export interface JoinMessage {
  readonly type: 'join';
  /**
   * The step of the join exchange. `refused` means that the joining incarnation is dead or has been replaced
   * by a newer one; its record in `members` shows which.
   */
  readonly phase: 'request' | 'accepted' | 'refused';
  readonly heard: readonly NodeId[];
  readonly members: readonly Member[];
}

/** Announces a graceful leave. It is resent until the peer acknowledges it or `leaveTimeoutMs` expires. */
interface LeaveMessage {
  readonly type: 'leave';
  readonly isAcknowledgement: boolean;
}

export type MembershipMessage = HeartbeatMessage | JoinMessage | LeaveMessage;

export interface MessageLimits {
  readonly membersMax: number;
  readonly metadataMaxBytes: number;
}

const nameMaxBytes = 255;
const digestMaxBytes = 64;
const nodeId = schema.stringOf(1, nameMaxBytes);
/** It excludes the largest safe integer, which could not be incremented. */
const counter = schema.integerIn(0, Number.MAX_SAFE_INTEGER - 1);
const metadataTypes = new Set(['string', 'number', 'boolean']);

function memberSchema(metadataMaxBytes: number): schema.Schema<Member> {
  const metadata = schema.satisfying<Metadata>(
    `metadata of at most ${metadataMaxBytes} bytes`,
    (input) =>
      Object.values(schema.fields(input)).every((value) => metadataTypes.has(typeof value)) &&
      encodeMetadata(input as Metadata).length <= metadataMaxBytes,
  );
  return schema.object<Member>({
    nodeId,
    incarnation: counter,
    version: counter,
    address: schema.object<NodeAddress>({
      host: schema.stringOf(0, nameMaxBytes),
      port: schema.integerIn(0, 65_535),
    }),
    status: schema.oneOf('alive', 'suspect', 'left', 'dead'),
    metadata: (input) => Object.freeze(metadata(input)),
  });
}

export function membershipProtocol({
  membersMax,
  metadataMaxBytes,
}: MessageLimits): NodeProtocol<MembershipMessage> {
  const heard = schema.list(nodeId, membersMax);
  // The table holds up to `membersMax` tombstones in addition to the live members.
  const members = schema.list(memberSchema(metadataMaxBytes), membersMax * 2);
  const message = schema.byTag<MembershipMessage>('type', {
    heartbeat: schema.object<HeartbeatMessage>({
      type: schema.oneOf('heartbeat'),
      intervalMs: schema.numberIn(1, heartbeatMaxMs),
      heard,
      digest: schema.stringOf(0, digestMaxBytes),
      members,
    }),
    join: schema.object<JoinMessage>({
      type: schema.oneOf('join'),
      phase: schema.oneOf('request', 'accepted', 'refused'),
      heard,
      members,
    }),
    leave: schema.object<LeaveMessage>({ type: schema.oneOf('leave'), isAcknowledgement: schema.boolean }),
  });
  return nodeProtocol('membership', 'control', message);
}
