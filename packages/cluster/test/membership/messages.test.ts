import fc from 'fast-check';
import { crc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { isActorError, type Member } from '@actor/core';
import { membershipProtocol, type MembershipMessage } from '../../src/clustering/membership/messages.ts';

const protocol = membershipProtocol({ membersMax: 20, metadataMaxBytes: 512 });
const decodeMessage = (bytes: Uint8Array): MembershipMessage => protocol.decode(bytes, 'a');

const member: Member = {
  nodeId: 'node-1',
  incarnation: 1_764_000_000_000,
  version: 3,
  address: { host: 'fd00::1', port: 8081 },
  status: 'suspect',
  metadata: { zone: 'a', weight: 0.5, canary: true, old: false, __proto__x: '' },
};

const id = fc.oneof(fc.string({ minLength: 1, maxLength: 20 }), fc.constant('\uFEFFmarked'));
const ids = fc.array(id, { maxLength: 5 });
const characters = fc.oneof(fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10ffff }));
const members: fc.Arbitrary<readonly Member[]> = fc.array(
  fc.record({
    nodeId: fc
      .array(characters, { minLength: 1, maxLength: 40 })
      .map((codes) => String.fromCodePoint(...codes)),
    incarnation: fc.nat(Number.MAX_SAFE_INTEGER - 1),
    version: fc.nat(1_000_000),
    address: fc.record({ host: fc.string({ maxLength: 20 }), port: fc.nat(65_535) }),
    status: fc.constantFrom('alive' as const, 'suspect' as const, 'left' as const, 'dead' as const),
    metadata: fc.dictionary(
      fc.string({ maxLength: 8 }),
      fc.oneof(fc.string({ maxLength: 8 }), fc.double(), fc.boolean()),
      { maxKeys: 5, noNullPrototype: true },
    ),
  }),
  { maxLength: 5 },
);
const messages: fc.Arbitrary<MembershipMessage> = fc.oneof(
  fc.record({
    type: fc.constant('heartbeat' as const),
    intervalMs: fc.integer({ min: 1, max: 60_000 }),
    heard: ids,
    digest: fc.string({ maxLength: 16 }),
    members,
  }),
  fc.record({
    type: fc.constant('join' as const),
    phase: fc.constantFrom('request' as const, 'accepted' as const, 'refused' as const),
    heard: ids,
    members,
  }),
  fc.record({ type: fc.constant('leave' as const), isAcknowledgement: fc.boolean() }),
);

describe.each(['current', 'previous'] as const)('the %s form of membership messages', (form) => {
  const encodeMessage = (message: MembershipMessage): Uint8Array => protocol.encode(message, form);
  const encodeJoin = (records: readonly Member[]): Uint8Array =>
    encodeMessage({ type: 'join', phase: 'request', heard: [], members: records });
  const bodyOf = (frame: Uint8Array): Uint8Array =>
    form === 'current' ? frame.subarray(0, -4) : frame.subarray(4);

  /** Adds a valid checksum to the body, so that the decoder goes on to parse it. */
  function withChecksum(...body: number[]): Uint8Array {
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32BE(crc32(Uint8Array.from(body)));
    return Uint8Array.from(form === 'current' ? [...body, ...checksum] : [...checksum, ...body]);
  }

  test('any membership message survives an encode and decode round trip', () => {
    fc.assert(
      fc.property(messages, (message) => {
        expect(decodeMessage(encodeMessage(message))).toEqual(message);
      }),
    );
  });

  test('decoding random bytes throws only ACTOR_BAD_FRAME', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.boolean(), (body, isSealed) => {
        const bytes = isSealed ? withChecksum(form === 'current' ? 0xc1 : 1, ...body) : body;
        try {
          decodeMessage(bytes);
        } catch (error) {
          expect(isActorError(error, 'ACTOR_BAD_FRAME')).toBe(true);
        }
      }),
    );
  });

  test('a membership message that is truncated at any offset is rejected', () => {
    const bytes = bodyOf(encodeJoin([member]));
    for (let length = 0; length < bytes.length; length += 1) {
      expect(() => decodeMessage(withChecksum(...bytes.subarray(0, length)))).toThrow(
        expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }),
      );
    }
  });

  test('fields from a later version are ignored', () => {
    const later = { ...member, weight: 3 };
    expect(decodeMessage(encodeJoin([later]))).toEqual(decodeMessage(encodeJoin([member])));
  });

  test('a membership message with any single bit flipped is rejected', () => {
    const bytes = encodeJoin([member]);
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      const flipped = Uint8Array.from(bytes);
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(() => decodeMessage(flipped)).toThrow(expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }));
    }
  });

  test.each([
    ['no bytes', () => new Uint8Array(0)],
    [
      'an unknown type',
      () => encodeMessage({ type: 'other', intervalMs: 1, heard: [], members: [] } as never),
    ],
    ['version 0', () => withChecksum(0, 2, 0)],
    ['too many members', () => encodeJoin(Array.from({ length: 41 }, () => member))],
    ['metadata above the limit', () => encodeJoin([{ ...member, metadata: { x: 'x'.repeat(600) } }])],
    [
      'an incarnation that is too large to increment',
      () => encodeJoin([{ ...member, incarnation: 2 ** 53 - 1 }]),
    ],
    ['an invalid port', () => encodeJoin([{ ...member, address: { host: 'a', port: 70_000 } }])],
    ['an empty node id', () => encodeJoin([{ ...member, nodeId: '' }])],
    [
      'a heartbeat interval of zero',
      () => encodeMessage({ type: 'heartbeat', intervalMs: 0, heard: [], digest: '', members: [] }),
    ],
    [
      'a huge list length',
      () => withChecksum(...(form === 'current' ? [0xc1, 0xdd] : [1, 1, 0]), 0xff, 0xff, 0xff, 0xff, 0x7f),
    ],
  ])('a membership message with %s is rejected', (_, make) => {
    expect(() => decodeMessage(make())).toThrow(expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }));
  });

  test('a __proto__ key in member metadata does not change the prototype', () => {
    const metadata = JSON.parse('{"__proto__":"x"}') as Member['metadata'];
    const decoded = decodeMessage(encodeJoin([{ ...member, metadata }]));
    const read = decoded.type === 'join' ? decoded.members[0]?.metadata : undefined;
    expect(Object.keys(read ?? {})).toEqual(['__proto__']);
    expect(Object.getPrototypeOf(read)).toBe(Object.prototype);
  });
});
