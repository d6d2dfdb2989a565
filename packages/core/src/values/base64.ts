// Converts bytes to and from base64 in Node.js and in browsers. It uses `Buffer` where available, which is
// many times faster.

/** The chunk size for `String.fromCharCode`, because engines limit the number of arguments. */
const chunkBytes = 8_192;

/**
 * Encodes bytes as base64.
 * @experimental
 */
export function toBase64({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  const { Buffer } = globalThis as Partial<typeof globalThis>;
  if (Buffer) return Buffer.from(buffer, byteOffset, byteLength).toString('base64');
  const bytes = new Uint8Array(buffer, byteOffset, byteLength);
  let text = '';
  for (let at = 0; at < byteLength; at += chunkBytes)
    text += String.fromCharCode(...bytes.subarray(at, at + chunkBytes));
  return btoa(text);
}

/**
 * Decodes base64 into bytes that share their `ArrayBuffer` with nothing else.
 * @experimental
 */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  const { Buffer } = globalThis as Partial<typeof globalThis>;
  if (Buffer) return new Uint8Array(Buffer.from(text, 'base64'));
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
