import { expect, test } from 'vitest';
import { type HeartbeatMessage, membershipProtocol } from '../../src/clustering/membership/messages.ts';
import { CachingCodec } from '../../src/clustering/membership/caching-codec.ts';

const heartbeat = (...heard: string[]): HeartbeatMessage => {
  return { type: 'heartbeat', intervalMs: 500, heard, digest: 'd', members: [] };
};
const limits = { membersMax: 3, metadataMaxBytes: 100 };
const createCodec = (): CachingCodec => new CachingCodec(limits);
const encodeMessage = (message: HeartbeatMessage): Uint8Array =>
  new Uint8Array(membershipProtocol(limits).encode(message, 'current'));

test('a heartbeat for many peers is encoded once, and each peer gets its own copy', () => {
  const codec = createCodec();
  const message = heartbeat('a', 'b');
  const [first, second] = [codec.encode(message, 'current'), codec.encode(message, 'current')];
  expect(first).toEqual(encodeMessage(message));
  first.fill(0);
  expect(second).toEqual(encodeMessage(message));
  expect(codec.encode(message, 'previous')).toEqual(membershipProtocol(limits).encode(message, 'previous'));
  expect(codec.encode(heartbeat('a'), 'current')).toEqual(encodeMessage(heartbeat('a')));
});

test('a repeated heartbeat is decoded once, and a changed one is decoded again', () => {
  const codec = createCodec();
  const bytes = encodeMessage(heartbeat('a', 'b'));
  const first = codec.decode(bytes, 'x');
  expect(first).toEqual(heartbeat('a', 'b'));
  expect(codec.decode(bytes.slice(), 'x')).toBe(first);
  // The transport may reuse a frame's memory.
  bytes.fill(0);
  expect(codec.decode(encodeMessage(heartbeat('a', 'b')), 'x')).toBe(first);
  expect(codec.decode(encodeMessage(heartbeat('a')), 'x')).toEqual(heartbeat('a'));
  expect(() => codec.decode(encodeMessage(heartbeat('a')).subarray(1), 'x')).toThrow(
    /Received a malformed message/,
  );
});

test('the codec caches messages for at most membersMax peers', () => {
  const codec = createCodec();
  const bytes = encodeMessage(heartbeat('a'));
  const first = codec.decode(bytes, 'node-0');
  for (let index = 1; index <= 3; index += 1) codec.decode(bytes, `node-${index}`);
  expect(codec.decode(bytes, 'node-0')).not.toBe(first);
});
