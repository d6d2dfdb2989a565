// The transport cases about frames: ordering, integrity, limits and lanes.

import { strict as assert } from 'node:assert';

import { isActorError } from '../../errors.ts';
import type { Lane } from '../../plugin/lane.ts';
import { lanes } from '../../plugin/lane-queues.ts';
import { type TransportHarness, type TransportCase, withLinkedPair } from './transport-harness.ts';
import type { TransportRecorder } from './transport-recorder.ts';

/** Returns a frame that starts with its number and continues with a pattern that reveals corruption. */
function numberedFrame(number: number, length = 4): Uint8Array {
  const frame = new Uint8Array(Math.max(4, length));
  for (let i = 4; i < frame.length; i += 1) frame[i] = (i * 31 + number) & 0xff;
  new DataView(frame.buffer).setUint32(0, number);
  return frame;
}
const readFrameNumber = (frame: Uint8Array): number =>
  new DataView(frame.buffer, frame.byteOffset).getUint32(0);
const integersBelow = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
const isRefusal = (error: unknown): boolean => isActorError(error, 'ACTOR_FRAME_TOO_LARGE');

/** Returns a copy of the frame with `headBytes` reserved in front for the transport's header. */
function withHeaderSpace(frame: Uint8Array, headBytes: number): Uint8Array {
  const bytes = new Uint8Array(headBytes + frame.length);
  bytes.set(frame, headBytes);
  return bytes;
}

/** Sends numbered frames until the queue is full, and returns how many were accepted. */
function fillQueue(from: TransportRecorder, to: TransportRecorder, lane: Lane): number {
  const bytes = Math.min(65_536, from.transport.supports.frameMaxBytes);
  for (let taken = 0; taken < 16_384; taken += 1) {
    if (!from.transport.send(to.address, numberedFrame(taken, bytes), lane)) return taken;
  }
  return assert.fail('the queue accepted 1 GiB, so it appears to be unbounded');
}

async function sendFramesOfSizes(
  harness: TransportHarness,
  sizes: readonly number[],
  lane: Lane,
): Promise<void> {
  const [a, b] = await harness.startLinkedPair();
  for (const size of sizes) {
    const sent = numberedFrame(size, size).subarray(0, size);
    a.assertSends(b, sent.slice(), lane, `a frame of ${size} bytes must be accepted`);
    await harness.eventually(() => b.frames().length > 0, `a frame of ${size} bytes`);
    const [got] = b.frames(lane);
    assert.ok(
      got !== undefined && Buffer.compare(got, sent) === 0,
      `a frame of ${size} bytes must arrive unchanged`,
    );
    b.log.splice(b.log.length - 1);
  }
}

