// Measures how much processing time the entities of one shard use. A turn is one uninterrupted run of an
// entity's mailbox. Every message is counted, but only a sample of the turns is timed: long turns always, and
// short turns rarely, because reading the clock would cost as much as a short turn.

import type { WorkMeter } from '@actor/core/internal';

/**
 * The amount of processing time after which the meter aims to time another turn (one uninterrupted run of a
 * mailbox). This interval keeps the overhead of reading the clock below 1 %.
 */
const samplingIntervalMs = 0.1;
/**
 * The lowest sampling rate. However short the turns (uninterrupted runs of a mailbox) are, about one in this
 * many is timed.
 */
const samplingStrideMax = 256;
/** The weight of one timed turn in the moving average of turn durations. */
const smoothingFactor = 1 / 32;
/**
 * An estimated upper bound for the time that a message costs outside its handler: decoding it, finding its
 * entity and encoding the reply.
 */
const messageOverheadMs = 0.1;
/** The estimated maximum CPU time that a handler uses after its first `await`. */
const workAfterAwaitMaxMs = 20;

export interface WorkDone {
  readonly type: string;
  readonly shard: number;
  readonly messages: number;
  /**
   * The time that the shard's entities spent processing their mailboxes, extrapolated from the sampled
   * mailbox turns.
   */
  readonly timedMs: number;
  /**
   * An estimated upper bound for the time that can't be measured directly: decoding, routing, and handler
   * code that runs after an `await`.
   */
  readonly untimedMaxMs: number;
}

export interface ShardWorkMeterOptions {
  readonly type: string;
  readonly shard: number;
  readonly busyMs: () => number;
  /** Called when the shard handles its first message after a `takeWorkDone()`. */
  readonly onFirstMessage: (work: ShardWorkMeter) => void;
}

export class ShardWorkMeter implements WorkMeter {
  readonly #options: ShardWorkMeterOptions;
  #messageCount = 0;
  #asyncTurnCount = 0;
  /**
   * The number of turns (uninterrupted runs of a mailbox) until the next one is timed. The measured duration
   * is then multiplied by `#samplingStride`, to account for the turns that were not timed.
   */
  #turnsUntilNextSample = 1;
  #samplingStride = 1;
  /**
   * A value from 0 to 1 that varies the sampling interval. It advances by the golden ratio, so that sampling
   * doesn't synchronize with a repeating pattern in the messages.
   */
  #samplingPhase = 0;
  #turnStartMs = 0;
  #meanTurnMs = samplingIntervalMs;
  #sampledWorkMs = 0;
  /** The estimated number of messages that were handled in `#sampledWorkMs`. */
  #sampledMessageCount = 0;

  constructor(options: ShardWorkMeterOptions) {
    this.#options = options;
  }

  begin(): void {
    this.#turnsUntilNextSample -= 1;
    if (this.#turnsUntilNextSample <= 0) this.#turnStartMs = this.#options.busyMs();
  }

  end(messages: number, isAsync: boolean): void {
    if (this.#turnsUntilNextSample <= 0) this.#recordTiming(messages);
    if (messages === 0) return;
    if (this.#messageCount === 0) this.#options.onFirstMessage(this);
    this.#messageCount += messages;
    if (isAsync) this.#asyncTurnCount += 1;
  }

  /** Returns the work done since the last call, and resets the counters. */
  takeWorkDone(): WorkDone {
    const { type, shard } = this.#options;
    const messages = this.#messageCount;
    const timedMs =
      this.#sampledMessageCount === 0 ? 0 : (this.#sampledWorkMs * messages) / this.#sampledMessageCount;
    const untimedMaxMs = messages * messageOverheadMs + this.#asyncTurnCount * workAfterAwaitMaxMs;
    this.#messageCount = this.#asyncTurnCount = this.#sampledWorkMs = this.#sampledMessageCount = 0;
    this.#turnsUntilNextSample = this.#samplingStride = 1;
    return { type, shard, messages, timedMs, untimedMaxMs };
  }

  #recordTiming(messages: number): void {
    const elapsedMs = this.#options.busyMs() - this.#turnStartMs;
    this.#sampledWorkMs += elapsedMs * this.#samplingStride;
    this.#sampledMessageCount += messages * this.#samplingStride;
    this.#meanTurnMs += (elapsedMs - this.#meanTurnMs) * smoothingFactor;
    this.#samplingPhase = (this.#samplingPhase + 0.618_034) % 1;
    const mean = Math.max(1, Math.min(samplingStrideMax, samplingIntervalMs / this.#meanTurnMs));
    this.#turnsUntilNextSample = this.#samplingStride = 1 + Math.floor(this.#samplingPhase * (2 * mean - 1));
  }
}
