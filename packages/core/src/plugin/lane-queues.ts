// The send queues of a link: one FIFO queue of frames for each lane (priority class), each bounded in bytes.
// An empty queue always accepts one frame, even if it exceeds the queue's limit. Otherwise a frame larger
// than the limit could never be sent.

import type { Lane } from './lane.ts';

/**
 * The lanes, from highest to lowest priority.
 * @experimental
 */
export const lanes: readonly Lane[] = ['control', 'user', 'bulk'];

/**
 * The approximate memory overhead of one queued frame, in bytes. It counts towards the queue's limit, so that
 * a queue of empty frames is bounded too.
 */
const frameOverheadBytes = 64;

interface LaneQueue {
  frames: Uint8Array[];
  bytes: number;
}

/**
 * A transport's queues for one peer. Each frame counts as its size plus 64 bytes.
 * @experimental
 */
export class LaneQueues {
  readonly #maxBytes: number;
  readonly #queues: Readonly<Record<Lane, LaneQueue>> = {
    control: { frames: [], bytes: 0 },
    user: { frames: [], bytes: 0 },
    bulk: { frames: [], bytes: 0 },
  };

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return lanes.every((lane) => this.#queues[lane].frames.length === 0);
  }

  /** Queues a frame. Returns false if the lane is full. */
  push(frame: Uint8Array, lane: Lane): boolean {
    const queue = this.#queues[lane];
    const bytes = frameOverheadBytes + frame.byteLength;
    if (queue.frames.length > 0 && queue.bytes + bytes > this.#maxBytes) return false;
    queue.frames.push(frame);
    queue.bytes += bytes;
    return true;
  }

  /**
   * Removes and returns the lane's oldest frames, up to about `bytesMax` in total. Returns at least one frame
   * unless the lane is empty.
   */
  take(lane: Lane, bytesMax: number = Number.POSITIVE_INFINITY): readonly Uint8Array[] {
    const queue = this.#queues[lane];
    let [count, bytes] = [0, 0];
    while (count < queue.frames.length && bytes < bytesMax) {
      bytes += frameOverheadBytes + (queue.frames[count]?.byteLength ?? 0);
      count += 1;
    }
    queue.bytes -= bytes;
    return queue.frames.splice(0, count);
  }

  /**
   * Moves all frames from `other` to these queues. The limit is not checked, because `other` has already
   * enforced it.
   */
  moveFramesFrom(other: LaneQueues): void {
    for (const lane of lanes) {
      const queue = this.#queues[lane];
      queue.bytes += other.#queues[lane].bytes;
      for (const frame of other.take(lane)) queue.frames.push(frame);
    }
  }

  clear(): void {
    for (const lane of lanes) this.take(lane);
  }
}
