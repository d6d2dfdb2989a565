// Runs the due lists of cleanup requests that this node's scan has found in one store. See `item-cleanup.ts`. Many
// ranges are cleared at once, so that the store can share commits between them as it does between saves.

import type { Logger, Runtime } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { type ItemRange, pause } from '@actor/core/plugin';
import type { QueueStore } from '../persistence/store-adapter.ts';
import type { WorkGate } from '../work-gate.ts';
import { rangeOfCleanup } from './item-cleanup.ts';

export interface CleanupRunnerOptions {
  readonly store: QueueStore;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly gate: Pick<WorkGate, 'isOpen'>;
}

/** A later scan finds the lists that exceed this number. */
const dueListsMax = 100_000;
const requestPage = { limit: 500, maxBytes: 1_000_000 };
/** The number of ranges that are cleared at once. A store must handle as many concurrent loads. */
const rangesPerRoundMax = 100;
const itemsPerRoundMax = 10_000;
const itemsPerClearMax = 1_000;
/** The pause after a round that has left items, which gives the store time for other work. */
const roundPauseMs = 20;

export class CleanupRunner {
  readonly #options: CleanupRunnerOptions;
  /**
   * The due lists, each with the sequence number of its last finished request. A read from the start would pass all
   * finished requests again while a database retains their rows for a snapshot.
   */
  readonly #cursorsByList = new Map<string, number | undefined>();
  #isRunning = false;

  constructor(options: CleanupRunnerOptions) {
    this.#options = options;
  }

  /** Schedules a list, unless it is scheduled already. */
  add(list: string): void {
    const cursors = this.#cursorsByList;
    if (!cursors.has(list) && cursors.size < dueListsMax) cursors.set(list, undefined);
    if (!this.#isRunning) void this.#run();
  }

  /** Runs one page of each list in turn, so that a busy list can't starve the others. */
  async #run(): Promise<void> {
    const { logger, signal, gate } = this.#options;
    this.#isRunning = true;
    // A map's iterator also visits the entries that are added during the loop.
    for (const [list, after] of this.#cursorsByList) {
      this.#cursorsByList.delete(list);
      if (!gate.isOpen || signal.aborted) continue;
      try {
        const cursor = await this.#runPage(list, after);
        if (cursor !== undefined) this.#cursorsByList.set(list, cursor);
      } catch (error) {
        logger.debug({ err: error }, 'failed to remove the items of a deleted entity');
      }
    }
    this.#isRunning = false;
  }

  /** Resolves with the cursor of the next page. After a short page, further requests collect until the next scan. */
  async #runPage(list: string, after: number | undefined): Promise<number | undefined> {
    const { queue } = this.#options.store;
    const requests = await queue.read(list, { ...requestPage, after });
    if (requests.length === 0) return undefined;
    await this.#clearAll(requests.map(rangeOfCleanup));
    await queue.update(
      list,
      requests.map(({ sequence, id }) => ({ kind: 'delete', sequence, id })),
    );
    return requests[requestPage.limit - 1]?.sequence;
  }

  async #clearAll(pending: ItemRange[]): Promise<void> {
    const { store, runtime, signal } = this.#options;
    while (pending.length > 0) {
      await yieldIfDue(runtime);
      const ranges = pending.splice(0, rangesPerRoundMax);
      const limit = Math.min(itemsPerClearMax, Math.floor(itemsPerRoundMax / ranges.length));
      const clears = ranges.map((range) => store.items.clear(range, limit));
      // All calls must end before a failure lets the next page start.
      await Promise.allSettled(clears);
      const isEmpty = await Promise.all(clears);
      pending.push(...ranges.filter((_, at) => isEmpty[at] !== true));
      if (isEmpty.includes(false)) await pause(runtime, roundPauseMs, signal);
      signal.throwIfAborted();
    }
  }
}
