// The state of an address that is being dialed: the failed attempts, the retry timer and the frames queued
// until a link is up.

import type { NodeAddress, Timer } from '@actor/core';
import { LaneQueues } from '@actor/core/plugin';

export class Route {
  readonly to: NodeAddress;
  readonly queues: LaneQueues;
  /** The number of consecutive failed dials. */
  failures = 0;
  isEnded = false;
  retryTimer: Timer | undefined;

  constructor(to: NodeAddress, queueMaxBytes: number) {
    this.to = to;
    this.queues = new LaneQueues(queueMaxBytes);
  }

  /** Stops dialing and drops the queued frames. The result of a dial in progress is ignored. */
  end(): void {
    this.isEnded = true;
    this.retryTimer?.cancel();
    this.queues.clear();
  }
}
