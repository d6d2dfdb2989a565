// Looks up one entity's stored replies or archived deduplication keys. These items are grouped by expiry time, and each
// group is called a window. Each window has a Bloom filter in memory, so that most new keys need no store read.
//
// The filters are trusted only after a scan has added the items of earlier activations. This activation adds each hash
// before it writes the item. If another activation writes in the meantime, the filters miss its items. That can't
// repeat an effect, because this activation's next write then fails.

import type { ItemPageOptions, StateItems } from '@actor/core/plugin';
import { ItemNames } from '../collections/item-names.ts';
import { shortenKeyHash } from '../persistence/key-hashes.ts';
import type { KeyArchivePolicy } from './key-archive-policy.ts';
import { KeyFilter } from './key-filter.ts';

/** The limit of `StateItems.get`. */
const namesPerReadMax = 1_000;
export const firstPage: ItemPageOptions = { limit: 32, maxBytes: 8_000 };
export const laterPage: ItemPageOptions = { limit: 256, maxBytes: 64_000 };
/** The scan reads one page for this many keys looked up, so that a short activation doesn't read a long history. */
export const keysPerPage = 8;
const noFilters: readonly KeyFilter[] = [];

/** Resolves with the values that exist for each group of names. */
export async function getGroups(
  items: StateItems,
  groups: readonly (readonly Uint8Array[])[],
): Promise<Uint8Array[][]> {
  const names = groups.flat();
  const values: (Uint8Array | undefined)[] = [];
  for (let at = 0; at < names.length; at += namesPerReadMax)
    values.push(...(await items.get(names.slice(at, at + namesPerReadMax))));
  return groups.map(({ length }) => values.splice(0, length).filter((value) => value !== undefined));
}

type Policy = Pick<KeyArchivePolicy, 'clock' | 'filterBudget'>;

export class KeyWindows {
  readonly #policy: Policy;
  /** One filter for each window. An entity has only a few windows. */
  #filters = noFilters;
  #knowsWindows: boolean;
  #isScanned: boolean;
  /** The name at which the scan continues. */
  #cursor: Uint8Array | undefined;
  #keysSincePage = 0;
  #isReleased = false;

  /** @param stored - the expiry times of the stored windows. Without them, the first read finds them in the store. */
  constructor(policy: Policy, stored?: readonly number[]) {
    this.#policy = policy;
    this.#knowsWindows = stored !== undefined;
    this.#isScanned = stored?.length === 0;
    for (const dueMs of stored ?? []) this.#ensureWindow(dueMs);
  }

  /** Returns the expiry times of the unexpired windows, in ascending order. */
  list(): readonly number[] {
    this.#dropExpired();
    return this.#filters.map(({ dueMs }) => dueMs).sort((a, b) => a - b);
  }

  /** Registers an item. Call it before the write, which may take effect even if it fails. */
  add(dueMs: number, hash: string): void {
    this.#ensureWindow(dueMs).add(hash);
  }

  /** Returns true if a scan has found an item of this window in the store. */
  isStored(dueMs: number): boolean {
    return this.#filters.some((filter) => filter.dueMs === dueMs && filter.isStored);
  }

  /** Returns true if an unexpired window may contain the hash. False is certain, so the caller can skip the read. */
  mayHave(hash: string): boolean {
    this.#dropExpired();
    if (!this.#isScanned) return true;
    for (const filter of this.#filters) if (filter.mayHave(hash)) return true;
    return false;
  }

  /** Resolves with the values that are stored under each hash or its shortened form, earliest window first. */
  async read(items: StateItems, names: ItemNames, hashes: readonly string[]): Promise<Uint8Array[][]> {
    if (!this.#knowsWindows) await this.#findWindows(items, names);
    else if (!this.#isScanned && (this.#keysSincePage += hashes.length) >= keysPerPage)
      // Ignore a failure: the scan only fills the filters, and a later lookup retries the page.
      await this.#scanPage(items, names, laterPage).catch(() => {});
    const windows = this.list();
    const namesOf = (hash: string): Uint8Array[] =>
      windows.flatMap((dueMs) =>
        [hash, shortenKeyHash(hash)].map((form) => names.nameOfDeduplicationKey(dueMs, form)),
      );
    return getGroups(
      items,
      hashes.map((hash) => (this.mayHave(hash) ? namesOf(hash) : [])),
    );
  }

  /** Returns the memory of the filters to their budget. Call it when the activation has ended. */
  release(): void {
    this.#isReleased = true;
    for (const filter of this.#filters) filter.release();
  }

  async #findWindows(items: StateItems, names: ItemNames): Promise<void> {
    let afterMs = await this.#scanPage(items, names, firstPage);
    for (let hasMore = !this.#isScanned; hasMore;) {
      const page = await items.range(names.keyWindowsRangeAfter(afterMs), { limit: 1, maxBytes: 1 });
      for (const { name } of page.items) afterMs = this.#addStored(name);
      hasMore = page.hasMore;
    }
    this.#knowsWindows = true;
  }

  /** Adds the next page of stored items to the filters. Resolves with the expiry time that the scan has reached. */
  async #scanPage(items: StateItems, names: ItemNames, options: ItemPageOptions): Promise<number> {
    this.#keysSincePage = 0;
    let reachedMs = Math.floor(this.#policy.clock.earliestMs());
    const { from, to } = names.keyWindowsRangeAfter(reachedMs);
    const page = await items.range({ from: this.#cursor ?? from, to }, options);
    for (const { name } of page.items) reachedMs = this.#addStored(name);
    const last = page.items.at(-1);
    if (!page.hasMore) this.#isScanned = true;
    else if (last !== undefined) this.#cursor = Buffer.concat([last.name, Uint8Array.of(0)]);
    return reachedMs;
  }

  /** Registers a stored item, and returns its expiry time. */
  #addStored(name: Uint8Array): number {
    const { dueMs, hash } = ItemNames.parseDeduplicationKey(name);
    const filter = this.#ensureWindow(dueMs);
    filter.add(hash);
    filter.isStored = true;
    return dueMs;
  }

  #ensureWindow(dueMs: number): KeyFilter {
    const known = this.#filters.findLast((filter) => filter.dueMs === dueMs);
    if (known !== undefined) return known;
    const filter = new KeyFilter(dueMs, this.#policy.filterBudget);
    this.#filters = this.#filters.concat(filter);
    if (this.#isReleased) filter.release();
    return filter;
  }

  #dropExpired(): void {
    if (this.#filters.length === 0) return;
    const nowMs = this.#policy.clock.earliestMs();
    for (const filter of this.#filters) {
      if (filter.dueMs > nowMs) continue;
      filter.release();
      this.#filters = this.#filters.filter((other) => other !== filter);
    }
    if (this.#knowsWindows && this.#filters.length === 0) this.#isScanned = true;
  }
}
