// A payload that is nothing but many bytes. It is written past the encoder, in the encoder's own format, because
// at this size each copy of it, and each piece of memory made for one, shows.

import { Buffer } from 'node:buffer';
import { extension, uint8ArrayCode } from './msgpack-format.ts';

/** What MessagePack puts before bytes: a Buffer is its own binary type, any other view an extension. */
const bufferToken = 0xc6;
const extensionToken = 0xc9;
const bytesMin = 4_096;

/** No subclass, which may have a way of its own to be encoded. */
export function isManyBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array &&
    value.length >= bytesMin &&
    (value.constructor === Uint8Array || value.constructor === Buffer)
  );
}

/** What goes before the bytes. */
export function leadOf(bytes: Uint8Array): Uint8Array {
  const isBuffer = Buffer.isBuffer(bytes);
  const lead = Buffer.allocUnsafe(isBuffer ? 5 : 7);
  lead[0] = isBuffer ? bufferToken : extensionToken;
  lead.writeUInt32BE(bytes.length + (isBuffer ? 0 : 1), 1);
  if (!isBuffer) lead.set([extension.view, uint8ArrayCode], 5);
  return lead;
}
