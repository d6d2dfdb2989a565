// Names the replies of one entity type in order of their expiry, so that one cleanup removes a window of all its
// entities. This is a stored format, which needs cluster version 9:
//
// ```
// hash of "TYPE:replies" 8                                                                     the directory
// hash of "TYPE:replies" 8 | expiry time in seconds 5 | hash of the entity's key 8 | hash of the key 9
// ```
//
// The directory lists the expiry times as JSON. A window is listed before any reply is written to it, by a write of the
// key `TYPE:replies` that also stores its cleanup. So a read of the directory after an entity's load names every window
// in which the entity can have a reply, whichever clocks and options its earlier owners had.

import { isActorError } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import type { ItemRange, StateItems } from '@actor/core/plugin';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import { hashEntityKey, ItemNames, replyGeneration } from '../collections/item-names.ts';
import type { EngineContext } from '../context/engine-context.ts';
import { shortenKeyHash, shortKeyHashLength } from '../persistence/key-hashes.ts';
import { KeyWriter, type WritableType } from '../persistence/key-writer.ts';
import type { StateFormat } from '../persistence/state-format.ts';
import { getGroups } from './key-windows.ts';
import type { RetentionClock } from './retention-clock.ts';

const timeOffset = 8;
const entityOffset = 13;
const keyOffset = 21;
const nameBytes = 30;
/** Each conflict means that another write has listed a window. */
const conflictsMax = 100;

export interface ReplyWindowsOptions extends WritableType {
  readonly type: string;
  readonly format: StateFormat;
  readonly clusterVersion: EngineContext['clusterVersion'];
}

/** Returns false for a reply that is named by its entity, whose name is always longer. See item-names.ts. */
export const isCompactName = (name: Uint8Array): boolean => name.length === nameBytes;

/** Splits the name of a reply in either layout. `entity` is the hash of the entity's key. */
export function parseReplyName(name: Uint8Array): ReturnType<typeof ItemNames.parseDeduplicationKey> {
  if (!isCompactName(name)) return ItemNames.parseDeduplicationKey(name);
  const bytes = Buffer.from(name);
  return {
    dueMs: bytes.readUIntBE(timeOffset, entityOffset - timeOffset) * 1_000,
    entity: bytes.toString('hex', entityOffset, keyOffset),
    hash: shortenKeyHash(bytes.toString('base64url', keyOffset)),
  };
}

/** Rounds an expiry time up to one that a name can hold. */
export const toWindowMs = (dueMs: number): number => Math.ceil(dueMs / 1_000) * 1_000;

const decodeDirectory = (value: Uint8Array | undefined): readonly number[] =>
  value === undefined ? [] : (JSON.parse(Buffer.from(value).toString()) as number[]);

export class ReplyWindows {
  readonly #options: ReplyWindowsOptions;
  readonly #key: string;
  readonly #directoryName: Buffer;
  /** The directory as it was last read or written. */
  #listed: readonly number[] = [];
  readonly #listings = new Map<number, Promise<void>>();

  constructor(options: ReplyWindowsOptions) {
    this.#options = options;
    this.#key = `${options.type}:replies`;
    this.#directoryName = Buffer.from(hashEntityKey(this.#key), 'hex');
  }

  /** False while new replies must be named by their entity, because the previous release may have to read them. */
  get isWritable(): boolean {
    return this.#options.clusterVersion.isActive(9);
  }

