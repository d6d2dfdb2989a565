import { expect, test } from 'vitest';
import { encodeMessage, type HeartbeatMessage } from '../../src/clustering/membership/messages.ts';
import { CachingCodec } from '../../src/clustering/membership/caching-codec.ts';

const heartbeat = (...heard: string[]): HeartbeatMessage => {
  return { type: 'heartbeat', intervalMs: 500, heard, digest: 'd', members: [] };
};
const createCodec = (): CachingCodec => new CachingCodec({ membersMax: 3, metadataMaxBytes: 100 });

test('a heartbeat for many peers is encoded once, and each peer gets its own copy', () => {
  const codec = createCodec();
  const message = heartbeat('a', 'b');
  const [first, second] = [codec.encode(message), codec.encode(message)];
  expect(first).toEqual(encodeMessage(message));
  first.fill(0);
  expect(second).toEqual(encodeMessage(message));
  expect(codec.encode(heartbeat('a'))).toEqual(encodeMessage(heartbeat('a')));
});

test('a repeated heartbeat is decoded once, and a changed one is decoded again', () => {
  const codec = createCodec();
  const bytes = encodeMessage(heartbeat('a', 'b'));
  const first = codec.decode('x', bytes);
  expect(first).toEqual(heartbeat('a', 'b'));
  expect(codec.decode('x', bytes.slice())).toBe(first);
  // The transport may reuse a frame's memory.
  bytes.fill(0);
  expect(codec.decode('x', encodeMessage(heartbeat('a', 'b')))).toBe(first);
  expect(codec.decode('x', encodeMessage(heartbeat('a')))).toEqual(heartbeat('a'));
  expect(() => codec.decode('x', encodeMessage(heartbeat('a')).subarray(1))).toThrow(
    /Received a malformed message/,
  );
});

test('the codec caches messages for at most membersMax peers', () => {
  const codec = createCodec();
  const bytes = encodeMessage(heartbeat('a'));
  const first = codec.decode('node-0', bytes);
  for (let index = 1; index <= 3; index += 1) codec.decode(`node-${index}`, bytes);
  expect(codec.decode('node-0', bytes)).not.toBe(first);
});
