// Declares a protocol between nodes: its channel, and the schema of its messages. This is the only place where such
// messages become bytes, and every decoded message passes its schema.

import type { NodeId } from '@actor/core';
import type { Lane } from '@actor/core/plugin';
import { decodeFrame, encodeFrame } from '../../codec/message-frame.ts';
import { isPreviousFrame, previousFormatOf } from '../../codec/previous-release/frames.ts';
import type { Schema } from '../../codec/schema.ts';

/** A frame is in MessagePack, or in the format that the previous release has for its channel. */
export type FrameForm = 'current' | 'previous';

export interface NodeProtocol<Message> {
  readonly channel: string;
  readonly lane: Lane;
  /** Returns a frame that the caller owns. */
  encode(message: Message, form: FrameForm): Uint8Array;
  /** Accepts both forms. @throws {@link ActorError} ACTOR_BAD_FRAME if the frame or its message is invalid. */
  decode(frame: Uint8Array, from: NodeId): Message;
}

export const formOf = (channel: string, frame: Uint8Array): FrameForm =>
  isPreviousFrame(channel, frame) ? 'previous' : 'current';

export function nodeProtocol<Message extends object>(
  channel: string,
  lane: Lane,
  schema: Schema<Message>,
): NodeProtocol<Message> {
  const previous = previousFormatOf(channel);
  return {
    channel,
    lane,
    encode: (message, form) =>
      form === 'current' ? encodeFrame(message) : previous.encode(message as never),
    decode: (frame) =>
      schema(formOf(channel, frame) === 'current' ? decodeFrame(frame) : previous.decode(frame)),
  };
}
