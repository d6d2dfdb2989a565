// Finds one entity's replies in the windows of its type. An activation's first lookup reads the names in all windows at
// once. Later lookups also scan the entity's range in each window into filters, after which a new key needs no read. The
// filters can be trusted for the reason that key-windows.ts gives.

import type { ItemRange, StateItems } from '@actor/core/plugin';
import type { KeyArchivePolicy } from './key-archive-policy.ts';
import { firstPage, getGroups, keysPerPage, KeyWindows, laterPage } from './key-windows.ts';
import { parseReplyName, type ReplyWindows } from './reply-windows.ts';

interface Context {
  readonly keyPolicy: KeyArchivePolicy;
  readonly replyWindows: ReplyWindows;
}

interface UnscannedWindow {
  readonly dueMs: number;
  /** The part that remains after the first page. */
  readonly rest?: ItemRange;
}

const noWindows: readonly UnscannedWindow[] = [];

export class ReplySearch {
  readonly #filters: KeyWindows;
  readonly #context: Context;
  readonly #entity: string;
  /** Undefined until the directory has been read. */
  #unscanned: readonly UnscannedWindow[] | undefined;
  #keysSincePage = keysPerPage;

  /** @param entity - the hash of the entity's key */
  constructor(context: Context, entity: string) {
    this.#filters = new KeyWindows(context.keyPolicy, []);
    this.#context = context;
    this.#entity = entity;
  }

  /** See {@link KeyWindows.mayHave}. */
  mayHave(hash: string): boolean {
    return this.#unscanned?.length !== 0 || this.#filters.mayHave(hash);
  }

  /** Registers a reply before its write, and returns its name. */
  add(dueMs: number, hash: string): Uint8Array {
    this.#filters.add(dueMs, hash);
    return this.#context.replyWindows.nameOf(dueMs, this.#entity, hash);
  }

  /** Resolves with the values that are stored under each hash, earliest window first. */
  async read(items: StateItems, hashes: readonly string[]): Promise<Uint8Array[][]> {
    const { replyWindows, keyPolicy } = this.#context;
    const entity = this.#entity;
    const expiredMs = keyPolicy.clock.earliestMs();
    if (this.#unscanned === undefined) {
      const { windows, values } = await replyWindows.lookUp(items, { entity, hashes, expiredMs });
      this.#unscanned = windows.length === 0 ? noWindows : windows.map((dueMs) => ({ dueMs }));
      return values;
    }
    this.#unscanned = this.#unscanned.filter(({ dueMs }) => dueMs > expiredMs);
    if ((this.#keysSincePage += hashes.length) >= keysPerPage) {
      this.#keysSincePage = 0;
      // Ignore a failure: the scan only fills the filters, and a later lookup retries the page.
      const scans = this.#unscanned.map((window) => this.#scanPage(items, window).catch(() => window));
      this.#unscanned = (await Promise.all(scans)).filter((window) => window !== undefined);
    }
    const unscanned = this.#unscanned.map(({ dueMs }) => dueMs);
    const all = [...new Set([...unscanned, ...this.#filters.list()])].sort((a, b) => a - b);
    const namesOf = (hash: string): Uint8Array[] =>
      (this.#filters.mayHave(hash) ? all : unscanned).map((dueMs) =>
        replyWindows.nameOf(dueMs, entity, hash),
      );
    return getGroups(items, hashes.map(namesOf));
  }

  release(): void {
    this.#filters.release();
  }

  /** Adds a page of a window to the filters, and resolves with what remains of the window. */
  async #scanPage(items: StateItems, { dueMs, rest }: UnscannedWindow): Promise<UnscannedWindow | undefined> {
    const range = rest ?? this.#context.replyWindows.rangeOf(dueMs, this.#entity);
    const page = await items.range(range, rest === undefined ? firstPage : laterPage);
    for (const { name } of page.items) this.#filters.add(dueMs, parseReplyName(name).hash);
    const last = page.hasMore ? page.items.at(-1) : undefined;
    return last && { dueMs, rest: { ...range, from: Buffer.concat([last.name, Uint8Array.of(0)]) } };
  }
}
