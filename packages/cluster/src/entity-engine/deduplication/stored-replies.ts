// Stores the replies of one entity to reliable asks, as items in the same write as the handler's changes. Like archived
// deduplication keys, replies that expire at the same time form a window, and are removed together. A reliable tell
// whose key the caller chose has an empty reply, so that a repeat with another payload is rejected too.
//
// A reply is also the record of its key. A large reply expires earlier, and its key then has a second, small item.
//
// Nothing in the state refers to these items, because their keys must outlast a deletion, and a refusal must create no
// entity. From cluster version 9, they are named by their window: see reply-windows.ts. Before, they are named by their
// entity, with a fixed generation, and each entity stores its own cleanups. A lookup reads both layouts.

import { ActorError, type Runtime } from '@actor/core';
import {
  isOfReliableAsk,
  type ReplyLookup,
  type ReplyRequest,
  shortHash,
  type StoredReply,
  toSortedJson,
} from '@actor/core/internal';
import { assert, type ItemChange, type StateItems, toTaggedJson } from '@actor/core/plugin';
import type { StateFormat } from '../persistence/state-format.ts';
import { hashEntityKey, ItemNames, replyGeneration } from '../collections/item-names.ts';
import type { KeyArchivePolicy } from './key-archive-policy.ts';
import { KeyLookups } from './key-lookups.ts';
import { KeyWindows } from './key-windows.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import { shortenKeyHash } from '../persistence/key-hashes.ts';
import {
  decodeReplyItem,
  type EncodedItem,
  encodeReplyItem,
  erasedRequest,
  isSameHash,
  type ReplyItem,
} from './reply-item.ts';
import { ReplySearch } from './reply-search.ts';
import { type ReplyWindows, toWindowMs } from './reply-windows.ts';
import { WindowCleanups } from './window-cleanups.ts';
import type { ChangeSize } from '../persistence/commit.ts';
import type { KeyWrite } from './recent-keys.ts';

/** What the entities of one type share. */
export interface StoredRepliesContext {
  readonly runtime: Runtime;
  readonly keyPolicy: KeyArchivePolicy;
  readonly payloads: StateFormat;
  readonly replyWindows: ReplyWindows;
}

/** A reply that is ready to be written. */
export interface EncodedReply extends EncodedItem {
  readonly receipt: string;
  /** The hash of the ask's key. */
  readonly hash: string;
  /** The item that outlasts a large reply. */
  readonly keyOnly: Uint8Array | undefined;
  /** The lifetime of the ask's key, if that key expires. */
  readonly lifetimeMs?: number | undefined;
}

/** The part of a write that stores replies. */
export interface ReplyWrite extends KeyWrite {
  /** Must be awaited before the write. */
  readonly windowsListed: Promise<unknown> | undefined;
}

const replyMaxBytes = 100_000;
/** A reply up to this size stays as long as its key, because a second item would take more space. */
const smallReplyMaxBytes = 200;
const repliesPerLookupMax = 100;

function requireReplyFits(bytes: number, limitBytes: number, advice = ''): void {
  if (bytes <= limitBytes) return;
  const why = `The reply to a reliable ask has ${bytes} bytes, but only ${limitBytes} can be stored, so the call had no effect. Return less data${limitBytes < replyMaxBytes ? ', or store fewer messages and items with it' : ''}${advice}.`;
  throw new ActorError('ACTOR_STORAGE_FULL', why, { details: { bytes, limitBytes, isValueTooLarge: true } });
}

/** The payload has passed the limits of its route, which may be higher than the defaults. */
const hashOptions = {
  omitsUndefinedFields: true,
  limits: { depthMax: 1_000, elementsMax: Infinity, bytesMax: Infinity },
};

/** Returns a hash that doesn't depend on the order of the payload's fields, or on undefined ones. This is a stored format. */
function hashRequest(payload: unknown): string {
  // A string, such as the fingerprint from a gateway, has neither tags nor fields.
  if (typeof payload === 'string') return shortHash(JSON.stringify([payload]));
  return shortHash(toSortedJson(JSON.parse(toTaggedJson([payload], hashOptions))));
}

