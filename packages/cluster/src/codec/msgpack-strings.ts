// Encodes the strings in payloads as UTF-8, with an extension for lone surrogates, which UTF-8 can't
// represent.
//
// A lone surrogate is written as 0xF1 and two continuation bytes that hold its offset from U+D800. That is a
// four-byte sequence without its last byte, so valid UTF-8 never contains it. A standard decoder reads it as
// exactly one replacement character (U+FFFD).
// The usual extension, WTF-8, would be read as three replacement characters.

import type { Buffer } from 'node:buffer';

const surrogateLeadByte = 0xf1;
const firstSurrogate = 0xd800;
/**
 * The longest ASCII string that is read by a JavaScript loop. For longer strings, `Buffer.toString` is
 * faster.
 */
const shortStringMaxBytes = 12;

/** Writes the string and returns where it ends. The target needs three bytes for each UTF-16 code unit. */
export function writeString(target: Buffer, start: number, value: string): number {
  if (value.isWellFormed()) return start + target.write(value, start);
  let at = start;
  let from = 0;
  for (const { index } of value.matchAll(/\p{Surrogate}/gu)) {
    at += target.write(value.slice(from, index), at);
    const offset = value.charCodeAt(index) - firstSurrogate;
    target[at++] = surrogateLeadByte;
    target[at++] = 0x80 | (offset >> 6);
    target[at++] = 0x80 | (offset & 0x3f);
    from = index + 1;
  }
  return at + target.write(value.slice(from), at);
}

export function readString(bytes: Buffer, start: number, end: number): string {
  const ascii = end - start <= shortStringMaxBytes ? readAscii(bytes, start, end) : undefined;
  if (ascii !== undefined) return ascii;
  const value = bytes.toString(undefined, start, end);
  return value.includes('\uFFFD') ? readWithSurrogates(bytes.subarray(start, end)) : value;
}

function readAscii(bytes: Buffer, start: number, end: number): string | undefined {
  let value = '';
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const a = bytes[at] as number;
    const b = bytes[at + 1] as number;
    const c = bytes[at + 2] as number;
    const d = bytes[at + 3] as number;
    if ((a | b | c | d) >= 0x80) return undefined;
    value += String.fromCharCode(a, b, c, d);
  }
  for (; at < end; at += 1) {
    const code = bytes[at] as number;
    if (code >= 0x80) return undefined;
    value += String.fromCharCode(code);
  }
  return value;
}

function readWithSurrogates(bytes: Buffer): string {
  const isContinuation = (at: number): boolean => ((bytes[at] ?? 0) & 0xc0) === 0x80;
  let value = '';
  let from = 0;
  for (let at = bytes.indexOf(surrogateLeadByte); at !== -1; at = bytes.indexOf(surrogateLeadByte, at + 1)) {
    if (!isContinuation(at + 1) || !isContinuation(at + 2) || isContinuation(at + 3)) continue;
    const offset = (((bytes[at + 1] as number) & 0x1f) << 6) | ((bytes[at + 2] as number) & 0x3f);
    value += bytes.toString('utf8', from, at) + String.fromCharCode(firstSurrogate + offset);
    from = at + 3;
  }
  return value + bytes.toString('utf8', from);
}
