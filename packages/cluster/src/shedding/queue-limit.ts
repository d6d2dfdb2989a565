// The length to which an overloaded node keeps a queue.

import type { QueueEstimate } from '@actor/core/internal';

export interface QueueLimit {
  /** The longest wait, as a part of the ask's timeout. */
  readonly waitFraction: number;
  /** A shorter queue always has room, so that there is work to do while the store is being read or written. */
  readonly lengthMin: number;
}

export const isFull = (queue: QueueEstimate, limit: QueueLimit, timeoutMs: number, nowMs: number): boolean =>
  queue.length >= limit.lengthMin && queue.isLongerThan(timeoutMs * limit.waitFraction, nowMs);
