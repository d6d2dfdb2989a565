// One socket after the handshake, carrying the frames of one lane in both directions. Frames sent in the same
// tick share one write. The socket never buffers more than one batch; the rest stays in a bounded queue, from
// which unsent frames can be recovered.

import type { Socket } from 'node:net';
import type { Runtime } from '@actor/core';
import { type Frame, concatFrames, nextChunk } from './frame.ts';
import { FrameDecoder, frameKind, headerBytes, writeHeader } from './framing.ts';
import { LaneQueue } from './lane-queue.ts';

/** A large frame is written in chunks of this size, so that other work can run in between. */
const chunkBytes = 65_536;

export interface ConnectionOptions {
  readonly runtime: Runtime;
  readonly frameMaxBytes: number;
  readonly queueMaxBytes: number;
}

export interface ConnectionEvents {
  onFrame(bytes: Uint8Array): void;
  /** Called after the peer's last frame, when it has closed its side of the connection. */
  onEnd(): void;
  /** Called once, as the last event, with the error that closed the connection, if any. */
  onClose(error: Error | undefined): void;
}

/** The number of bytes written to the socket before backpressure is checked again. */
const writeBatchBytes = 256 * 1024;
/** Frames up to this size are copied into a batch. Larger frames are written to the socket without a copy. */
const copiedFrameMaxBytes = 4096;

export class Connection {
  /** A liveness counter, incremented whenever data arrives or the socket drains. */
  activityCount = 0;
  /** The number of frames accepted for sending. */
  sentFrameCount = 0;
  readonly #socket: Socket;
  #options: ConnectionOptions;
  readonly #queue: LaneQueue;
  readonly #decoder: FrameDecoder;
  readonly #writeCallback = (): void => this.#write();
  #events: ConnectionEvents | undefined;
  /**
   * The number of bytes of the oldest queued frame, including its header, that have been written to the
   * socket.
   */
  #oldestFrameBytesWritten = 0;
  #isWriteScheduled = false;
  #isWaitingForDrain = false;
  #isEnding = false;
  #pendingControlFrames: number[] = [];
  #error: Error | undefined;

