// The membership messages and their wire format. Messages omit the sender's id and incarnation, because the
// link has authenticated them. Later versions may append fields to a message or record, and older readers
// skip them. Each message starts with a four-byte checksum, because one flipped bit in an incarnation could
// get a node declared dead.

import { crc32 } from 'node:zlib';
import type { Member, NodeId } from '@actor/core';
import { heartbeatMaxMs } from '../../config/config-rule.ts';
import { bad, ByteReader, ByteWriter, encodeMember, readMember, readNodeId } from '@actor/core/membership';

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

const wireFormatVersion = 1;
const checksumBytes = 4;
const joinPhases = ['request', 'accepted', 'refused'] as const;

/** Caches encoded member records, because the same record is sent repeatedly to every peer. */
const encodedMembers = new WeakMap<Member, Uint8Array>();

function encodeMemberCached(member: Member): Uint8Array {
  const known = encodedMembers.get(member);
  if (known !== undefined) return known;
  const record = encodeMember(member);
  encodedMembers.set(member, record);
  return record;
}

export function encodeMessage(message: MembershipMessage): Uint8Array {
  const out = new ByteWriter().byte(wireFormatVersion);
  switch (message.type) {
    case 'heartbeat':
      out.byte(0).whole(message.intervalMs);
      out.list(message.heard, (nodeId) => out.text(nodeId)).text(message.digest);
      out.list(message.members, (member) => out.bytes(encodeMemberCached(member)));
      break;
    case 'join':
      out.byte(1).byte(joinPhases.indexOf(message.phase));
      out.list(message.heard, (nodeId) => out.text(nodeId));
      out.list(message.members, (member) => out.bytes(encodeMemberCached(member)));
      break;
    case 'leave':
      out.byte(2).byte(message.isAcknowledgement ? 1 : 0);
      break;
  }
  const body = out.finish();
  const bytes = new Uint8Array(checksumBytes + body.length);
  new DataView(bytes.buffer).setUint32(0, crc32(body));
  bytes.set(body, checksumBytes);
  return bytes;
}

/**
 * Decodes a membership message.
 * @throws {@link ActorError} ACTOR_BAD_FRAME if the bytes are malformed or exceed the limits.
 */
export function decodeMessage(bytes: Uint8Array, limits: MessageLimits): MembershipMessage {
  if (bytes.length < checksumBytes) throw bad('it is truncated');
  const body = bytes.subarray(checksumBytes);
  if (new DataView(bytes.buffer, bytes.byteOffset).getUint32(0) !== crc32(body)) {
    throw bad('its checksum does not match');
  }
  const input = new ByteReader(body);
  if (input.byte() < wireFormatVersion) throw bad('its format version is not supported');
  const type = input.byte();
  const ids = (): readonly NodeId[] => input.list(limits.membersMax, () => readNodeId(input));
  const members = (): readonly Member[] => {
    // The table holds up to `membersMax` tombstones in addition to the live members.
    return input.list(limits.membersMax * 2, () => readMember(input, limits.metadataMaxBytes));
  };
  switch (type) {
    case 0: {
      const intervalMs = input.whole();
      if (intervalMs < 1 || intervalMs > heartbeatMaxMs) throw bad('its heartbeat interval is out of range');
      return { type: 'heartbeat', intervalMs, heard: ids(), digest: input.text(64), members: members() };
    }
    case 1:
      return { type: 'join', phase: readPhase(input), heard: ids(), members: members() };
    case 2:
      return { type: 'leave', isAcknowledgement: input.byte() === 1 };
    default:
      throw bad('its message type is unknown');
  }
}

function readPhase(input: ByteReader): JoinMessage['phase'] {
  const phase = joinPhases[input.byte()];
  if (phase === undefined) throw bad('its join phase is unknown');
  return phase;
}
