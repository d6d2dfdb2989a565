// A semaphore for one node whose waiters are admitted by priority. Within a priority, the next permit goes to the holder
// that has the fewest, so that one holder's many requests don't delay the others. Equal holders take turns.

import { adjustCount } from '../limits/counts.ts';

/** A permit of the semaphore, or a position in its queue. */
export interface Permit {
  /**
   * Resolves when the permit is granted, or when it is released while still queued. Undefined if the permit
   * was granted immediately.
   */
  readonly granted: Promise<void> | undefined;
  /** Releases the permit or leaves the queue. Repeated calls have no effect. */
  release(): void;
}

interface Waiters {
  /** The callbacks that admit them, in order of arrival. */
  readonly admits: Set<() => void>;
  readonly holderMax: number;
}

export class PrioritySemaphore {
  readonly permitsMax: number;
  /** The waiters, by priority and holder. Empty entries are removed. */
  readonly #queues = new Map<number, Map<string, Waiters>>();
  readonly #heldCountByHolder = new Map<string, number>();
  #heldCount = 0;
  #waitingCount = 0;
  #admittedCount = 0;

  constructor(max: number) {
    this.permitsMax = max;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** The number of permits that are available. It is negative while callers are waiting. */
  get freePermitCount(): number {
    return this.permitsMax - this.#heldCount - this.#waitingCount;
  }

  /** The total number of permits granted so far. */
  get admittedCount(): number {
    return this.#admittedCount;
  }

  /**
   * @param holder - identifies the requests that share a turn, such as the steps of one run or of one tenant
   * @param holderMax - the maximum number of permits that the holder may have
   */
  acquire(priority = 0, holder = '', holderMax: number = Infinity): Permit {
    let isHeld = this.#heldCount < this.permitsMax && (this.#heldCountByHolder.get(holder) ?? 0) < holderMax;
    let notify = (): void => {};
    const granted = isHeld ? undefined : new Promise<void>((resolve) => (notify = resolve));
    const admit = (): void => {
      isHeld = true;
      this.#countHeld(holder, 1);
      this.#admittedCount += 1;
      notify();
    };
    if (isHeld) admit();
    else {
      const holders = this.#queues.get(priority) ?? new Map<string, Waiters>();
      const admits = (holders.get(holder)?.admits ?? new Set()).add(admit);
      this.#queues.set(priority, holders.set(holder, { admits, holderMax }));
      this.#waitingCount += 1;
    }
    const release = (): void => {
      if (isHeld) {
        isHeld = false;
        this.#countHeld(holder, -1);
        this.#admitNext();
      } else this.#removeWaiter(priority, holder, admit);
      notify();
    };
    return { granted, release };
  }

  #countHeld(holder: string, change: number): void {
    this.#heldCount += change;
    adjustCount(this.#heldCountByHolder, holder, change);
  }

  #admitNext(): void {
    if (this.#waitingCount === 0) return;
    for (const [priority, holders] of [...this.#queues].sort(([a], [b]) => (a < b ? 1 : -1))) {
      const [holder = '', waiters] = this.#findHolderWithFewest(holders) ?? [];
      const [admit] = waiters?.admits ?? [];
      if (waiters === undefined || admit === undefined) continue;
      // Move the holder behind the others.
      holders.delete(holder);
      holders.set(holder, waiters);
      this.#removeWaiter(priority, holder, admit);
      return admit();
    }
  }

  /** At most `permitsMax` holders have a permit, so the search ends early however many are waiting. */
  #findHolderWithFewest(holders: ReadonlyMap<string, Waiters>): [string, Waiters] | undefined {
    let [found, fewest]: [[string, Waiters] | undefined, number] = [undefined, Infinity];
    for (const entry of holders) {
      const count = this.#heldCountByHolder.get(entry[0]) ?? 0;
      if (count === 0) return entry;
      if (count < Math.min(fewest, entry[1].holderMax)) [found, fewest] = [entry, count];
    }
    return found;
  }

  #removeWaiter(priority: number, holder: string, admit: () => void): void {
    const holders = this.#queues.get(priority);
    const waiters = holders?.get(holder)?.admits;
    if (holders === undefined || waiters?.delete(admit) !== true) return;
    this.#waitingCount -= 1;
    if (waiters.size === 0) holders.delete(holder);
    if (holders.size === 0) this.#queues.delete(priority);
  }
}
