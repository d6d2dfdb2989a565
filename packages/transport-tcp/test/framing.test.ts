import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { concatFrames } from '../src/frame.ts';
import { FrameDecoder, frameKind, headerBytes, writeHeader } from '../src/framing.ts';

function header(length: number, kind: number): Buffer {
  const bytes = Buffer.alloc(headerBytes);
  writeHeader(bytes, 0, length, kind);
  return bytes;
}

function decode(pieces: readonly Buffer[], frameMaxBytes = 1_000): { frames: string[]; pings: number } {
  const result = { frames: [] as string[], pings: 0 };
  const decoder = new FrameDecoder(frameMaxBytes, {
    onFrame: (bytes) => result.frames.push(Buffer.from(bytes).toString('hex')),
    onPing: () => (result.pings += 1),
  });
  for (const piece of pieces) decoder.push(piece);
  return result;
}

/** Splits the bytes into chunks at the given offsets. */
function splitAt(bytes: Buffer, offsets: readonly number[]): Buffer[] {
  const ends = [...new Set(offsets.map((offset) => offset % (bytes.length + 1)))].toSorted((a, b) => a - b);
  return [0, ...ends].map((from, index) => bytes.subarray(from, ends[index] ?? bytes.length));
}

describe('frames', () => {
  test('any frames are decoded unchanged, however the stream is split', () => {
    const frames = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 20 });
    fc.assert(
      fc.property(frames, fc.array(fc.nat(10_000), { maxLength: 30 }), (sent, offsets) => {
        const { frames: got } = decode(splitAt(Buffer.from(concatFrames(sent)), offsets));
        expect(got).toEqual(sent.map((frame) => Buffer.from(frame).toString('hex')));
      }),
    );
  });

  test('frames and pings are decoded when they arrive byte by byte', () => {
    const ping = header(0, frameKind.ping);
    const stream = Buffer.concat([ping, concatFrames([Buffer.from('ab')]), header(0, frameKind.pong), ping]);
    const bytes = [...stream].map((byte) => Buffer.of(byte));
    expect(decode(bytes)).toEqual({ frames: ['6162'], pings: 2 });
  });

  test('a frame over the limit is rejected from its header, before memory is allocated', () => {
    expect(() => decode([header(1_001, frameKind.frame)])).toThrow(
      expect.objectContaining({ code: 'ACTOR_BAD_FRAME', details: { length: 1_001, maxBytes: 1_000 } }),
    );
    expect(decode([header(1_000, frameKind.frame)]).frames).toEqual([]);
  });

  test('the decoder allocates memory as data arrives, not for the declared length', () => {
    const before = process.memoryUsage().arrayBuffers;
    const frameMaxBytes = 2 ** 30;
    const decoder = new FrameDecoder(frameMaxBytes, { onFrame: () => {}, onPing: () => {} });
    decoder.push(header(frameMaxBytes, frameKind.frame));
    decoder.push(Buffer.alloc(10));
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 * 2 ** 20);
  });

  test('a frame of several megabytes is reassembled from uneven chunks', () => {
    const frame = Buffer.from(Uint8Array.from({ length: 5_000_001 }, (_, at) => at % 251));
    const sent = concatFrames([frame, Buffer.from('ab')]);
    const pieces = splitAt(Buffer.from(sent), [3, 70_000, 1_048_581, 1_048_582, 4_500_000, 5_000_007]);
    expect(decode(pieces, 2 ** 26).frames).toEqual([frame.toString('hex'), '6162']);
  });

  test('a frame of an unknown kind, or a ping with a body, is rejected', () => {
    expect(() => decode([header(0, 3)])).toThrow(expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }));
    expect(() => decode([header(1, frameKind.ping)])).toThrow(
      expect.objectContaining({ code: 'ACTOR_BAD_FRAME' }),
    );
  });

  test('any bytes either decode or throw ACTOR_BAD_FRAME', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          decode([Buffer.from(bytes)]);
        } catch (error) {
          expect(error).toMatchObject({ code: 'ACTOR_BAD_FRAME' });
        }
      }),
    );
  });
});

test('the chunks of a large frame are freed, except one that also holds a whole frame', () => {
  const sent = [Buffer.alloc(50_000, 1), Buffer.from('ab'), Buffer.alloc(50_000, 2)];
  const chunks = splitAt(Buffer.from(concatFrames(sent)), [40_000, 60_000]).map((chunk) =>
    Buffer.from(new Uint8Array(chunk).buffer),
  );
  const frames: Uint8Array[] = [];
  const decoder = new FrameDecoder(50_000, { onFrame: (frame) => frames.push(frame), onPing: () => {} });
  for (const chunk of chunks) decoder.push(chunk);
  expect(Buffer.concat(frames).equals(Buffer.concat(sent))).toBe(true);
  const canFree = 'transfer' in ArrayBuffer.prototype;
  expect(chunks.map(({ length }) => length === 0)).toEqual([canFree, false, canFree]);
});
