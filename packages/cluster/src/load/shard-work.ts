// What the entities of one shard have done at this node since the last measurement. Messages are counted. Turns are timed: each one where they
// take long, and few where reading the clock would cost as much as the turn.

import type { WorkMeter } from '@actor/core/plugin';

/** The clock is read about once in so much work, which costs less than a hundredth of it. */
const timedEveryMs = 0.1;
/** Turns from one that is timed to the next, on average. */
const strideMax = 256;
/** How much one turn counts for the mean. */
const meanShare = 1 / 32;
/** What a message may cost outside of its turn: reading it, finding its entity, writing the answer. */
const besideMs = 0.1;
/** What a handler may compute after its first `await`. */
const afterWaitMs = 20;

export interface WorkDone {
  readonly kind: string;
  readonly shard: number;
  readonly messages: number;
  /** In the turns of its entities. */
  readonly timedMs: number;
  /** The most that they are believed to have cost outside of their turns. */
  readonly untimedMaxMs: number;
}

export interface ShardWorkOptions {
  readonly kind: string;
  readonly shard: number;
  readonly busyMs: () => number;
  /** Called with the first message after each `take`. */
  readonly woke: (work: ShardWork) => void;
}

export class ShardWork implements WorkMeter {
  readonly #options: ShardWorkOptions;
  #messages = 0;
  #waits = 0;
  /** Turns until the next one that is timed, which stands for `stride` turns. */
  #left = 1;
  #stride = 1;
  /** Steps by the golden ratio, so that the strides keep in step with no pattern of messages. */
  #phase = 0;
  #startMs = 0;
  #meanMs = timedEveryMs;
  #timedMs = 0;
  /** The messages that `timedMs` stands for. */
  #timedMessages = 0;

  constructor(options: ShardWorkOptions) {
    this.#options = options;
  }

  begin(): void {
    this.#left -= 1;
    if (this.#left <= 0) this.#startMs = this.#options.busyMs();
  }

  end(messages: number, goesOn: boolean): void {
    if (this.#left <= 0) this.#timed(messages);
    if (messages === 0) return;
    if (this.#messages === 0) this.#options.woke(this);
    this.#messages += messages;
    if (goesOn) this.#waits += 1;
  }

  /** What was done since the last call. */
  take(): WorkDone {
    const { kind, shard } = this.#options;
    const messages = this.#messages;
    const timedMs = this.#timedMessages === 0 ? 0 : (this.#timedMs * messages) / this.#timedMessages;
    const untimedMaxMs = messages * besideMs + this.#waits * afterWaitMs;
    this.#messages = this.#waits = this.#timedMs = this.#timedMessages = 0;
    this.#left = this.#stride = 1;
    return { kind, shard, messages, timedMs, untimedMaxMs };
  }

  #timed(messages: number): void {
    const tookMs = this.#options.busyMs() - this.#startMs;
    this.#timedMs += tookMs * this.#stride;
    this.#timedMessages += messages * this.#stride;
    this.#meanMs += (tookMs - this.#meanMs) * meanShare;
    this.#phase = (this.#phase + 0.618_034) % 1;
    const mean = Math.max(1, Math.min(strideMax, timedEveryMs / this.#meanMs));
    this.#left = this.#stride = 1 + Math.floor(this.#phase * (2 * mean - 1));
  }
}
