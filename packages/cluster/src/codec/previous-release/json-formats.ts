// The JSON frames of the previous release, by channel.

import { Buffer } from 'node:buffer';
import { bad } from '@actor/core/membership';
import { type Fields, fields } from '../schema.ts';
import { asBuffer } from '../wire.ts';
import type { Call, FrameFormat } from './frame-format.ts';

function parse(frame: Uint8Array, revive?: (key: string, value: unknown) => unknown): Fields {
  try {
    return fields(JSON.parse(asBuffer(frame).toString(), revive));
  } catch (error) {
    throw bad('it is not a JSON object', error);
  }
}

/** Creates a format whose JSON has other fields than the message. */
const renaming = (write: (message: never) => object, read: (json: Fields) => object): FrameFormat => ({
  encode: (message) => Buffer.from(JSON.stringify(write(message))),
  decode: (frame) => read(parse(frame)),
});

const unchanged = renaming(
  (message) => message,
  (json) => json,
);

/** The content of an outbox message is UTF-8, and is sent as a string. */
function writeContent(this: Fields, key: string, value: unknown): unknown {
  return key === 'content' ? asBuffer(this[key] as Uint8Array).toString() : value;
}

export const jsonFormats: Readonly<Record<string, FrameFormat>> = {
  'load-reports': unchanged,
  witness: unchanged,
  outbox: {
    encode: (message) => Buffer.from(JSON.stringify(message, writeContent)),
    decode: (frame) =>
      parse(frame, (key, value) =>
        key === 'content' && typeof value === 'string' ? Buffer.from(value) : value,
      ),
  },
  inspections: renaming(
    (call: Call<number, object>) =>
      'request' in call ? { ask: call.id, maxBytes: call.request } : { answers: call.id, node: call.reply },
    ({ ask, maxBytes, answers, node }) =>
      ask === undefined ? { id: answers, reply: node } : { id: ask, request: maxBytes },
  ),
  console: renaming(
    (call: Call<object, object>) =>
      'request' in call ? { ask: call.id, ...call.request } : { answers: call.id, ...call.reply },
    ({ ask, answers, ...rest }) =>
      ask === undefined ? { id: answers, reply: rest } : { id: ask, request: rest },
  ),
  'store-reports': renaming(
    (call: Call<string, object>) => ({
      id: call.id,
      ...('request' in call ? { type: call.request } : call.reply),
    }),
    ({ id, type, ...reply }) => (type === undefined ? { id, reply } : { id, request: type }),
  ),
};
