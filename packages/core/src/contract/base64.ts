// Bytes as text and back, in Node.js and in a browser. Node's own functions are many times faster, so they do it where they are.

/** An engine takes only so many arguments. */
const pieceBytes = 8_192;

/** @experimental */
export function toBase64({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  const { Buffer } = globalThis as Partial<typeof globalThis>;
  if (Buffer !== undefined) return Buffer.from(buffer, byteOffset, byteLength).toString('base64');
  const bytes = new Uint8Array(buffer, byteOffset, byteLength);
  let text = '';
  for (let at = 0; at < byteLength; at += pieceBytes)
    text += String.fromCharCode(...bytes.subarray(at, at + pieceBytes));
  return btoa(text);
}

/**
 * The bytes have their memory to themselves.
 * @experimental
 */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  const { Buffer } = globalThis as Partial<typeof globalThis>;
  if (Buffer !== undefined) return new Uint8Array(Buffer.from(text, 'base64'));
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}
