// Moves the older deduplication keys of one entity out of its state, into separate items in the store. Keys
// that expire at the same time form a group, called a window. The entity's outbox marker (metadata that is
// stored with the state) lists the windows. A cleanup message deletes each window when it expires.
//
// Every unexpired key is in the stored state, in a stored reply or in a listed window. To ensure that, a window is
// added to the list before any key is written to it, and stays listed even if that write fails.
//
// The same write also adds the keys to the list of the entity's newest keys (see recent-keys.ts).

import type { ActorError, Runtime } from '@actor/core';
import {
  isOfQueuedMessage,
  isOfReliableAsk,
  isOfReminder,
  newMessageId,
  StatementsFailedError,
} from '@actor/core/internal';
import type { StateItems, WriteChanges } from '@actor/core/plugin';
import { hashedKey, isShortKey } from '../persistence/key-hashes.ts';
import type { KeyArchivingWrite, KeyMove, MovedKeys } from '../persistence/key-move.ts';
import { writeTokenPrefix } from '../persistence/stored-entry.ts';
import type { KeyExpiries } from '../persistence/key-expiries.ts';
import type { ItemNames } from '../collections/item-names.ts';
import type { KeyArchivePolicy } from './key-archive-policy.ts';
import { KeyLookups } from './key-lookups.ts';
import { KeyWindows } from './key-windows.ts';
import {
  decodeOutboxMarker,
  encodeOutboxMarker,
  type KeyArchiveMetadata,
} from '../persistence/outbox-marker.ts';
import { type KeyWrite, RecentKeys } from './recent-keys.ts';
import { WindowCleanups } from './window-cleanups.ts';

export interface KeyArchiveOptions {
  readonly entityId: string;
  readonly runtime: Runtime;
  readonly policy: KeyArchivePolicy;
  /** Undefined if the store has no items. */
  readonly items: StateItems | undefined;
  readonly valueMaxBytes: number;
  /**
   * Returns the object that builds the names of the entity's items. The call also marks the entity as having
   * items.
   */
  readonly names: () => ItemNames;
}

/** A move makes up to two item changes per key, and a write may have 1,000. */
const keysPerMoveMax = 450;
/** The approximate stored size of one deduplication key: as an item, and as a hash in a tombstone. */
const bytesPerItem = 128;
const bytesPerHash = 32;
/**
 * The fraction of `valueMaxBytes` that deduplication keys may use, in a write that moves them or in a
 * tombstone.
 */
const valueSizeFractionMax = 0.25;
const keysPerLookupMax = 100;
/** The number of newest keys that a deleted entity still deduplicates. */
const keysAfterDeletionMax = 1_000;
/**
 * How long to stop moving keys after a write that included keys has failed. The extra keys may have caused
 * the failure.
 */
const pauseAfterFailureMs = 10_000;
const emptyItemValue = new Uint8Array();

const isArchivableKey = (receipt: string): boolean => !isOfReminder(receipt) && !isOfQueuedMessage(receipt);

export class KeyArchive implements MovedKeys {
  readonly #options: KeyArchiveOptions;
  readonly #lookups = new KeyLookups<boolean>();
  readonly #recent: RecentKeys;
  /** True once a write may have moved keys. */
  #hasMoved: boolean;
  readonly #windows: KeyWindows;
  #lastMovedKey: string | undefined;
  readonly #cleanups = new WindowCleanups();
  #isMoving = false;
  #pausedUntilMs = -Infinity;

  constructor(options: KeyArchiveOptions, stored: KeyArchiveMetadata | undefined) {
    this.#options = options;
    this.#hasMoved = stored !== undefined;
    this.#recent = new RecentKeys(options.names, this.#hasMoved);
    this.#windows = new KeyWindows(options.policy, stored?.windows ?? []);
    this.#lastMovedKey = stored?.last;
  }

