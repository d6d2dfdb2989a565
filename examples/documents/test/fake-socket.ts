// A WebSocket in simulated time. The bridge uses its `ClientSocket` members, and a test the others.
import { EventEmitter } from 'node:events';
import type { Runtime } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { ClientSocket } from '../src/sockets/connection.ts';
import { decodeFrame, encodeFrame, type Frame, FrameJoiner } from '../src/sockets/pieces.ts';

export class FakeSocket extends EventEmitter implements ClientSocket {
  bufferedAmount = 0;
  /** Set it to false for a client that neither reads frames nor answers pings. */
  isReading = true;
  readonly received: Frame[] = [];
  onFrame = (frame: Frame): void => void this.received.push(frame);
  readonly runtime: Runtime;
  readonly #joiner = new FrameJoiner();
  /** What the client has sent and the node hasn't read. A number is a close code. */
  readonly #unread: (Frame | number)[] = [];
  #isPaused = false;
  #closeCode: number | undefined;

  /** @param runtime - that of the node which holds the socket */
  constructor(runtime: Runtime) {
    super();
    this.runtime = runtime;
  }

  get closeCode(): number | undefined {
    return this.#closeCode ?? ((this.runtime as SimulatedRuntime).isDead ? 1006 : undefined);
  }

  get unreadCount(): number {
    return this.#unread.length;
  }

  /** Sends frames as the client. */
  write(...frames: Frame[]): void {
    this.#unread.push(...frames);
    this.#scheduleRead();
  }

  /** Closes as the client, after the frames that it has sent. */
  leave(): void {
    this.#unread.push(1000);
    this.#scheduleRead();
  }

  send(bytes: Uint8Array, { binary, fin }: { binary: boolean; fin: boolean }): void {
    if (!this.isReading) return void (this.bufferedAmount += bytes.length);
    const frame = this.#joiner.add({ bytes, isText: !binary, isLast: fin });
    if (frame) this.onFrame(decodeFrame(frame));
  }

  ping(): void {
    if (this.isReading) this.emit('pong');
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (this.#isPaused) this.#scheduleRead();
    this.#isPaused = false;
  }

  close(code: number): void {
    if (this.#closeCode !== undefined) return;
    this.#closeCode = code;
    this.runtime.macrotask(() => this.emit('close', code));
  }

  terminate(): void {
    this.close(1006);
  }

  #scheduleRead(): void {
    if (this.closeCode !== undefined) return;
    this.runtime.macrotask(() => {
      while (!this.#isPaused && this.closeCode === undefined) {
        const next = this.#unread.shift();
        if (next === undefined) return;
        if (typeof next === 'number') return this.close(next);
        const { bytes, isText } = encodeFrame(next);
        this.emit('message', bytes, !isText);
      }
    });
  }
}
