// The frames that wait on one lane, in order and bounded in bytes. An empty queue takes one frame of any legal size, so
// that a bound below the largest frame delays big frames instead of refusing them for ever.

import { ByteArena } from '@actor/core/plugin';
import { type Frame, ownedFrame } from './frame.ts';

/** What a frame in a queue costs beside its bytes, about. Without it a queue of empty frames would have no bound. */
export const overheadBytes = 160;

export class LaneQueue {
  /** What waits already stays when it is lowered. */
  maxBytes: number;
  #frames: Frame[] = [];
  #head = 0;
  #bytes = 0;
  /** How many of the newest frames have arrived since the last `own`. */
  #borrowed = 0;
  #arena: ByteArena | undefined;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return this.#head === this.#frames.length;
  }

  /** Overhead included. */
  get bytes(): number {
    return this.#bytes;
  }

  push(frame: Frame): boolean {
    if (!this.isEmpty && this.#bytes + overheadBytes + frame.byteLength > this.maxBytes) return false;
    this.append(frame);
    return true;
  }

  /** Without a look at the bound: for frames that were taken in before, elsewhere. */
  append(frame: Frame): void {
    this.#frames.push(frame);
    this.#borrowed += 1;
    this.#bytes += overheadBytes + frame.byteLength;
  }

  /** Call this when the frames have to wait: a small frame may be a view of a large buffer, which the bound does not count. */
  own(): void {
    const frames = this.#frames;
    for (let at = Math.max(this.#head, frames.length - this.#borrowed); at < frames.length; at += 1)
      frames[at] = ownedFrame(frames[at] as Frame, (this.#arena ??= new ByteArena()));
    this.#borrowed = 0;
  }

  /** Takes back frames that are older than all that wait, as many as the bound allows. */
  restore(frames: readonly Frame[]): void {
    const younger = this.drain();
    for (const frame of frames) if (!this.push(frame)) break;
    for (const frame of younger) this.append(frame);
    this.own();
  }

  /** The oldest frame, which stays. */
  peek(): Frame | undefined {
    return this.#frames[this.#head];
  }

  shift(): Frame | undefined {
    const frame = this.#frames[this.#head];
    if (frame === undefined) return undefined;
    this.#bytes -= overheadBytes + frame.byteLength;
    this.#head += 1;
    if (this.#head === this.#frames.length) {
      this.#clear();
    } else if (this.#head >= 1024 && this.#head * 2 >= this.#frames.length) {
      // Shifting an array by one is linear in its length, so the consumed front is cut off in larger pieces.
      this.#frames = this.#frames.slice(this.#head);
      this.#head = 0;
    }
    return frame;
  }

  /** All frames, which leave the queue. */
  drain(): Frame[] {
    const frames = this.#frames.slice(this.#head);
    this.#clear();
    return frames;
  }

  #clear(): void {
    this.#frames = [];
    this.#head = this.#bytes = this.#borrowed = 0;
    this.#arena = undefined;
  }
}
