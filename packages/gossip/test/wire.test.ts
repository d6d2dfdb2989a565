import { inspect } from 'node:util';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isActorError } from '@actor/core';
import type { Body, Message, Rumour } from '../src/core/index.ts';
import { decodeMessage, encodeMessage, sizeOfRumour } from '../src/driver/wire.ts';
import { Envelopes } from '../src/udp/envelope.ts';
import { MessageKeys } from '../src/udp/xaes.ts';
import { Keyring } from '../src/udp/keyring.ts';

const limits = { rumoursMax: 1_000, metadataMaxBytes: 512, valueMaxBytes: 4_096 };
const id = fc.string({ minLength: 1, maxLength: 20 });
const count = fc.nat({ max: 2 ** 48 });
const address = fc.record({ host: fc.string({ maxLength: 20 }), port: fc.nat(65_535) });
const metadata = fc.dictionary(
  fc.string({ maxLength: 8 }),
  fc.oneof(fc.string({ maxLength: 9 }), fc.boolean(), fc.double()),
  { maxKeys: 5, noNullPrototype: true },
);
const life = { nodeId: id, incarnation: count, version: count };
const moment = { by: id, incarnation: count, time: count };
const bytes = fc.uint8Array({ maxLength: 40 });
const entry = {
  kind: fc.constant('entry'),
  map: fc.string({ maxLength: 9 }),
  key: fc.string({ maxLength: 9 }),
} as const;
const rumour = fc.oneof(
  fc.record({
    kind: fc.constant('alive'),
    ...life,
    address,
    metadata,
    datagrams: fc.option(fc.nat(9), { nil: undefined }),
  }),
  fc.record({ kind: fc.constantFrom('suspect', 'dead', 'left'), ...life, by: id }),
  fc.record({
    ...entry,
    by: fc.constant(''),
    type: fc.constant('register'),
    time: count,
    writer: id,
    value: fc.option(bytes, { nil: undefined }),
  }),
  fc.record({ ...entry, by: id, type: fc.constant('tally'), up: count, down: count }),
  fc.record({ ...entry, by: id, type: fc.constant('addition'), time: count, removed: count }),
  fc.record({
    kind: fc.constant('event'),
    ...moment,
    name: id,
    payload: bytes,
    previous: count,
    causes: fc.array(fc.record(moment), { maxLength: 3 }),
  }),
  fc.record({ kind: fc.constant('heard'), ...moment }),
) as fc.Arbitrary<Rumour>;
const matter = fc.constantFrom('members', 'state', 'events');
const body = fc.oneof(
  fc.record({ kind: fc.constantFrom('ping', 'ack', 'nack'), sequence: count }),
  fc.record({ kind: fc.constant('ping-request'), sequence: count, target: id, incarnation: count, address }),
  fc.record({ kind: fc.constant('news') }),
  fc.record({
    kind: fc.constant('compare'),
    matter,
    parts: fc.uint32Array({ minLength: 256, maxLength: 256 }),
  }),
  fc.record({
    kind: fc.constant('table'),
    matter,
    isQuestion: fc.boolean(),
    parts: fc.array(fc.nat(255)),
    rumours: fc.array(rumour, { maxLength: 4 }),
  }),
  fc.record({
    kind: fc.constant('accusation'),
    incarnation: count,
    version: count,
    members: count,
    first: id,
    successor: address,
  }),
) as fc.Arbitrary<Body>;
const summary = fc.record({ hash: count, isSettled: fc.boolean() });
const message: fc.Arbitrary<Message> = fc.record({
  to: id,
  body,
  version: count,
  eventTime: count,
  members: summary,
  state: summary,
  events: summary,
  rumours: fc.array(rumour, { maxLength: 4 }),
});

test('decoding an encoded message returns the original message', () => {
  fc.assert(
    fc.property(message, (each) => {
      expect(decodeMessage(encodeMessage(each), limits)).toEqual(each);
    }),
  );
});

test('an "alive" message of a node without UDP is decoded and re-encoded unchanged', () => {
  const released = '01bd2fa45d01620000010101011900016103010831302e302e302e31500901047a6f6e6500017a04';
  const read = decodeMessage(Buffer.from(released, 'hex'), limits);
  const [member] = read.rumours;
  expect(member).toMatchObject({ kind: 'alive', nodeId: 'a', metadata: { zone: 'z' }, datagrams: undefined });
  expect(Buffer.from(encodeMessage(read)).toString('hex')).toBe(released);
});

test('sizeOfRumour returns the number of bytes that a rumour adds to a message', () => {
  fc.assert(
    fc.property(message, rumour, (each, more) => {
      const without = encodeMessage({ ...each, rumours: [] }).length;
      expect(encodeMessage({ ...each, rumours: [more] }).length).toBe(without + sizeOfRumour(more));
    }),
  );
});

test('decoding truncated, corrupted or random bytes always throws ACTOR_BAD_FRAME', () => {
  const refused = (given: Uint8Array): void => {
    try {
      decodeMessage(given, limits);
    } catch (error) {
      expect(isActorError(error, 'ACTOR_BAD_FRAME')).toBe(true);
      return;
    }
    expect.unreachable('the invalid bytes were decoded');
  };
  fc.assert(
    fc.property(message, fc.nat(), (each, at) => {
      const sound = encodeMessage(each);
      refused(sound.subarray(0, at % sound.length));
      const flipped = sound.slice();
      flipped[at % sound.length] = (flipped[at % sound.length] ?? 0) ^ 1;
      refused(flipped);
    }),
  );
  fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), refused));
});

