// Runs the due lists of cleanup requests that this node's scan has found in one store. See `item-cleanup.ts`. Many
// ranges are cleared at once, so that the store can share commits between them as it does between saves.

import type { Logger, Runtime } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { pause, type QueuedMessage } from '@actor/core/plugin';
import type { QueueStore } from '../persistence/store-adapter.ts';
import type { WorkGate } from '../../primitives/work-gate.ts';
import { runCleanup } from './item-cleanup.ts';

export interface CleanupRunnerOptions {
  readonly store: QueueStore;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly gate: Pick<WorkGate, 'isOpen'>;
}

/** The limit of scheduled lists. Any further list is left for a later scan. */
const dueListsMax = 100_000;
const requestPage = { limit: 500, maxBytes: 1_000_000 };
/** The number of ranges that are cleared at once. A store must handle as many concurrent loads. */
const rangesPerRoundMax = 100;
const itemsPerRoundMax = 10_000;
const itemsPerClearMax = 1_000;
/** The pause after a round that has left items, which gives the store time for other work. */
const roundPauseMs = 20;
/** The rounds after which the other lists get their turn. A window of replies can have millions of items. */
const roundsPerTurnMax = 50;

export class CleanupRunner {
  readonly #options: CleanupRunnerOptions;
  /**
   * The due lists, each with the sequence number after which the next read starts. A read from the start would scan the
   * deleted requests again, for as long as a database retains their rows for a snapshot.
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

  /** Runs one page of requests. Resolves with the next cursor, or with undefined to leave the list for the next scan. */
  async #runPage(list: string, after: number | undefined): Promise<number | undefined> {
    const { queue } = this.#options.store;
    const requests = await queue.read(list, { ...requestPage, after });
    const pending = [...requests];
    const finished = await this.#clearAll(pending);
    if (pending.length > 0) this.#cursorsByList.set(list, after);
    if (finished.size === 0) return undefined;
    // Delete in list order. Two nodes may run the list during a handoff, and must lock its rows in the same order.
    await queue.update(
      list,
      requests
        .filter((request) => finished.has(request))
        .map(({ sequence, id }) => ({ kind: 'delete', sequence, id })),
    );
    return pending.length > 0 ? undefined : requests[requestPage.limit - 1]?.sequence;
  }

  /** Resolves with the requests that are finished, and leaves those that need another turn in `pending`. One that fails waits for a later scan. */
  async #clearAll(pending: QueuedMessage[]): Promise<ReadonlySet<QueuedMessage>> {
    const { store, runtime, logger, signal } = this.#options;
    const finished = new Set<QueuedMessage>();
    for (let rounds = 0; pending.length > 0 && rounds < roundsPerTurnMax; rounds += 1) {
      await yieldIfDue(runtime);
      const round = pending.splice(0, rangesPerRoundMax);
      const limit = Math.min(itemsPerClearMax, Math.floor(itemsPerRoundMax / round.length));
      const waitingCount = pending.length;
      const results = await Promise.allSettled(
        round.map(async (request) => {
          if (await runCleanup(request, store.items, limit)) finished.add(request);
          else pending.push(request);
        }),
      );
      const failure = results.find((result) => result.status === 'rejected');
      if (failure !== undefined)
        logger.debug({ err: failure.reason as unknown }, 'failed to remove a range of items');
      if (pending.length > waitingCount) await pause(runtime, roundPauseMs, signal);
      signal.throwIfAborted();
    }
    return finished;
  }
}
