// Lets so many through at a time, at one node. The others wait: those with a higher priority first, else in their order.

/** A place in the gate, or in the queue before it. */
export interface Pass {
  /** Undefined when it got through at once. It also resolves when the pass leaves before its turn. */
  readonly entered: Promise<void> | undefined;
  /** May be called again. */
  leave(): void;
}

export class Gate {
  readonly max: number;
  /** By priority, what lets each in. No set is empty. */
  readonly #queues = new Map<number, Set<() => void>>();
  #inside = 0;
  #waiting = 0;
  #admitted = 0;

  constructor(max: number) {
    this.max = max;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** How many more get through at once. It is negative while some wait. */
  get free(): number {
    return this.max - this.#inside - this.#waiting;
  }

  /** How many have got through so far. */
  get admitted(): number {
    return this.#admitted;
  }

  enter(priority = 0): Pass {
    let isInside = this.#inside < this.max;
    let go = (): void => {};
    const entered = isInside ? undefined : new Promise<void>((resolve) => (go = resolve));
    const admit = (): void => {
      isInside = true;
      this.#inside += 1;
      this.#admitted += 1;
      go();
    };
    if (isInside) admit();
    else {
      this.#queues.set(priority, (this.#queues.get(priority) ?? new Set()).add(admit));
      this.#waiting += 1;
    }
    const leave = (): void => {
      if (isInside) {
        isInside = false;
        this.#inside -= 1;
        this.#next();
      } else this.#remove(priority, admit);
      go();
    };
    return { entered, leave };
  }

  #next(): void {
    if (this.#waiting === 0) return;
    const priority = Math.max(...this.#queues.keys());
    const [admit] = this.#queues.get(priority) ?? [];
    if (admit === undefined) return;
    this.#remove(priority, admit);
    admit();
  }

  #remove(priority: number, admit: () => void): void {
    const queue = this.#queues.get(priority);
    if (queue?.delete(admit) !== true) return;
    this.#waiting -= 1;
    if (queue.size === 0) this.#queues.delete(priority);
  }
}
