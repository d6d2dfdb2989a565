// Limits the messages that wait in the router for an owner. Each entity type has a limit of its own, so that a type
// which no node hosts leaves space for the shard moves of the others.

import type { CapacityUsage } from '@actor/core';

const messagesPerTypeMax = 10_000;
/** The limit for all entity types together. It is needed because a sender can name any number of types. */
const messagesMax = 50_000;

export class BufferQuota {
  readonly #countByType = new Map<string, number>();
  #total = 0;

  /** Counts one more message, or returns false if a limit has been reached. */
  tryAcquire(type: string): boolean {
    if (this.#usedFraction(type) >= 1) return false;
    this.#add(type, 1);
    return true;
  }

  release(type: string): void {
    this.#add(type, -1);
  }

  /** Returns true if the type has reached half of a limit. */
  isCongested(type: string): boolean {
    return this.#usedFraction(type) >= 0.5;
  }

  /** Reports the limit that is closest to being reached. */
  capacity(): CapacityUsage {
    const limit = 'entities.waitingForOwner';
    const used = Math.max(0, ...this.#countByType.values());
    return used / messagesPerTypeMax >= this.#total / messagesMax
      ? { limit, used, max: messagesPerTypeMax }
      : { limit, used: this.#total, max: messagesMax };
  }

  #usedFraction(type: string): number {
    return Math.max((this.#countByType.get(type) ?? 0) / messagesPerTypeMax, this.#total / messagesMax);
  }

  #add(type: string, change: number): void {
    const count = (this.#countByType.get(type) ?? 0) + change;
    if (count === 0) this.#countByType.delete(type);
    else this.#countByType.set(type, count);
    this.#total += change;
  }
}
