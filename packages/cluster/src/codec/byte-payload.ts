// A fast path for payloads that are just a large byte array. They bypass the encoder but use its format,
// because at this size every copy and allocation is measurable.

import { Buffer } from 'node:buffer';
import { extension, uint8ArrayCode } from './msgpack-format.ts';

/** The MessagePack type byte of a Buffer (bin 32). Any other Uint8Array is encoded as an extension. */
const bufferToken = 0xc6;
const extensionToken = 0xc9;
const largeByteArrayMinBytes = 4_096;

/**
 * Returns true for a large plain Uint8Array or Buffer. Subclasses are excluded, because they may have a
 * custom encoding.
 */
export function isLargeByteArray(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array &&
    value.length >= largeByteArrayMinBytes &&
    (value.constructor === Uint8Array || value.constructor === Buffer)
  );
}

/** Returns the MessagePack header that precedes the bytes. */
export function byteArrayHeader(bytes: Uint8Array): Uint8Array {
  const isBuffer = Buffer.isBuffer(bytes);
  const header = Buffer.allocUnsafe(isBuffer ? 5 : 7);
  header[0] = isBuffer ? bufferToken : extensionToken;
  header.writeUInt32BE(bytes.length + (isBuffer ? 0 : 1), 1);
  if (!isBuffer) header.set([extension.view, uint8ArrayCode], 5);
  return header;
}