const from = { nodeId: 'a', incarnation: 3, address: { host: '10.0.0.1', port: 80 } };
const random = (length: number): Uint8Array => Uint8Array.from({ length }, (_, at) => at * 7);
const sealed = { from, to: 7, number: 1, message: Uint8Array.of(1, 2, 3) };
/** What 4187d223 sends for `sealed` in the versions 1 and 2, with the secret "one secret for two clusters". */
const [releasedVersion1, releasedVersion2] = [
  '0100070e151c232a31383f464d2027fa43d12e92cc71ab0235ca273d75689b65c3f0a26f02fb6b071adc6f45522adef690',
  '020000000000012a31383f464d545b626970777e858c939aa1c926881a54fdddc7ab7bd28731163b62251e40c6fc70320e72dceb2fe43005e1a29ad3df',
].map((hex) => Buffer.from(hex, 'hex')) as [Buffer, Buffer];

test('no datagram is lost during key rotation, whichever node switches first', () => {
  const [old, next] = ['the old secret of all', 'the new secret of all'];
  const rings = [new Keyring(old), new Keyring(old), new Keyring(old)];
  const nodes = rings.map((ring) => new Envelopes(ring, 'shop', random));
  const allUnderstand = (): void => {
    for (const one of nodes)
      for (const other of nodes) expect([...other.open(one.seal(sealed)).message]).toEqual([1, 2, 3]);
  };
  for (const step of ['add', 'use'] as const) {
    for (const ring of rings) {
      ring[step](next);
      allUnderstand();
    }
  }
  for (const ring of rings) {
    ring.remove(old);
    allUnderstand();
  }
  const stranger = new Envelopes(new Keyring(old), 'shop', random);
  expect(() => nodes[0]?.open(stranger.seal(sealed))).toThrow(/another secret/);
});

test('a datagram from another cluster or a modified datagram is rejected', () => {
  const ring = new Keyring('one secret for two clusters');
  const [shop, bank] = [new Envelopes(ring, 'shop', random), new Envelopes(ring, 'bank', random)];
  for (const datagram of [releasedVersion1, shop.seal(sealed)]) {
    expect(() => bank.open(datagram)).toThrow(/another cluster/);
    for (let at = 0; at < datagram.length; at += 1) {
      const changed = Uint8Array.from(datagram);
      changed[at] = (changed[at] ?? 0) ^ 0x10;
      expect(() => shop.open(changed)).toThrow(/malformed message/);
      expect(() => shop.open(datagram.subarray(0, at))).toThrow(/malformed message/);
    }
  }
});

test('datagrams are compatible with those of the previous release', () => {
  const shop = new Envelopes(new Keyring('one secret for two clusters'), 'shop', random);
  for (const datagram of [releasedVersion1, releasedVersion2])
    expect(shop.open(datagram)).toEqual({ ...sealed, message: Buffer.of(1, 2, 3) });
  expect(Buffer.from(shop.seal(sealed))).toEqual(releasedVersion2);
});

test('each version 2 datagram is encrypted with its own key', () => {
  const keyed = new Set<string>();
  const shop = new Envelopes(new Keyring('one secret for two clusters'), 'shop', (length) => {
    const nonce = new Uint8Array(length);
    nonce[10] = keyed.size;
    return nonce;
  });
  for (let count = 0; count < 10; count += 1)
    keyed.add(Buffer.from(shop.seal(sealed)).subarray(25).toString('hex'));
  expect(keyed.size).toBe(10);
  // Simulate two machines that generate the same random bytes at different times.
  const [one, other] = [shop.seal({ ...sealed, number: 5 }), shop.seal({ ...sealed, number: 6 })];
  expect(Buffer.from(one).subarray(1, 25)).not.toEqual(Buffer.from(other).subarray(1, 25));
});

// These are the test vectors from https://c2sp.org/XAES-256-GCM, with a most significant bit of 0 and of 1.
test.each([
  [1, 'c8612c9ed53fe43e8e005b828a1631a0bbcb6ab2f46514ec4f439fcfd0fa969b'],
  [3, 'e9c621d4cdd9b11b00a6427ad7e559aeedd66b3857646677748f8ca796cb3fd8'],
])('derived message keys match the XAES-256-GCM test vector (%i)', (byte, key) => {
  const keys = new MessageKeys(Buffer.alloc(32, byte));
  const made = keys.derive(Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWX'));
  expect(made.key.toString('hex')).toBe(key);
  expect(Buffer.from(made.nonce).toString()).toBe('MNOPQRSTUVWX');
});

test('a secret is accepted with or without a trailing newline', () => {
  const nodes = ['', '\n', '\r\n'].map(
    (end) => new Envelopes(new Keyring(`the secret of all nodes${end}`), 'shop', random),
  );
  for (const one of nodes)
    for (const other of nodes) expect([...other.open(one.seal(sealed)).message]).toEqual([1, 2, 3]);
});

test('a decoded message does not share memory with its input buffer', () => {
  fc.assert(
    fc.property(message, (sent) => {
      const received = Buffer.from(encodeMessage(sent));
      const decoded = decodeMessage(received, limits);
      const before = inspect(decoded, { depth: null });
      received.fill(0xaa);
      expect(inspect(decoded, { depth: null })).toBe(before);
    }),
  );
});