export const transportFrameCases: readonly TransportCase[] = [
  {
    name: 'frames of one lane arrive in order and exactly once',
    run: withLinkedPair(async (a, b, harness) => {
      const count = 300;
      for (const number of integersBelow(count)) {
        for (const lane of lanes) {
          const size = 4 + ((number * 37) % 500);
          a.assertSends(b, numberedFrame(number, size), lane, 'the frame must be accepted');
        }
      }
      await harness.eventually(() => b.frames().length >= count * lanes.length, 'all frames');
      // Wait long enough for a duplicate to arrive.
      await harness.fixture.pass(50);
      for (const lane of lanes)
        assert.deepEqual(b.frames(lane).map(readFrameNumber), integersBelow(count), lane);
    }),
  },
  {
    name: 'frames sent before the link is up arrive in order after link-up',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      for (const number of integersBelow(50)) a.transport.send(b.address, numberedFrame(number), 'user');
      await harness.eventually(() => b.frames().length >= 50, 'all frames');
      assert.deepEqual(b.frames('user').map(readFrameNumber), integersBelow(50));
      assert.equal(b.log[0]?.kind, 'up');
    },
  },
  {
    name: 'frames flow in both directions at once',
    run: withLinkedPair(async (a, b, harness) => {
      for (const number of integersBelow(200)) {
        a.transport.send(b.address, numberedFrame(number, 100), 'user');
        b.transport.send(a.address, numberedFrame(number, 100), 'user');
      }
      const isDone = (): boolean => a.frames().length >= 200 && b.frames().length >= 200;
      await harness.eventually(isDone, 'all frames in both directions');
      assert.deepEqual(a.frames().map(readFrameNumber), integersBelow(200));
      assert.deepEqual(b.frames().map(readFrameNumber), integersBelow(200));
    }),
  },
  {
    name: 'small frames of various sizes, including an empty one, arrive intact',
    run: (harness) =>
      sendFramesOfSizes(harness, [...integersBelow(20), 125, 126, 127, 128, 255, 256, 257], 'user'),
  },
  {
    name: 'frames with sizes around several powers of two, and of the maximum size, arrive intact',
    run: async (harness) => {
      const probe = harness.make({ nodeId: 'probe' });
      const maxBytes = probe.transport.supports.frameMaxBytes;
      const powers = [1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576];
      const around = powers.flatMap((power) => [power - 1, power, power + 1]);
      const sizes = [...around.filter((size) => size < maxBytes), maxBytes - 1, maxBytes];
      await sendFramesOfSizes(harness, sizes, 'bulk');
    },
  },
  {
    name: 'a frame sent in place, in one or two parts of any size, arrives as one frame in order',
    requires: 'headBytes',
    run: withLinkedPair(async (a, b, harness) => {
      const { frameMaxBytes, headBytes = 0 } = a.transport.supports;
      const inPlace = (frame: Uint8Array, tail?: Uint8Array): boolean | undefined =>
        a.transport.sendInPlace?.(b.address, withHeaderSpace(frame, headBytes), tail, 'user');
      const sizes = [0, 1, 100, 4_095, 4_096, 4_097, 70_000, 200_000];
      const all = sizes.flatMap((head) => sizes.map((tail) => [head, head + tail] as const));
      for (const [number, [head, size]] of all.entries()) {
        const frame = numberedFrame(number, size);
        assert.equal(
          inPlace(frame.slice(0, head), frame.slice(head)),
          true,
          'the two-part frame must be accepted',
        );
        a.assertSends(b, frame.slice(), 'user', 'the copied frame must be accepted');
        assert.equal(inPlace(frame), true, 'the one-part frame must be accepted');
        await harness.eventually(() => b.frames().length >= 3, 'all frames');
        for (const got of b.frames('user')) assert.deepEqual(Buffer.from(got), Buffer.from(frame));
        b.log.splice(b.log.length - 3);
      }
      const [one, most] = [Uint8Array.of(1), new Uint8Array(frameMaxBytes)];
      assert.throws(() => inPlace(one, most), isRefusal);
      assert.equal(inPlace(most.subarray(1), one), true, 'a frame of the maximum size must be accepted');
      await harness.eventually(() => b.frames().length >= 1, 'the largest frame');
    }),
  },
  {
    name: 'a frame that a listener keeps is not overwritten, even if the listener modifies the next one',
    requires: 'ownFrames',
    run: withLinkedPair(async (a, b, harness) => {
      const kept: Uint8Array[] = [];
      b.transport.receive((_, frame) => {
        kept.push(frame);
        frame[5] = 0;
      });
      const sizes = [10, 50, 1_000, 70_000, 10, 200_000, 30];
      for (const [number, size] of sizes.entries()) {
        a.transport.send(b.address, numberedFrame(number, size), 'user');
      }
      await harness.eventually(() => kept.length >= sizes.length, 'all frames');
      for (const [number, size] of sizes.entries()) {
        const expected = numberedFrame(number, size);
        expected[5] = 0;
        assert.deepEqual(Buffer.from(kept[number] ?? []), Buffer.from(expected));
      }
    }),
  },
  {
    name: 'a frame over frameMaxBytes throws ACTOR_FRAME_TOO_LARGE and leaves the link usable',
    run: withLinkedPair(async (a, b, harness) => {
      const tooLarge = new Uint8Array(a.transport.supports.frameMaxBytes + 1);
      assert.throws(() => a.transport.send(b.address, tooLarge, 'user'), isRefusal);
      assert.throws(() => a.transport.broadcast(tooLarge, 'user'), isRefusal);
      a.transport.send(b.address, numberedFrame(7), 'user');
      await harness.eventually(() => b.frames().length > 0, 'the next frame');
      assert.deepEqual(b.frames().map(readFrameNumber), [7]);
    }),
  },
  {
    name: 'a full queue rejects the frame entirely, and the accepted frames arrive in order',
    run: withLinkedPair(async (a, b, harness) => {
      const taken = fillQueue(a, b, 'user');
      assert.ok(taken > 0, 'an empty queue must accept a frame');
      await harness.eventually(() => b.frames().length >= taken, 'all accepted frames');
      await harness.fixture.pass(20);
      assert.deepEqual(b.frames('user').map(readFrameNumber), integersBelow(taken));
      a.assertSends(b, numberedFrame(taken), 'user', 'the drained queue must accept a frame');
      await harness.eventually(() => b.frames().length > taken, 'the next frame');
    }),
  },
  {
    name: 'a full user queue blocks neither the control lane nor other peers',
    run: withLinkedPair(async (a, b, harness) => {
      const c = await harness.start('c');
      await harness.link(a, c);
      fillQueue(a, b, 'user');
      a.assertSends(b, numberedFrame(1), 'control', 'the control frame must be accepted');
      a.assertSends(c, numberedFrame(2), 'user', 'the frame to another peer must be accepted');
      const isServed = (): boolean => b.frames('control').length === 1 && c.frames('user').length === 1;
      await harness.eventually(isServed, 'the control frame and the frame to the other peer');
    }),
  },
  {
    name: 'a control frame overtakes at least one of the large frames sent earlier on lower-priority lanes',
    run: withLinkedPair(async (a, b, harness) => {
      const bytes = Math.min(a.transport.supports.frameMaxBytes, 4 * 1_048_576);
      let large = 0;
      for (const lane of ['bulk', 'user', 'bulk', 'user'] as const) {
        if (a.transport.send(b.address, numberedFrame(large, bytes), lane)) large += 1;
      }
      assert.ok(large > 0, 'a large frame must be accepted');
      assert.equal(a.transport.send(b.address, numberedFrame(99), 'control'), true);
      await harness.eventually(() => b.frames().length > large, 'all frames');
      const order = b.log.flatMap((record) => (record.kind === 'frame' ? [record.lane] : []));
      assert.ok(
        order.indexOf('control') < order.length - 1,
        `the control frame arrived last: ${order.join(', ')}`,
      );
    }),
  },
  {
    name: 'a broadcast reaches every linked peer once, and no other node',
    run: withLinkedPair(async (a, b, harness) => {
      const [c, d] = [await harness.start('c'), await harness.start('d')];
      await harness.link(a, c);
      a.transport.broadcast(numberedFrame(1), 'user');
      a.transport.broadcast(numberedFrame(2), 'user');
      const hasArrived = (): boolean => b.frames().length >= 2 && c.frames().length >= 2;
      await harness.eventually(hasArrived, 'both frames at both peers');
      await harness.fixture.pass(20);
      for (const peer of [b, c]) assert.deepEqual(peer.frames('user').map(readFrameNumber), [1, 2]);
      assert.deepEqual(d.log, []);
    }),
  },
  {
    name: 'a broadcast without linked peers succeeds',
    run: async (harness) => {
      const a = await harness.start('a');
      a.transport.broadcast(numberedFrame(1), 'user');
      await harness.fixture.pass(10);
    },
  },
];
