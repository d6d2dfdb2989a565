import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  commonVersion,
  decodeHello,
  encodeHello,
  type Hello,
  helloMaxBytes,
  isValidName,
  refusalReasons,
} from '../src/hello.ts';

const name = fc.string({ unit: 'grapheme', maxLength: 40 }).filter(isValidName);
const host = fc.oneof(fc.domain(), fc.ipV4(), fc.ipV6());
const hellos: fc.Arbitrary<Hello> = fc.record({
  kind: fc.constantFrom('hello', 'welcome', 'refusal'),
  versionMin: fc.constant(1),
  versionMax: fc.integer({ min: 1, max: 65_535 }),
  reason: fc.constantFrom(...refusalReasons),
  features: fc.nat(),
  lane: fc.constantFrom('control', 'user', 'bulk'),
  isFresh: fc.boolean(),
  linkId: fc.stringMatching(/^[0-9a-f]{16}$/),
  frameMaxBytes: fc.nat(),
  clusterName: name,
  clusterId: fc.oneof(name, fc.constant('')),
  parts: fc.oneof(name, fc.constant('')),
  identity: fc.record({
    nodeId: name,
    incarnation: fc.maxSafeNat(),
    address: fc.record({ host, port: fc.integer({ min: 1, max: 65_535 }) }),
  }),
});

const sample: Hello = {
  kind: 'hello',
  versionMin: 1,
  versionMax: 1,
  reason: 'none',
  features: 0,
  lane: 'control',
  isFresh: false,
  linkId: '0123456789abcdef',
  frameMaxBytes: 1_024,
  clusterName: 'shop',
  clusterId: '',
  parts: '',
  identity: { nodeId: 'a', incarnation: 1, address: { host: '127.0.0.1', port: 1 } },
};

describe('a hello', () => {
  test('any handshake message survives encoding and decoding, and trailing bytes are not consumed', () => {
    fc.assert(
      fc.property(hellos, fc.uint8Array({ maxLength: 20 }), (hello, rest) => {
        const bytes = encodeHello(hello);
        expect(decodeHello(Buffer.concat([bytes, rest]))).toEqual({
          kind: 'complete',
          hello,
          bytes: bytes.length,
        });
      }),
    );
  });

  test('a truncated handshake message is reported as partial', () => {
    const bytes = encodeHello(sample);
    for (let length = 0; length < bytes.length; length += 1) {
      expect(decodeHello(bytes.subarray(0, length))).toEqual({ kind: 'partial' });
    }
  });

  test('a handshake message with the wrong magic number is rejected at its first byte', () => {
    expect(decodeHello(Buffer.from('G'))).toEqual({ kind: 'malformed' });
    expect(decodeHello(Buffer.from('GET / HTTP/1.1\r\n\r\n'))).toEqual({ kind: 'malformed' });
  });

  test('a handshake message that declares an oversized length is rejected before its body arrives', () => {
    const bytes = encodeHello(sample);
    bytes.writeUInt16LE(helloMaxBytes, 4);
    expect(decodeHello(bytes.subarray(0, 6))).toEqual({ kind: 'malformed' });
  });

  test('a handshake message with unsupported protocol versions is rejected without decoding the rest', () => {
    const bytes = encodeHello({ ...sample, versionMin: 7, versionMax: 9 });
    bytes.fill(0xff, 11);
    expect(decodeHello(bytes)).toEqual({ kind: 'version', versionMin: 7, versionMax: 9 });
  });

  test('a handshake message from a later, compatible version may have extra bytes', () => {
    const bytes = Buffer.concat([encodeHello({ ...sample, versionMax: 2 }), Buffer.from('news')]);
    bytes.writeUInt16LE(bytes.length - 6, 4);
    expect(decodeHello(bytes)).toMatchObject({
      kind: 'complete',
      bytes: bytes.length,
      hello: { versionMax: 2 },
    });
  });

  test('decodeHello never throws, whatever follows the magic', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        decodeHello(Buffer.concat([Buffer.from('ACTR'), bytes]));
      }),
    );
  });

  const { identity } = sample;
  test.each<[string, Partial<Hello>]>([
    ['with an empty node id', { identity: { ...identity, nodeId: '' } }],
    ['with a newline in its node id', { identity: { ...identity, nodeId: 'a\n{"level":60}' } }],
    ['with a terminal escape in its cluster name', { clusterName: '\u001b[31mshop' }],
    ['with port 0', { identity: { ...identity, address: { host: 'a.example', port: 0 } } }],
    ['with an empty host', { identity: { ...identity, address: { host: '', port: 1 } } }],
    ['with an invalid host', { identity: { ...identity, address: { host: 'a.example/b', port: 1 } } }],
    [
      'with a control character in its host',
      { identity: { ...identity, address: { host: 'a\u0007', port: 1 } } },
    ],
  ])('a handshake message %s is malformed', (_, part) => {
    expect(decodeHello(encodeHello({ ...sample, ...part }))).toEqual({ kind: 'malformed' });
  });

  test('a handshake message is malformed if one of its strings runs past the end of the message', () => {
    const bytes = encodeHello(sample);
    bytes[40] = 255;
    expect(decodeHello(bytes)).toEqual({ kind: 'malformed' });
  });
});

test('commonVersion returns the highest shared version, or undefined', () => {
  expect(commonVersion({ versionMin: 1, versionMax: 9 })).toBe(1);
  expect(commonVersion({ versionMin: 2, versionMax: 9 })).toBeUndefined();
  expect(commonVersion({ versionMin: 0, versionMax: 0 })).toBeUndefined();
});

test('a refusal keeps its linked address, without parts or a claim', () => {
  const hello: Hello = { ...sample, kind: 'refusal', parts: '', linkedAddress: { host: '::1', port: 8081 } };
  expect(decodeHello(encodeHello(hello))).toEqual({ kind: 'complete', hello, bytes: expect.any(Number) });
});

test.for(['', 'consensus'])('a refusal keeps its claim if its parts are "%s"', (parts) => {
  const hello: Hello = { ...sample, kind: 'refusal', parts, claimMs: 1_800_000_000_000 };
  expect(decodeHello(encodeHello(hello))).toMatchObject({ kind: 'complete', hello });
});
