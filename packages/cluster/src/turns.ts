// A bound for how much is done at once. What comes beyond it waits for its turn, in the order in which it came.

import { storageFull } from '@actor/core/plugin';

export interface TurnsOptions {
  readonly atOnceMax: number;
  readonly waitingMax: number;
}

export class Turns {
  readonly #options: TurnsOptions;
  #waiting: (() => void)[] = [];
  /** Those before it have had their turn. */
  #next = 0;
  readonly #done = (): void => this.#passOn();
  #underWay = 0;

  constructor(options: TurnsOptions) {
    this.#options = options;
  }

  /** The number of callers that wait for their turn. */
  get waiting(): number {
    return this.#waiting.length - this.#next;
  }

  /**
   * Resolves when it is the caller's turn, with what ends it.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL when too many wait.
   */
  async take(): Promise<() => void> {
    const { atOnceMax, waitingMax } = this.#options;
    if (this.#underWay < atOnceMax) this.#underWay += 1;
    else {
      if (this.waiting >= waitingMax) throw storageFull(`${waitingMax} calls wait for it already`);
      // Whoever is done passes his turn on.
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    return this.#done;
  }

  #passOn(): void {
    const next = this.#waiting[this.#next];
    if (next === undefined) {
      this.#underWay -= 1;
      return;
    }
    this.#next += 1;
    // By halves, so that each costs the same however many wait.
    if (this.#next * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#next);
      this.#next = 0;
    }
    next();
  }
}
