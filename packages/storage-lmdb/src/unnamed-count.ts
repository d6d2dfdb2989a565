// Counts the entities whose key is unknown ("unnamed" entities) in a file that began in format 1.
// That format stores only a hash of each key, so queries can't find an entity until it is loaded again.
//
// An exact count needs a scan of all entities. Between scans, the count is estimated by subtracting the keys
// that have become known since the last scan. The estimate may be too low but never too high, so only a scan
// can confirm that no such entity is left.

import type { Runtime } from '@actor/core';
import type { StateRecords } from './state-records.ts';

export interface UnknownKeyCounterOptions {
  /**
   * Returns the state records.
   * @throws once the store has stopped.
   */
  readonly records: () => Pick<StateRecords, 'countEntitiesWithUnknownKey'>;
  /** Whether an earlier scan found that the keys of all entities are known. */
  readonly isAllNamed: boolean;
  /** Stores a marker in the file which says that the keys of all entities are known. */
  readonly markAllNamed: () => Promise<void>;
  readonly runtime: Pick<Runtime, 'macrotask'>;
}

export const statesPerEventLoopTurn = 500;

export class UnknownKeyCounter {
  readonly #options: UnknownKeyCounterOptions;
  #areAllKeysKnown: boolean;
  /**
   * The number of committed changes that made an entity's key known. Two concurrent changes to the same
   * entity may both be counted.
   */
  #learnedKeyCount = 0;
  /**
   * The starting value for estimating how many entities still have an unknown key. The estimate is this value
   * minus `#learnedKeyCount`. Each scan sets it to the number of unknown keys that it found, plus the
   * `#learnedKeyCount` at the start of the scan.
   */
  #unknownKeyCountBaseline = 0;
  #scanPromise: Promise<number> | undefined;

  constructor(options: UnknownKeyCounterOptions) {
    this.#options = options;
    this.#areAllKeysKnown = options.isAllNamed;
  }

  /**
   * Returns whether the key of the entity with this hash is still unknown. If so, the caller must call
   * `recordLearnedKey` after it commits a change to that entity.
   */
  isKeyUnknown(records: StateRecords, digest: Buffer): boolean {
    return !this.#areAllKeysKnown && records.hasOnlyKeyHash(digest);
  }

  recordLearnedKey(): void {
    this.#learnedKeyCount += 1;
  }

  async estimate(): Promise<number> {
    if (this.#unknownKeyCountBaseline > this.#learnedKeyCount)
      return this.#unknownKeyCountBaseline - this.#learnedKeyCount;
    this.#scanPromise ??= this.#scan().finally(() => (this.#scanPromise = undefined));
    return this.#scanPromise;
  }

  async #scan(): Promise<number> {
    if (this.#areAllKeysKnown) return 0;
    const { records, markAllNamed, runtime } = this.#options;
    const namedBefore = this.#learnedKeyCount;
    let { count, next } = records().countEntitiesWithUnknownKey(statesPerEventLoopTurn);
    while (next !== undefined) {
      await new Promise<void>((resolve) => runtime.macrotask(resolve));
      const page = records().countEntitiesWithUnknownKey(statesPerEventLoopTurn, next);
      [count, next] = [count + page.count, page.next];
    }
    this.#unknownKeyCountBaseline = count + namedBefore;
    if (count > 0) return count;
    this.#areAllKeysKnown = true;
    // Ignore a failure to store the marker, for example on a full disk. Its only purpose is to avoid another
    // scan after a restart.
    await markAllNamed().catch(() => {});
    return 0;
  }
}
