// Delays new asks while the node's queue is full, but no timeout has yet allowed the node to reject them. A store call
// can't be cancelled, so the store would otherwise work long after the callers have given up, whereas a held ask costs
// nothing when it times out. Asks are released in order of arrival, and no later message to their entity overtakes
// them.

import type { Runtime } from '@actor/core';
import type { Envelope } from '@actor/core/internal';

export interface HeldAsk {
  readonly entityId: string;
  readonly envelope: Envelope;
  readonly arrivalMs: number;
  readonly timeoutMs: number;
}

interface HeldAsksOptions {
  readonly runtime: Runtime;
  /** Returns true if the ask must stay held. It is polled for the oldest ask. */
  readonly mustWait: (ask: HeldAsk) => boolean;
  readonly resend: (id: string, envelope: Envelope) => void;
}

const pollIntervalMs = 5;
/** The limit of held asks. Beyond it, the oldest ask is released to its entity, whose own limits then apply. */
const heldMax = 100_000;

export class HeldAsks {
  readonly #options: HeldAsksOptions;
  readonly #asks = new Set<HeldAsk>();
  readonly #asksByEntity = new Map<string, Set<HeldAsk>>();
  #isPollScheduled = false;
  #leaving: HeldAsk | undefined;

  constructor(options: HeldAsksOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#asks.size === 0;
  }

  hasAnyOf(entityId: string): boolean {
    return this.#asksByEntity.has(entityId);
  }

  add(ask: HeldAsk): void {
    this.#asks.add(ask);
    this.#asksByEntity.set(ask.entityId, (this.#asksByEntity.get(ask.entityId) ?? new Set()).add(ask));
    this.#schedulePoll();
  }

  /** Returns the ask if it is being released at this moment, so that it isn't held a second time. */
  findLeaving({ reply }: Envelope): HeldAsk | undefined {
    return this.#leaving?.envelope.reply === reply ? this.#leaving : undefined;
  }

  releaseAllOf(entityId: string): void {
    for (const ask of this.#asksByEntity.get(entityId) ?? []) this.#release(ask);
  }

  #schedulePoll(): void {
    if (this.#isPollScheduled) return;
    this.#isPollScheduled = true;
    this.#options.runtime.after(pollIntervalMs, () => {
      this.#isPollScheduled = false;
      for (const ask of this.#asks) {
        if (this.#options.mustWait(ask) && this.#asks.size <= heldMax) return this.#schedulePoll();
        this.#release(ask);
      }
    });
  }

  #release(ask: HeldAsk): void {
    const ofEntity = this.#asksByEntity.get(ask.entityId);
    this.#asks.delete(ask);
    ofEntity?.delete(ask);
    if (ofEntity?.size === 0) this.#asksByEntity.delete(ask.entityId);
    this.#leaving = ask;
    try {
      this.#options.resend(ask.entityId, ask.envelope);
    } finally {
      this.#leaving = undefined;
    }
  }
}
