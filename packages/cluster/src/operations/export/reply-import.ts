// Writes the stored replies of a file, together with the messages that remove them when they expire.

import { yieldIfDue } from '@actor/core/internal';
import type { ItemChange, NewMessage } from '@actor/core/plugin';
import { cleanupMessage } from '../../entity-engine/collections/item-cleanup.ts';
import { ItemNames, replyGeneration } from '../../entity-engine/collections/item-names.ts';
import { encodeReplyItem, type ReplyItem } from '../../entity-engine/deduplication/reply-item.ts';
import {
  isCompactName,
  parseReplyName,
  toWindowMs,
} from '../../entity-engine/deduplication/reply-windows.ts';
import type { ImportLedger } from './import-ledger.ts';
import type { ReplyRecord } from './records.ts';
import type { StoredType } from './stored-type.ts';

const clearedItemsPerCall = 1_000;
/** A reply that expires this soon gets a cleanup of its own, because that of its type may run before the write. */
const writeDelayMaxMs = 600_000;

export class ReplyImport {
  readonly #type: StoredType;
  readonly #items: ItemChange[] = [];

  constructor(type: StoredType) {
    this.#type = type;
  }

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  /** @throws if the record's value is not a reply, or is too large. */
  add(record: ReplyRecord): void {
    const { name: type, codec, typeStore, runtime } = this.#type;
    const { store, payloadFormat, replyWindows } = typeStore;
    const { entity, expiresMs, key } = record;
    const reply = Object(codec.importValue(record)) as ReplyItem;
    if (typeof reply.request !== 'string')
      throw new TypeError('"value.request" must be a hash that an export wrote');
    const isCompact = replyWindows.isWritable && expiresMs > runtime.wallMs() + writeDelayMaxMs;
    const value = encodeReplyItem(payloadFormat, { ...reply, type }, isCompact);
    const bytes = store.sizeOf(value);
    if (bytes > store.valueMaxBytes)
      throw new RangeError(
        `for this reply, the store needs a valueMaxBytes of ${bytes}, but it has ${store.valueMaxBytes}`,
      );
    const name = isCompact
      ? replyWindows.nameOf(toWindowMs(expiresMs), entity, key)
      : new ItemNames({ hash: entity }, replyGeneration).nameOfDeduplicationKey(expiresMs, key);
    this.#items.push({ name, value });
  }

  /** Writes the replies that have been added since the last call. */
  async write(ledger: ImportLedger): Promise<void> {
    const { store, replyWindows } = this.#type.typeStore;
    const added = this.#items.splice(0);
    const stored = store.queueStore?.items;
    for (const { name } of added)
      if (stored !== undefined && isCompactName(name))
        await replyWindows.list(stored, parseReplyName(name).dueMs);
    await ledger.putItems(added, (items) => this.#cleanupsOf(items));
  }

  #cleanupsOf(items: readonly ItemChange[]): readonly NewMessage[] {
    const keys = items.flatMap(({ name }) => (isCompactName(name) ? [] : parseReplyName(name)));
    const windows = new Map(keys.map((key) => [`${key.entity} ${key.dueMs}`, key]));
    return Array.from(windows.values(), ({ entity: hash, dueMs }) =>
      cleanupMessage(
        new ItemNames({ hash }, replyGeneration).keyWindowRange(dueMs),
        this.#type.runtime,
        dueMs,
      ),
    );
  }
}

/**
 * Removes the replies of an entity that has been replaced and is not active. A repeated ask would otherwise get the reply
 * to a change that the entity no longer has.
 */
export async function clearReplies(
  { typeStore: { store, replyWindows }, runtime }: StoredType,
  entityKey: string,
): Promise<void> {
  const items = store.queueStore?.items;
  if (items === undefined) return;
  for (const range of await replyWindows.findRanges(items, entityKey))
    while (!(await items.clear(range, clearedItemsPerCall))) await yieldIfDue(runtime);
}
