// The frames in which the previous release sends requests and control messages. Each format converts between those
// bytes and today's message, which the protocol's schema then validates.
//
// Delete this folder, and `FrameForm` with it, when that release is no longer the previous one. A node of version 9 sends
// these frames until it has a handshake, has seen version 9 committed, or replies to a current frame. Its first join
// request may therefore be one, so a node without this folder must respond to it with a join request of its own.

import { frameMarker } from '../message-frame.ts';
import { binaryFormats } from './binary-formats.ts';
import type { FrameFormat } from './frame-format.ts';
import { jsonFormats } from './json-formats.ts';
import { membershipFormat, membershipVersion, membershipVersionOffset } from './membership-format.ts';

const formatsByChannel: Readonly<Record<string, FrameFormat>> = {
  ...binaryFormats,
  ...jsonFormats,
  membership: membershipFormat,
};

export const previousFormatOf = (channel: string): FrameFormat => formatsByChannel[channel] as FrameFormat;

/**
 * A frame of the previous release starts with 0, 1 or `{`, and never with the marker. The exception is a membership
 * frame, which starts with a checksum. Its version follows that, where a current frame has a letter of its first
 * field's name. A channel that the previous release lacks has only current frames.
 */
export const isPreviousFrame = (channel: string, frame: Uint8Array): boolean =>
  (frame[0] !== frameMarker && channel in formatsByChannel) ||
  (channel === 'membership' && frame[membershipVersionOffset] === membershipVersion);