  /** @param entity - the hash of the entity's key */
  nameOf(dueMs: number, entity: string, hash: string): Buffer {
    const name = Buffer.allocUnsafe(nameBytes).fill(0);
    name.set(this.#directoryName);
    name.writeUIntBE(dueMs / 1_000, timeOffset, entityOffset - timeOffset);
    name.write(entity, entityOffset, 'hex');
    name.write(hash.slice(0, shortKeyHashLength), keyOffset, 'base64url');
    return name;
  }

  /** The range of all replies of the type. */
  get range(): ItemRange {
    return { from: this.nameOf(0, '', ''), to: Buffer.concat([this.#directoryName, Uint8Array.of(0xff)]) };
  }

  /** Returns the range of one entity's replies in a window. */
  rangeOf(dueMs: number, entity: string): ItemRange {
    const from = this.nameOf(dueMs, entity, '');
    return { from, to: Buffer.concat([from, Uint8Array.of(0)]).fill(0xff, keyOffset) };
  }

  /** Resolves with the ranges that hold the replies of an entity, in both layouts. */
  async findRanges(items: StateItems, entityKey: string): Promise<ItemRange[]> {
    const hash = hashEntityKey(entityKey);
    const ranges = [
      new ItemNames({ hash }, replyGeneration).allItemsRange,
      ...(await this.#readDirectory(items)).map((dueMs) => this.rangeOf(dueMs, hash)),
    ];
    const pages = await Promise.all(ranges.map((range) => items.range(range, { limit: 1, maxBytes: 1 })));
    return ranges.filter((_, at) => pages[at]?.items.length !== 0);
  }

  /**
   * Resolves with the windows that expire after `expiredMs`, and with the entity's values in them for each hash. That
   * takes one read, unless the directory has a window that this node didn't know.
   */
  async lookUp(
    items: StateItems,
    { entity, hashes, expiredMs }: { entity: string; hashes: readonly string[]; expiredMs: number },
  ): Promise<{ readonly windows: readonly number[]; readonly values: Uint8Array[][] }> {
    const namesIn = (windows: readonly number[]): Uint8Array[][] =>
      hashes.map((hash) => windows.map((dueMs) => this.nameOf(dueMs, entity, hash)));
    const known = this.#listed.filter((dueMs) => dueMs > expiredMs);
    const [directory, ...values] = await getGroups(items, [[this.#directoryName], ...namesIn(known)]);
    this.#listed = decodeDirectory(directory?.[0]);
    const windows = this.#listed.filter((dueMs) => dueMs > expiredMs);
    const isComplete = windows.every((dueMs) => known.includes(dueMs));
    return { windows, values: isComplete ? values : await getGroups(items, namesIn(windows)) };
  }

  /**
   * Lists a window. Returns undefined if it is known to be listed, and otherwise a promise to await before writing to it.
   * @param clock - With it, the write also removes the expired windows from the directory.
   */
  list(items: StateItems, dueMs: number, clock?: RetentionClock): Promise<void> | undefined {
    if (this.#listed.includes(dueMs)) return undefined;
    const listing =
      this.#listings.get(dueMs) ??
      this.#addToDirectory(items, dueMs, clock?.earliestMs() ?? 0).finally(() =>
        this.#listings.delete(dueMs),
      );
    this.#listings.set(dueMs, listing);
    return listing;
  }

  async #addToDirectory(items: StateItems, dueMs: number, expiredMs: number): Promise<void> {
    const { typeStore, runtime, format } = this.#options;
    await typeStore.store.requireOutboxSupport();
    for (let conflicts = 0; ; conflicts += 1)
      try {
        // The load comes first, so that the write fails if another node changes the directory after the read.
        const writer = await KeyWriter.open(this.#options, this.#key);
        const stored = await this.#readDirectory(items);
        if (stored.includes(dueMs)) return;
        const listed = [...stored.filter((other) => other > expiredMs), dueMs].sort((a, b) => a - b);
        // A cleanup includes the earlier windows, and so removes what a late write has left in them.
        const rangeUpTo = (ms: number): ItemRange => ({ ...this.range, to: this.nameOf(ms + 1_000, '', '') });
        const send = [cleanupMessage(rangeUpTo(dueMs), runtime, dueMs)];
        // A deletion erases only listed windows, so a dropped one must not wait for a node whose clock is behind.
        const dropped = stored.findLast((other) => other <= expiredMs);
        if (dropped !== undefined) send.push(cleanupMessage(rangeUpTo(dropped), runtime));
        const directory = { name: this.#directoryName, value: Buffer.from(JSON.stringify(listed)) };
        await writer.save(format.encodePayload(newMessageId(runtime)), {
          changes: { send, consume: [], items: [directory] },
          // A deletion with a reply waits for this write.
          usesReserve: true,
        });
        this.#listed = listed;
        return;
      } catch (error) {
        if (!isActorError(error, 'ACTOR_LEASE_LOST') || conflicts === conflictsMax) throw error;
      }
  }

  async #readDirectory(items: StateItems): Promise<readonly number[]> {
    // The snapshot that an export reads has no `get`.
    const range = { from: this.#directoryName, to: Buffer.concat([this.#directoryName, Uint8Array.of(0)]) };
    const page = await items.range(range, { limit: 1, maxBytes: 1 });
    return (this.#listed = decodeDirectory(page.items[0]?.value));
  }
}
