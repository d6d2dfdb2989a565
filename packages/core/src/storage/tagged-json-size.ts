// Measures tagged JSON for the size limits, which count an application's binary data and not its Base64.

/** Matches the start of an object that holds Base64. The quotes rule out a match inside a string. */
const binaryTagPattern = /^\{"\$(?:bytes|\w+Array)":"/;
const binaryTagMaxBytes = '{"$BigUint64Array":"'.length;
const [dollarSign, quote] = [0x24, 0x22];

/**
 * Returns the size of encoded tagged JSON, in which binary data counts its own length. The result is at least three
 * quarters of `json.length`.
 * @experimental
 */
export function taggedJsonSize(json: Uint8Array): number {
  // A `Buffer` is searched many times faster than a `Uint8Array`.
  const bytes: Uint8Array =
    (globalThis as Partial<typeof globalThis>).Buffer?.from(json.buffer, json.byteOffset, json.length) ??
    json;
  let size = bytes.length;
  for (let at = bytes.indexOf(dollarSign, 2); at >= 0; at = bytes.indexOf(dollarSign, at + 1)) {
    if (bytes[at - 1] !== quote) continue;
    const tag = binaryTagPattern.exec(
      String.fromCharCode(...bytes.subarray(at - 2, at - 2 + binaryTagMaxBytes)),
    );
    if (tag === null) continue;
    const start = at - 2 + tag[0].length;
    at = Math.max(start, bytes.indexOf(quote, start));
    size -= Math.floor((at - start) / 4);
  }
  return size;
}