  /** The part of the outbox marker that describes the archive. Undefined if no key was ever moved. */
  get record(): KeyArchiveMetadata | undefined {
    if (!this.#hasMoved) return undefined;
    // A load discards all keys in the state up to `#lastMovedKey`, because they have been moved. If that key is no
    // longer retained, a new message may add it to the end of the state again, and a load would then discard keys
    // that were never moved. So forget such a key.
    if (this.#lastMovedKey !== undefined && this.#recent.isLoaded && !this.#recent.has(this.#lastMovedKey))
      this.#lastMovedKey = undefined;
    return { windows: this.#windows.list(), last: this.#lastMovedKey };
  }

  planMove(
    { state, changes }: KeyArchivingWrite,
    keptCount: number,
    expiries: KeyExpiries | undefined,
  ): KeyMove | undefined {
    const { runtime } = this.#options;
    if (this.#isMoving || runtime.monotonicMs() < this.#pausedUntilMs) return undefined;
    if (!this.#recent.isLoaded) {
      // A later write moves the keys. If this read fails, that write starts another.
      this.#loadRecent().catch(() => {});
      return undefined;
    }
    const receipts = [...new Set(state.receipts)].filter((receipt) => !isOfQueuedMessage(receipt));
    const movable = receipts.filter(isArchivableKey);
    const fittingCount = this.#countKeysThatFit(changes);
    const moved = movable.slice(0, Math.max(0, movable.length - keptCount)).slice(0, fittingCount);
    const movedKeys = moved.map((receipt) => ({ receipt, hash: this.#hash(receipt) }));
    const hashes = movedKeys.map(({ hash }) => hash);
    const last = hashes.at(-1);
    if (last === undefined) return undefined;
    this.#hasMoved = true;
    const times = moved.map((receipt) => expiries?.times.get(receipt));
    const windows = this.#planWindows(movedKeys, expiries);
    const dueMs = Math.max(...times.map((ms) => ms ?? Infinity));
    const batch = this.#recent.planWrite(hashes, { dueMs, fittingCount }, runtime);
    const { send = [], consume = [], items = [] } = changes ?? {};
    const movedSet = new Set(moved);
    return {
      remaining: receipts.filter((receipt) => !movedSet.has(receipt)),
      changes: {
        send: [...send, ...windows.send, ...batch.send],
        consume,
        items: [...items, ...windows.items, ...batch.items],
      },
      get token() {
        return writeTokenPrefix + newMessageId(runtime);
      },
      markEvent: (marker) =>
        encodeOutboxMarker({
          ...decodeOutboxMarker(marker),
          keys: { windows: this.#windows.list(), last },
        }),
      track: (write) =>
        this.#trackMoveWrite(write, () => {
          windows.onStored();
          // `keptCount` is 0 only for a snapshot. The snapshot omits the moved keys, so a load has none to discard.
          this.#lastMovedKey = keptCount === 0 ? undefined : last;
          batch.onStored();
          this.#lookups.invalidate(moved);
          state.releaseReceipts?.(moved);
          for (const receipt of moved) expiries?.forget(receipt);
        }),
    };
  }

  find(receipt: string, upcoming: (max: number) => readonly string[]): boolean | ActorError | Promise<void> {
    if (!this.#hasMoved || !isArchivableKey(receipt)) return false;
    const hash = this.#hash(receipt);
    if (this.#recent.isLoaded && !this.#windows.mayHave(hash)) return this.#recent.has(hash);
    return this.#lookups.take(
      receipt,
      () => upcoming(keysPerLookupMax - 1).filter(isArchivableKey),
      (receipts) => this.#lookUpArchivedKeys(receipts),
    );
  }

  release(): void {
    this.#windows.release();
  }

  withoutMoved(stored: Iterable<string>): Iterable<string> {
    const lastHash = this.record?.last;
    if (lastHash === undefined) return stored;
    const receipts = [...stored];
    const lastPosition = receipts.findIndex((receipt) => this.#hash(receipt) === lastHash);
    return receipts.filter((receipt, position) => position > lastPosition || !isArchivableKey(receipt));
  }

  async withRecentlyMoved(receipts: readonly string[]): Promise<readonly string[]> {
    const { valueMaxBytes } = this.#options;
    const fitting = Math.floor((valueMaxBytes * valueSizeFractionMax) / bytesPerHash);
    const wanted = Math.min(keysAfterDeletionMax, fitting) - receipts.filter(isArchivableKey).length;
    if (wanted <= 0 || !this.#hasMoved || this.#options.items === undefined) return receipts;
    await this.#loadRecent();
    return [...this.#recent.newest(wanted).map(hashedKey), ...receipts];
  }

  #hash(receipt: string): string {
    return this.#options.policy.hasher.hash(this.#options.entityId, receipt);
  }

  /** Returns the number of keys that fit into a write besides its own changes. */
  #countKeysThatFit(changes: WriteChanges | undefined): number {
    const { send = [], items = [] } = changes ?? {};
    const sizes = [
      ...send.map(({ content }) => content.length),
      ...items.map(({ value }) => value?.length ?? 0),
    ];
    const usedBytes = sizes.reduce((sum, size) => sum + size + bytesPerItem, 0);
    const freeBytes = this.#options.valueMaxBytes * valueSizeFractionMax - usedBytes;
    return Math.max(0, Math.min(keysPerMoveMax - sizes.length, Math.floor(freeBytes / bytesPerItem)));
  }

  /** Plans one item for each key, in the window of its expiry time. A key without one gets the full retention time. */
  #planWindows(
    moved: readonly { receipt: string; hash: string }[],
    expiries: KeyExpiries | undefined,
  ): KeyWrite {
    const { runtime, policy } = this.#options;
    const [names, currentMs] = [this.#options.names(), policy.currentWindowMs()];
    const keys = moved
      // A key with a stored reply needs no item, and the state holds only such a key as a hash. The key of an ask gets
      // one if the store is wrapped, because the wrapper's `saveWithin` may have dropped the reply.
      .filter(({ receipt }) => !isShortKey(receipt) && (!isOfReliableAsk(receipt) || policy.isStoreWrapped))
      .map(({ receipt, hash }) => ({ hash, dueMs: expiries?.times.get(receipt) ?? currentMs }));
    for (const { hash, dueMs } of keys) this.#windows.add(dueMs, hash);
    const windows = keys.map(({ dueMs }) => dueMs);
    return {
      ...this.#cleanups.plan(windows, names, runtime, policy.sharedWindows),
      items: keys.map(({ hash, dueMs }) => ({
        name: names.nameOfDeduplicationKey(dueMs, hash),
        value: emptyItemValue,
      })),
    };
  }

  #trackMoveWrite(write: () => Promise<unknown>, onStored: () => void): () => Promise<void> {
    this.#isMoving = true;
    return async () => {
      try {
        await write();
      } catch (error) {
        if (!(error instanceof StatementsFailedError))
          this.#pausedUntilMs = this.#options.runtime.monotonicMs() + pauseAfterFailureMs;
        throw error;
      } finally {
        this.#isMoving = false;
      }
      onStored();
    };
  }

  async #lookUpArchivedKeys(receipts: readonly string[]): Promise<readonly boolean[]> {
    const hashes = receipts.map((receipt) => this.#hash(receipt));
    const [values] = await Promise.all([
      this.#windows.read(this.#items, this.#options.names(), hashes),
      this.#loadRecent(),
    ]);
    return hashes.map((hash, position) => values[position]?.length !== 0 || this.#recent.has(hash));
  }

  async #loadRecent(): Promise<void> {
    await this.#recent.load(this.#items);
  }

  get #items(): StateItems {
    const { items } = this.#options;
    if (items !== undefined) return items;
    throw new Error('the store holds older keys as items, but does not expose "items"');
  }
}
