// The reads of the stores whose tables are in their own process, in memory or on disk.

import type { StateItems } from '../state-items.ts';
import type { StateQueue } from '../state-queue.ts';
import { catalogReads, type StateCatalog } from './state-catalog.ts';

/** The methods of a store, but with results instead of promises. */
type Synchronous<T> = {
  readonly [K in keyof T]: T[K] extends (...args: infer A) => Promise<infer R> ? (...args: A) => R : never;
};

/** Reads the index, the queue and the items of a store synchronously. @experimental */
export interface TableReader {
  readonly catalog: Pick<StateCatalog, 'answer'>;
  readonly queue: Synchronous<Omit<StateQueue, 'update'>>;
  readonly items: Synchronous<Omit<StateItems, 'clear'>>;
}

/** The read-only methods of a store's `index`, `queue` and `items`. @experimental */
export interface StoreReads {
  readonly index: ReturnType<typeof catalogReads>;
  readonly queue: Omit<StateQueue, 'update'>;
  readonly items: Omit<StateItems, 'clear'>;
}

/**
 * Builds the read-only methods of a store or of a snapshot.
 * @param open - returns the tables, and throws if they can't be read any more
 * @experimental
 */
export const tableReads = (open: () => TableReader): StoreReads => ({
  index: catalogReads(async (question) => open().catalog.answer(question)),
  queue: {
    read: async (receiver, options) => open().queue.read(receiver, options),
    heads: async (after, limit, options) => open().queue.heads(after, limit, options),
    count: async (receiver) => open().queue.count(receiver),
  },
  items: {
    get: async (names) => open().items.get(names),
    range: async (range, options) => open().items.range(range, options),
  },
});

/**
 * Takes one page of messages or items. The page ends before the entry whose size would take it over `maxBytes`, but
 * always has the first entry.
 * @experimental
 */
export function takePage<E>(
  entries: Iterable<E>,
  { limit, maxBytes = Infinity }: { readonly limit: number; readonly maxBytes?: number | undefined },
  sizeOf?: (entry: E) => number,
): { readonly page: readonly E[]; readonly hasMore: boolean } {
  const page: E[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (page.length >= limit) return { page, hasMore: true };
    bytes += sizeOf?.(entry) ?? 0;
    if (page.length > 0 && bytes > maxBytes) return { page, hasMore: true };
    page.push(entry);
  }
  return { page, hasMore: false };
}