export class StoredReplies {
  readonly #context: StoredRepliesContext;
  readonly #entityKey: string;
  readonly #items: StateItems;
  readonly #entityHash: string;
  readonly #lookups = new KeyLookups<readonly EncodedItem[]>();
  /** The replies whose write has not finished, by deduplication key. */
  #unwritten: Map<string, readonly EncodedItem[]> | undefined;
  /** The replies that are named by their window. */
  readonly #search: ReplySearch;
  /** The replies that are named by their entity. */
  readonly #windows: KeyWindows;
  /** The last ask for which `find` found no stored reply. Its handler runs next. */
  #newAsk: Readonly<Record<'receipt' | 'hash' | 'request' | 'user', string>> | undefined;
  /** Undefined until a reply is named by its entity. */
  #cleanups: WindowCleanups | undefined;

  constructor(context: StoredRepliesContext, entityKey: string, items: StateItems) {
    this.#context = context;
    this.#entityKey = entityKey;
    this.#items = items;
    this.#entityHash = hashEntityKey(entityKey);
    this.#search = new ReplySearch(context, this.#entityHash);
    this.#windows = new KeyWindows(context.keyPolicy);
  }

  /** The names of the replies that are named by their entity. Creating them for each use saves memory. */
  get #names(): ItemNames {
    return new ItemNames({ hash: this.#entityHash }, replyGeneration);
  }

  /** Returns the hash of a key if it is the last one for which `find` has found no reply. */
  hashIfNew(receipt: string): string | undefined {
    return this.#newAsk?.receipt === receipt ? this.#newAsk.hash : undefined;
  }

  /** @throws if the payload is not plain data, or the stored reply can't be decoded. */
  find(
    receipt: string,
    { payload, fingerprint, subject }: ReplyRequest,
    upcoming: (max: number) => readonly string[],
    entityId: string,
  ): ReplyLookup {
    const hash = this.#context.keyPolicy.hasher.hash(entityId, receipt);
    const found =
      this.#unwritten?.get(receipt) ??
      (receipt !== this.#newAsk?.receipt &&
        (this.#search.mayHave(hash) || this.#windows.mayHave(hash)) &&
        this.#lookups.take(
          receipt,
          () => upcoming(repliesPerLookupMax - 1),
          (receipts) => this.#read(receipts, entityId),
        ));
    if (found instanceof Promise) return found;
    if (found instanceof ActorError) throw found;
    // The previous release passes on no fingerprint of a tell, so a tell's hash starts with a letter for what it covers.
    const source = isOfReliableAsk(receipt) ? '' : fingerprint === undefined ? 'P' : 'F';
    const request = source + hashRequest(fingerprint ?? payload);
    const user = subject === undefined ? '' : shortHash(JSON.stringify([subject]));
    if (found === false) return void (this.#newAsk = { receipt, hash, request, user });
    const record = found
      .map((item) => decodeReplyItem(this.#context.payloads, item))
      .reduce((best, later) => (later.isKeyOnly === true ? best : later));
    if (record.request === erasedRequest) return 'no-reply';
    // The key is not scoped to the user. Two clerks who repeat one refund would otherwise pay it twice.
    if (!isSameHash(user, record.user ?? user)) return 'other-user';
    if (!record.request.startsWith(source)) return 'no-reply';
    if (!isSameHash(request, record.request)) return 'other-payload';
    if (record.isKeyOnly === true) return 'no-reply';
    if (record.refusal === undefined) return { value: record.value };
    const { message, ...options } = record.refusal;
    return { error: new ActorError('ACTOR_REFUSED', message, options) };
  }

  /**
   * Encodes the reply to the ask that `find` has last found to be new.
   * @throws if the reply is not plain data, or is larger than `free`.
   */
  encode(
    receipt: string,
    { value, error }: StoredReply,
    free: ChangeSize,
    lifetimeMs: number | undefined,
  ): EncodedReply {
    assert(this.#newAsk?.receipt === receipt, 'a reply belongs to the ask that was last found to be new');
    const { hash, request, user } = this.#newAsk;
    const refusal = error && {
      message: error.message,
      details: error.details,
      refusal: error.refusal,
      outcome: error.outcome,
    };
    const { type } = parseEntityKey(this.#entityKey);
    const record: ReplyItem =
      refusal === undefined ? { type, request, user, value } : { type, request, user, refusal };
    const { payloads, keyPolicy, replyWindows } = this.#context;
    const isCompact = replyWindows.isWritable;
    const bytes = encodeReplyItem(payloads, record, isCompact);
    const storedBytes = payloads.sizeOf(bytes);
    const limitBytes = Math.min(replyMaxBytes, free.countedBytes);
    // Counting may encode the reply again, and the result is never larger than the stored size.
    if (storedBytes > limitBytes) requireReplyFits(payloads.countedBytesOf(record, storedBytes), limitBytes);
    requireReplyFits(storedBytes, free.bytes, ', or raise valueMaxBytes');
    const expiresEarlier =
      bytes.length > smallReplyMaxBytes && (lifetimeMs ?? keyPolicy.retentionMs) > keyPolicy.replyRetentionMs;
    const keyOnly = expiresEarlier
      ? encodeReplyItem(payloads, { type, request, user, isKeyOnly: true }, isCompact)
      : undefined;
    return { receipt, hash, bytes, isCompact, keyOnly, lifetimeMs };
  }

  /** Makes a reply visible to duplicates of its ask while its write is pending. */
  accept(reply: EncodedReply): void {
    (this.#unwritten ??= new Map()).set(reply.receipt, [reply]);
  }

  /** Drops an accepted reply from memory. If it was not stored, its ask is new again. */
  withdraw(receipt: string): void {
    this.#unwritten?.delete(receipt);
    if (this.#unwritten?.size === 0) this.#unwritten = undefined;
  }

  /** Returns what a write must contain to store these replies, and the function to call when it has succeeded. */
  planWrite(replies: readonly EncodedReply[]): ReplyWrite {
    const { runtime, keyPolicy, replyWindows } = this.#context;
    const items: ItemChange[] = [];
    const ownWindows: number[] = [];
    const listings: Promise<void>[] = [];
    const nameByWindow = (dueMs: number, hash: string): Uint8Array => {
      const listing = replyWindows.list(this.#items, dueMs, keyPolicy.clock);
      if (listing !== undefined) listings.push(listing);
      return this.#search.add(dueMs, hash);
    };
    const nameByEntity = (dueMs: number, hash: string): Uint8Array => {
      // The write that stored a window's first item also stored its cleanup.
      if (!this.#windows.isStored(dueMs)) ownWindows.push(dueMs);
      this.#windows.add(dueMs, hash);
      return this.#names.nameOfDeduplicationKey(dueMs, hash);
    };
    for (const { hash, bytes, isCompact, keyOnly, lifetimeMs } of replies) {
      const nameOf = isCompact ? nameByWindow : nameByEntity;
      const keyDueMs = toWindowMs(keyPolicy.currentWindowMs(lifetimeMs));
      const dueMs = keyOnly ? toWindowMs(keyPolicy.currentWindowMs(keyPolicy.replyRetentionMs)) : keyDueMs;
      items.push({ name: nameOf(dueMs, hash), value: bytes });
      if (keyOnly !== undefined) items.push({ name: nameOf(keyDueMs, shortenKeyHash(hash)), value: keyOnly });
    }
    if (ownWindows.length > 0) this.#cleanups ??= new WindowCleanups();
    const cleanups = this.#cleanups?.plan(ownWindows, this.#names, runtime, keyPolicy.sharedWindows);
    return {
      items,
      send: cleanups?.send ?? [],
      windowsListed: listings.length === 0 ? undefined : Promise.all(listings),
      onStored: () => {
        cleanups?.onStored();
        const receipts = replies.map(({ receipt }) => receipt);
        this.#lookups.invalidate(receipts);
        if (this.#newAsk !== undefined && receipts.includes(this.#newAsk.receipt)) this.#newAsk = undefined;
        for (const receipt of receipts) this.withdraw(receipt);
      },
    };
  }

  release(): void {
    this.#search.release();
    this.#windows.release();
  }

  async #read(receipts: readonly string[], entityId: string): Promise<(EncodedItem[] | false)[]> {
    const hashes = receipts.map((receipt) => this.#context.keyPolicy.hasher.hash(entityId, receipt));
    const [byEntity, byWindow] = await Promise.all([
      this.#windows.read(this.#items, this.#names, hashes),
      this.#search.read(this.#items, hashes),
    ]);
    return hashes.map((_, at) => {
      const found = [
        ...(byEntity[at] ?? []).map((bytes) => ({ bytes, isCompact: false })),
        ...(byWindow[at] ?? []).map((bytes) => ({ bytes, isCompact: true })),
      ];
      return found.length > 0 && found;
    });
  }
}
