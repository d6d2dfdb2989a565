// Writes the stored replies of a file, together with the messages that remove them when they expire.

import { yieldIfDue } from '@actor/core/internal';
import type { ItemChange, NewMessage } from '@actor/core/plugin';
import { cleanupMessage } from '../../entity-engine/collections/item-cleanup.ts';
import { ItemNames, replyGeneration } from '../../entity-engine/collections/item-names.ts';
import type { ImportLedger } from './import-ledger.ts';
import type { ReplyRecord } from './records.ts';
import type { StoredType } from './stored-type.ts';

const clearedItemsPerCall = 1_000;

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
    const { name: type, codec, typeStore } = this.#type;
    const reply = Object(codec.importValue(record)) as { readonly request?: unknown };
    if (typeof reply.request !== 'string')
      throw new TypeError('"value.request" must be a hash that an export wrote');
    const value = typeStore.payloadFormat.encodePayload({ ...reply, type });
    const { store } = typeStore;
    const bytes = store.sizeOf(value);
    if (bytes > store.valueMaxBytes)
      throw new RangeError(
        `for this reply, the store needs a valueMaxBytes of ${bytes}, but it has ${store.valueMaxBytes}`,
      );
    const names = new ItemNames({ hash: record.entity }, replyGeneration);
    this.#items.push({ name: names.nameOfDeduplicationKey(record.expiresMs, record.key), value });
  }

  /** Writes the replies that have been added since the last call. */
  write(ledger: ImportLedger): Promise<void> {
    return ledger.putItems(this.#items.splice(0), (items) => this.#cleanupsOf(items));
  }

  #cleanupsOf(items: readonly ItemChange[]): readonly NewMessage[] {
    const keys = items.map(({ name }) => ItemNames.parseDeduplicationKey(name));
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
  { typeStore: { store }, runtime }: StoredType,
  entityKey: string,
): Promise<void> {
  const items = store.queueStore?.items;
  const range = new ItemNames(entityKey, replyGeneration).allItemsRange;
  if (items === undefined || (await items.range(range, { limit: 1, maxBytes: 1 })).items.length === 0) return;
  while (!(await items.clear(range, clearedItemsPerCall))) await yieldIfDue(runtime);
}