  /**
   * Wraps a paused socket. Nothing is read until `open` is called.
   * @param rest - the bytes that were received after the hello
   */
  constructor(socket: Socket, options: ConnectionOptions, rest: Buffer) {
    this.#socket = socket;
    this.#options = options;
    this.#queue = new LaneQueue(options.queueMaxBytes);
    this.#decoder = new FrameDecoder(options.frameMaxBytes, {
      onFrame: (bytes) => this.#events?.onFrame(bytes),
      onPing: () => this.#sendControl(frameKind.pong),
    });
    if (rest.length > 0) socket.unshift(rest);
    socket.on('error', (error) => (this.#error ??= error));
    socket.on('close', () => this.#events?.onClose(this.#error));
  }

  /**
   * Applies new options. The frame size limit doesn't change, because the peer received it in the handshake.
   */
  applyOptions(options: ConnectionOptions): void {
    this.#options = options;
    this.#queue.maxBytes = options.queueMaxBytes;
  }

  /** Starts reading from the socket. */
  open(events: ConnectionEvents): void {
    this.#events = events;
    this.#socket.on('data', (chunk: Buffer) => this.#read(chunk));
    this.#socket.on('end', () => events.onEnd());
    this.#socket.on('drain', () => this.#onDrain());
    this.#socket.resume();
  }

  /** Queues the frame. Returns false if the queue is full or the connection is closing. */
  send(frame: Frame): boolean {
    if (this.#isEnding || !this.#queue.push(frame)) return false;
    this.sentFrameCount += 1;
    this.#scheduleWrite();
    return true;
  }

  /**
   * Sends the frames that were queued while dialing. The dialer's queue has already enforced the size limit.
   */
  sendAll(frames: readonly Frame[]): void {
    for (const frame of frames) this.#queue.append(frame);
    this.sentFrameCount += frames.length;
    if (frames.length > 0) this.#scheduleWrite();
  }

  /** Sends a ping. */
  ping(): void {
    this.#sendControl(frameKind.ping);
  }

  /** Flushes the queue and then closes this side. `onClose` follows when the peer has closed its side too. */
  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#scheduleWrite();
  }

  destroy(error?: Error): void {
    this.#error ??= error;
    this.#socket.destroy();
  }

  /**
   * Removes and returns the frames of which no byte has been written. Call it only after the connection has
   * closed.
   */
  takeUnsent(): readonly Frame[] {
    if (this.#oldestFrameBytesWritten > 0) this.#queue.shift();
    this.#oldestFrameBytesWritten = 0;
    return this.#queue.drain();
  }

  #read(chunk: Buffer): void {
    this.activityCount += 1;
    try {
      this.#decoder.push(chunk);
    } catch (error) {
      this.destroy(error as Error);
    }
  }

  // Schedules a ping or pong. These bypass the queue, and are written as soon as the current frame is
  // complete.
  #sendControl(kind: number): void {
    // Pongs are coalesced, so that a peer that pings without reading can't grow this list.
    if (this.#pendingControlFrames.length >= 2 || this.#pendingControlFrames.includes(kind)) return;
    this.#pendingControlFrames.push(kind);
    this.#scheduleWrite();
  }

  #scheduleWrite(): void {
    if (this.#isWaitingForDrain) this.#queue.copyBorrowedFrames();
    if (this.#isWriteScheduled || this.#isWaitingForDrain) return;
    this.#isWriteScheduled = true;
    this.#options.runtime.microtask(this.#writeCallback);
  }

  #onDrain(): void {
    this.activityCount += 1;
    this.#isWaitingForDrain = false;
    this.#write();
  }

  #write(): void {
    this.#isWriteScheduled = false;
    const socket = this.#socket;
    if (this.#isWaitingForDrain || socket.destroyed || socket.writableEnded) return;
    if (this.#fitsOneWrite()) this.#writeSmallFrames(writeBatchBytes);
    else this.#writeBatch();
    this.#isWaitingForDrain = socket.writableNeedDrain;
    if (this.#isWaitingForDrain) this.#queue.copyBorrowedFrames();
    const isEmpty = this.#queue.isEmpty && this.#pendingControlFrames.length === 0;
    if (isEmpty && this.#isEnding) socket.end();
    // The socket accepted a whole batch without backpressure, so yield to the event loop before writing more.
    else if (!isEmpty && !this.#isWaitingForDrain) this.#scheduleNextBatch();
  }

  /**
   * Returns whether all queued frames fit in one small write. This is the common case, and it skips
   * `socket.cork()`, which would double the cost of the write.
   */
  #fitsOneWrite(): boolean {
    const queue = this.#queue;
    return (
      !queue.isEmpty && queue.queuedBytes <= copiedFrameMaxBytes && this.#pendingControlFrames.length === 0
    );
  }

  #writeBatch(): void {
    this.#socket.cork();
    let budget = writeBatchBytes;
    while (budget > 0 && !(this.#queue.isEmpty && this.#pendingControlFrames.length === 0))
      budget -= this.#writeNext(budget);
    this.#socket.uncork();
  }

  #scheduleNextBatch(): void {
    this.#isWriteScheduled = true;
    this.#options.runtime.macrotask(this.#writeCallback);
  }

  /** Writes the next frames, up to about `budget` bytes, and returns the number of bytes written. */
  #writeNext(budget: number): number {
    if (this.#oldestFrameBytesWritten === 0 && this.#pendingControlFrames.length > 0)
      return this.#writeControlFrames();
    const frame = this.#queue.peek();
    if (frame === undefined) return 0;
    return frame.byteLength <= copiedFrameMaxBytes
      ? this.#writeSmallFrames(budget)
      : this.#writeLargeFrameChunk(frame);
  }

  #writeControlFrames(): number {
    const bytes = Buffer.allocUnsafe(this.#pendingControlFrames.length * headerBytes);
    for (const [index, kind] of this.#pendingControlFrames.entries())
      writeHeader(bytes, index * headerBytes, 0, kind);
    this.#pendingControlFrames = [];
    this.#socket.write(bytes);
    return bytes.length;
  }

  #writeSmallFrames(budget: number): number {
    const batch: Frame[] = [];
    let size = 0;
    for (;;) {
      const frame = this.#queue.peek();
      if (frame === undefined || frame.byteLength > copiedFrameMaxBytes || size >= budget) break;
      size += headerBytes + frame.byteLength;
      batch.push(frame);
      this.#queue.shift();
    }
    this.#socket.write(concatFrames(batch));
    return size;
  }

  #writeLargeFrameChunk(frame: Frame): number {
    const chunk = nextChunk(frame, this.#oldestFrameBytesWritten, chunkBytes);
    this.#socket.write(chunk);
    this.#oldestFrameBytesWritten += chunk.byteLength;
    if (this.#oldestFrameBytesWritten === headerBytes + frame.byteLength) {
      this.#queue.shift();
      this.#oldestFrameBytesWritten = 0;
    }
    return chunk.byteLength;
  }
}
