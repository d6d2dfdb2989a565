// The membership frames of the previous release: a CRC-32 of the remaining bytes, the version, the type, and the type's
// fields.

import { crc32 } from 'node:zlib';
import type { Member } from '@actor/core';
import { bad, ByteReader, ByteWriter, encodeMember, readMember, readNodeId } from '@actor/core/membership';
import { asBuffer } from '../wire.ts';
import type { FrameFormat } from './frame-format.ts';

interface Table {
  readonly heard: readonly string[];
  readonly members: readonly Member[];
}

type Message =
  | (Table & { readonly type: 'heartbeat'; readonly intervalMs: number; readonly digest: string })
  | (Table & { readonly type: 'join'; readonly phase: string })
  | { readonly type: 'leave'; readonly isAcknowledgement: boolean };

export const membershipVersion = 1;
export const membershipVersionOffset = 4;
const types = ['heartbeat', 'join', 'leave'];
const phases = ['request', 'accepted', 'refused'];

export const membershipFormat: FrameFormat = {
  encode(message: Message) {
    const out = new ByteWriter().byte(0).byte(0).byte(0).byte(0);
    out.byte(membershipVersion).byte(types.indexOf(message.type));
    if (message.type === 'leave') out.byte(Number(message.isAcknowledgement));
    else {
      out.whole(message.type === 'join' ? phases.indexOf(message.phase) : message.intervalMs);
      out.list(message.heard, (nodeId) => out.text(nodeId));
      if (message.type === 'heartbeat') out.text(message.digest);
      out.list(message.members, (member) => out.bytes(encodeMember(member)));
    }
    const frame = out.finish();
    asBuffer(frame).writeUInt32BE(crc32(frame.subarray(membershipVersionOffset)));
    return frame;
  },
  decode(frame) {
    const body = frame.subarray(membershipVersionOffset);
    if (body[0] !== membershipVersion || asBuffer(frame).readUInt32BE() !== crc32(body))
      throw bad('its checksum does not match');
    const input = new ByteReader(body.subarray(1));
    const type = types[input.byte()];
    if (type === 'leave') return { type, isAcknowledgement: input.byte() === 1 };
    const head = type === 'join' ? { phase: phases[input.byte()] } : { intervalMs: input.whole() };
    const heard = input.list(frame.length, () => readNodeId(input));
    const digest = type === 'join' ? undefined : input.text(frame.length);
    const members = input.list(frame.length, () => readMember(input, frame.length));
    return { type, ...head, heard, digest, members };
  },
};
