// Counts all rejected frames, and logs only the first few, so that a peer can't flood the log.

import { type Counter, isActorError, type Logger, type Metrics } from '@actor/core';
import { aboutPeer, type PeerIdentity } from '@actor/core/plugin';

const warningsMax = 32;

export class RejectedFrames {
  readonly #logger: Logger;
  readonly #rejectedCounter: Counter;
  #warningCount = 0;

  constructor(logger: Logger, metrics: Metrics) {
    this.#logger = logger;
    this.#rejectedCounter = metrics.counter(
      'actor_remoting_frames_refused_total',
      'The number of frames that were rejected as invalid, or as being from or for another incarnation.',
    );
  }

  /**
   * Counts a frame whose sender is not a current member, or that is addressed to an earlier incarnation of
   * this node. This is normal during a join or restart, and the peer resends the frame after the handshake.
   */
  addWrongIncarnation(
    { nodeId }: PeerIdentity,
    { from, to }: { readonly from: number; readonly to: number },
  ): void {
    this.#rejectedCounter.add();
    this.#logger.debug({ peer: nodeId, from, to }, 'rejected a frame from or for another incarnation');
  }

  /**
   * Counts an invalid frame and logs the reason. Rethrows `reason` if it is any error other than
   * ACTOR_BAD_FRAME.
   */
  add(peer: PeerIdentity, reason: unknown): void {
    if (typeof reason !== 'string' && !isActorError(reason, 'ACTOR_BAD_FRAME')) throw reason;
    this.#rejectedCounter.add();
    if (this.mayWarn())
      this.#logger.warn(aboutPeer(peer), typeof reason === 'string' ? reason : reason.message);
  }

  /**
   * Counts a warning, and returns true if it may still be logged. The total is limited, because a faulty peer
   * could otherwise flood the log.
   */
  mayWarn(): boolean {
    this.#warningCount += 1;
    return this.#warningCount <= warningsMax;
  }
}
