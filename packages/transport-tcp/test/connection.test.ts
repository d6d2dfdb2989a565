import { Duplex } from 'node:stream';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { Connection } from '../src/connection.ts';
import { nextChunk, FrameWithHeader } from '../src/frame.ts';
import { frameKind, headerBytes, writeHeader } from '../src/framing.ts';

const mebibyte = 1024 ** 2;

/** A fake socket that records writes, and completes them only when `drain` is called. */
class FakeSocket extends Duplex {
  readonly pieces: Buffer[] = [];
  #done: (() => void) | undefined;

  constructor() {
    super({ writableHighWaterMark: 100 });
  }

  drain(): void {
    const done = this.#done;
    this.#done = undefined;
    done?.();
  }

  get bytes(): number {
    return this.pieces.reduce((sum, piece) => sum + piece.length, 0);
  }

  override _read(): void {}

  override _write(piece: Buffer, _encoding: string, done: () => void): void {
    this.pieces.push(piece);
    this.#done = done;
  }

  override _writev(writes: readonly { readonly chunk: Buffer }[], done: () => void): void {
    for (const { chunk } of writes) this.pieces.push(chunk);
    this.#done = done;
  }
}

function open() {
  const simulation = new Simulation();
  const pipe = new FakeSocket();
  const options = {
    runtime: simulation.runtime('a'),
    frameMaxBytes: mebibyte,
    queueMaxBytes: 64 * mebibyte,
  };
  // A Connection uses only the generic stream methods of a socket.
  const socket = pipe as unknown as ConstructorParameters<typeof Connection>[0];
  const connection = new Connection(socket, options, Buffer.alloc(0));
  connection.open({ onFrame: () => {}, onEnd: () => {}, onClose: () => {} });
  return { simulation, pipe, connection };
}

function controlFrame(kind: number): Buffer {
  const bytes = Buffer.alloc(headerBytes);
  writeHeader(bytes, 0, 0, kind);
  return bytes;
}

test('a large frame is written to the socket in chunks of 64 KiB', async () => {
  const { simulation, pipe, connection } = open();
  connection.send(Buffer.alloc(140_000));
  await simulation.advance(1);
  expect(pipe.pieces.map(({ length }) => length)).toEqual([headerBytes, 65_536, 65_536, 8_928]);
});

test('a frame with space reserved for its header is written without a copy', async () => {
  const { simulation, pipe, connection } = open();
  const withHeaderSpace = (length: number): Buffer => Buffer.alloc(headerBytes + length, 1);
  const [small, head, tail, large] = [
    withHeaderSpace(50),
    withHeaderSpace(100),
    Buffer.alloc(66_440, 2),
    withHeaderSpace(65_537),
  ];
  connection.send(new FrameWithHeader(small, undefined));
  await simulation.advance(1);
  connection.send(new FrameWithHeader(head, tail));
  connection.send(new FrameWithHeader(large, undefined));
  connection.send(new FrameWithHeader(withHeaderSpace(50), Buffer.alloc(60)));
  connection.send(Buffer.alloc(10));
  pipe.drain();
  await simulation.advance(1);
  expect(pipe.pieces[0]).toBe(small);
  expect(pipe.pieces[1]).toBe(head);
  expect(pipe.pieces.map(({ length }) => length)).toEqual([
    ...[headerBytes + 50],
    ...[headerBytes + 100, 65_536, 904],
    ...[65_536, headerBytes + 1],
    headerBytes + 110 + headerBytes + 10,
  ]);
  expect(pipe.pieces.map((piece) => piece[headerBytes])).toEqual([1, 1, 2, 2, 1, 1, 1]);
});

test('a socket under backpressure buffers only one batch of frames, and the remaining queued frames can be taken back intact', async () => {
  const { simulation, pipe, connection } = open();
  for (let number = 0; number < 8; number += 1) connection.send(Buffer.alloc(200_000, number));
  await simulation.advance(1);
  expect(pipe.bytes).toBeLessThan(400_000);
  pipe.drain();
  await simulation.advance(1);
  expect(pipe.bytes).toBeLessThan(800_000);
  connection.destroy();
  const begun = Math.ceil(pipe.bytes / 200_005);
  expect(
    connection.takeUnsent().map((frame) => [nextChunk(frame, headerBytes, 1)[0], frame.byteLength]),
  ).toEqual([0, 1, 2, 3, 4, 5, 6, 7].slice(begun).map((number) => [number, 200_000]));
});

test("a burst of pings gets one pong, and pongs don't accumulate while the peer is not reading", async () => {
  const { simulation, pipe } = open();
  for (let times = 0; times < 1_000; times += 1) pipe.push(controlFrame(frameKind.ping));
  await simulation.advance(1);
  expect(Buffer.concat(pipe.pieces)).toEqual(controlFrame(frameKind.pong));
  for (let times = 0; times < 200; times += 1) {
    pipe.push(controlFrame(frameKind.ping));
    await simulation.advance(1);
  }
  expect(pipe.bytes + pipe.writableLength).toBeLessThan(200);
});

test('frames queued for a blocked socket do not retain their source buffers', async () => {
  const { simulation, connection } = open();
  const viewOf = (fill: number): Buffer => Buffer.alloc(65_536, fill).subarray(0, 10);
  connection.send(Buffer.alloc(mebibyte));
  connection.send(viewOf(1));
  await simulation.advance(1);
  connection.send(new FrameWithHeader(viewOf(2), viewOf(3)));
  const pieces = connection
    .takeUnsent()
    .flatMap((frame) => (frame instanceof FrameWithHeader ? [frame.bytes, frame.tail] : [frame]));
  expect(pieces.map((piece) => piece?.at(-1))).toEqual([1, 2, 3]);
  expect([...new Set(pieces.map((piece) => piece?.buffer))].map((buffer) => buffer?.byteLength)).toEqual([
    16_384,
  ]);
});
