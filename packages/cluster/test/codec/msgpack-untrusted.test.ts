// Tests that the MessagePack decoder rejects malformed and oversized payloads from a peer.

import { Buffer } from 'node:buffer';
import { isActorError } from '@actor/core';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encoded, failure, pair } from './msgpack-helpers.ts';

describe('decoding untrusted bytes', () => {
  const decode = (...bytes: number[]): unknown => pair().decoder.decode(Buffer.from(bytes), 0, bytes.length);

  test('a payload that is too deep, too long or has too many values is rejected before allocation', () => {
    const nested = Buffer.alloc(1_000, 0x91);
    expect(failure(() => pair().decoder.decode(nested, 0, 1_000)).code).toBe('ACTOR_BAD_FRAME');
    expect(failure(() => decode(0xdd, 0xff, 0xff, 0xff, 0xff)).code).toBe('ACTOR_BAD_FRAME');
    expect(failure(() => decode(0xc6, 0x7f, 0xff, 0xff, 0xff)).code).toBe('ACTOR_BAD_FRAME');
    const many = Buffer.alloc(200_000, 1);
    many.set([0xdd, 0, 3, 0x0d, 0x3b]);
    expect(failure(() => pair().decoder.decode(many, 0, 5 + 200_000 - 5)).message).toContain('values');
  });

  test('the decoder rejects a payload that redefines a shared object shape or uses an undefined one', () => {
    expect(failure(() => decode(0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 1)).code).toBe('ACTOR_BAD_FRAME');
    expect(failure(() => decode(0x41)).code).toBe('ACTOR_BAD_FRAME');
    expect(decode(0xd4, 0x72, 0x60, 0x91, 0xa1, 0x61, 1)).toEqual({ a: 1 });
  });

  test('random bytes decode to a value or throw ACTOR_BAD_FRAME, and do not affect the next payload', () => {
    const { encoder, decoder } = pair();
    const value = { sku: 'book', qty: 2, tags: ['a', 'b'] };
    for (let i = 0; i < 4; i += 1) encoded(encoder, decoder, value);
    const interesting = fc.oneof(
      fc.nat(255),
      fc.constantFrom(0x40, 0x60, 0x72, 0xd4, 0xd5, 0xc7, 0x41, 0x73, 0x65, 0x74, 0x78),
    );
    fc.assert(
      fc.property(fc.array(interesting, { maxLength: 40 }), (garbage) => {
        try {
          decoder.decode(Buffer.from(garbage), 0, garbage.length);
        } catch (error) {
          expect(isActorError(error, 'ACTOR_BAD_FRAME')).toBe(true);
        }
        expect(decoder.decode(...encoded(encoder, decoder, value))).toEqual(value);
      }),
      { numRuns: 3_000 },
    );
  });

  test('a payload with any bit flipped decodes to a value or throws ACTOR_BAD_FRAME', () => {
    const { encoder, decoder } = pair();
    const value = {
      list: [1, { a: new Map([[1n, new Date(5)]]) }],
      bytes: new Uint16Array(4),
      text: 'x'.repeat(40),
    };
    const [good] = encoded(encoder, decoder, value);
    for (let at = 0; at < good.length; at += 1) {
      for (let bit = 1; bit < 256; bit *= 2) {
        const bad = Buffer.from(good);
        bad[at] = (bad[at] ?? 0) ^ bit;
        try {
          decoder.decode(bad, 0, bad.length);
        } catch (error) {
          expect(isActorError(error, 'ACTOR_BAD_FRAME')).toBe(true);
        }
      }
    }
  });
});
