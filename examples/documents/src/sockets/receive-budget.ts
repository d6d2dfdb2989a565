// Bounds the memory of the frames that a node's clients have started to send, and their entities haven't handled yet.
// Pausing can't do that, because a partial frame frees nothing until the rest of it has been read.

import type { Logger } from '@actor/core';

export interface Holder {
  /** Disconnects the client, and frees its frames. */
  terminate(): void;
}

export class ReceiveBudget {
  readonly #maxBytes: number;
  readonly #logger: Logger;
  readonly #held = new Map<Holder, number>();
  #totalBytes = 0;

  constructor(maxBytes: number, logger: Logger) {
    this.#maxBytes = maxBytes;
    this.#logger = logger;
  }

  /** Records how much a holder has. If the total is then too large, it terminates the holder that has the most. */
  set(holder: Holder, bytes: number): void {
    this.#totalBytes += bytes - (this.#held.get(holder) ?? 0);
    if (bytes > 0) this.#held.set(holder, bytes);
    else this.#held.delete(holder);
    if (this.#totalBytes <= this.#maxBytes) return;
    const [largest, heldBytes] = [...this.#held].reduce((most, one) => (one[1] > most[1] ? one : most));
    this.#logger.warn(
      { heldBytes, receivedMaxBytes: this.#maxBytes },
      'disconnected the client with the most unhandled bytes, because the node exceeds receivedMaxBytes',
    );
    this.set(largest, 0);
    largest.terminate();
  }
}
