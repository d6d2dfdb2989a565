// Reads one entity as export lines: the `entity` record, then its retained events, then its items. An entity can be
// larger than a page, so it is read in chunks.

import { handoverItem } from '@actor/core/internal';
import { shardOf } from '@actor/core/internal';
import { type ItemPage, type ItemRange, messageOf, readVersion, type StoredState } from '@actor/core/plugin';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import { appendedKeyOf, ItemNames } from '../../entity-engine/collections/item-names.ts';
import type { OutboxMetadata } from '../../entity-engine/persistence/outbox-marker.ts';
import { hashDeduplicationKey } from '../../entity-engine/persistence/key-hashes.ts';
import {
  outboxMarkerPrefix,
  type Tombstone,
  writeTokenPrefix,
} from '../../entity-engine/persistence/stored-entry.ts';
import { type RemindersByName, renewalTokenOf } from '../../entity-engine/reminders/reminder.ts';
import { formatLine } from './line-codec.ts';
import type { EntityRecord, ExportedPart } from './records.ts';
import { type ExportedType, outboxMetadataOf, partsOf, readKey, transferRefused } from './stored-type.ts';

/** Export lines in chunks of a bounded size. A page of an export ends between two chunks. */
export type LineChunks = AsyncIterable<readonly string[]>;

export interface EntityLines {
  readonly lines: readonly string[];
  /** The lines that follow, if there may be any. */
  readonly rest?: LineChunks | undefined;
  readonly parts?: readonly EntityKey[] | undefined;
}

const itemPage = { limit: 1_000, maxBytes: 250_000 };

const isInRange = (name: Uint8Array, { from, to }: ItemRange): boolean =>
  Buffer.compare(name, from) >= 0 && Buffer.compare(name, to) < 0;

/** Reads the entities of one type for an export. It caches the reminder lists of their shards. */
export class EntityReader {
  readonly #type: ExportedType;
  readonly #reminderLists = new Map<number, Promise<ReadonlyMap<string, RemindersByName>>>();

  constructor(type: ExportedType) {
    this.#type = type;
  }

  /**
   * Reads the start of an entity. The result has no lines if nothing is stored for it.
   * @param mode - `stateless` skips an entity that has a state. For one without a state, `stateful` reads only its
   * tombstone. `with-parts` also lists the entity's parts
   */
  async read(id: string, mode?: 'stateless' | 'stateful' | 'with-parts'): Promise<EntityLines> {
    const { name, typeStore, shards } = this.#type;
    const stored = await readKey(this.#type, `${name}/${id}`);
    const hasState = typeStore.isEntityState(stored);
    if (mode === 'stateless' && hasState) return { lines: [] };
    // A store lists a tombstone among the states if a wrapper has dropped the options of its write.
    if (mode === 'stateful' && !hasState) return { lines: await this.readDeletedKeys(id) };
    const listed = (await this.reminderListOf(shardOf(id, shards))).get(id);
    const metadata = this.#decode(id, () => outboxMetadataOf(this.#type, stored));
    const lines = this.#decode(id, () => this.#toLines(id, { ...stored, metadata }, hasState, listed));
    const parts = mode === 'with-parts' ? this.#decode(id, () => partsOf(this.#type, id, stored)) : undefined;
    // The file doesn't say which messages the entity has handled. If only the entity moves to another store, a message
    // that stays in its sender's queue would be delivered again.
    const { handled } = metadata;
    if (handled !== undefined) await this.#type.dequeueHandled?.(`${name}/${id}`, handled);
    if (!hasState) return { lines };
    // The first chunk is read at once, because the caller reads several entities concurrently.
    const rest = this.#readRest(id, stored, metadata);
    const first = await rest.next();
    return first.done === true ? { lines, parts } : { lines: [...lines, ...first.value], rest, parts };
  }

  async readTombstone(id: string): Promise<Tombstone | undefined> {
    const { name, typeStore } = this.#type;
    const { value, events } = await readKey(this.#type, `${name}/${id}`);
    return value && events.length === 0 ? typeStore.payloadFormat.decodeTombstone(value) : undefined;
  }

  /** Reads the deduplication keys in an entity's tombstone. They expire as if the deletion had finished just now. */
  async readDeletedKeys(id: string): Promise<readonly string[]> {
    const { name: type, shards, runtime } = this.#type;
    const { receipts = [] } = (await this.readTombstone(id)) ?? {};
    if (receipts.length === 0) return [];
    const hashes = receipts.map((receipt) => hashDeduplicationKey(id, receipt));
    const [shard, atMs] = [shardOf(id, shards), runtime.wallMs()];
    return [formatLine({ record: 'deleted-keys', type, shard, shards, atMs, hashes })];
  }

  /** Resolves with a shard's list of reminders, an older format that is converted when the shard next opens. */
  reminderListOf(shard: number): Promise<ReadonlyMap<string, RemindersByName>> {
    const list = this.#reminderLists.get(shard) ?? this.readShardList('reminders', shard, new Map());
    this.#reminderLists.set(shard, list);
    return list;
  }

  async readShardList<T>(name: 'reminders' | 'remembered' | 'deleted', shard: number, empty: T): Promise<T> {
    const { key, format } = this.#type.typeStore.shardList(name, shard);
    const { value, events } = await readKey(this.#type, key);
    return format.replay(value, events, () => empty).state as T;
  }

  #toLines(
    id: string,
    stored: StoredState & { readonly metadata: OutboxMetadata },
    hasState: boolean,
    listed: RemindersByName | undefined,
  ): readonly string[] {
    const { name: type, codec } = this.#type;
    const reminders = this.#remindersOf(stored, listed);
    const base: EntityRecord = { record: 'entity', type, id };
    const exported = reminders.length === 0 ? undefined : codec.exportValue(reminders);
    if (!hasState) return exported === undefined ? [] : [formatLine({ ...base, reminders: exported })];
    const { value, events } = stored;
    const { generation, appended, keys } = stored.metadata;
    return [
      formatLine({
        ...base,
        state: value && this.#exportPart('state', value),
        events: events.length === 0 ? undefined : events.map((event) => this.#exportPart('event', event)),
        reminders: exported,
        items: generation === undefined ? undefined : { appended, keys },
      }),
    ];
  }

  #remindersOf(
    { value, events, times }: StoredState,
    listed: RemindersByName | undefined,
  ): readonly object[] {
    const { payloadFormat, reminderNotes } = this.#type.typeStore;
    const own = times?.wake === undefined ? [] : reminderNotes.decode(times.wake);
    const tombstone =
      listed && value && events.length === 0 ? payloadFormat.decodeTombstone(value) : undefined;
    return [...new Map([...own, ...(listed ?? [])])]
      .filter(([, reminder]) => tombstone?.reminders.includes(renewalTokenOf(reminder)) !== true)
      .map(([name, reminder]) => ({ name, ...reminder }));
  }

  #exportPart(root: 'state' | 'event' | 'payload', stored: Uint8Array): ExportedPart {
    const { typeStore, codec } = this.#type;
    const [content, ...strings] = typeStore.payloadFormat.decodeEntry(stored);
    const keys = strings.filter(
      (text) => !text.startsWith(outboxMarkerPrefix) && !text.startsWith(writeTokenPrefix),
    );
    const { version } = readVersion(stored);
    const form = root === 'payload' ? undefined : typeStore.codecs?.[root];
    return {
      ...codec.exportValue(form ? form.decode(content) : content),
      version: version === 1 ? undefined : version,
      keys: keys.length === 0 ? undefined : keys,
    };
  }

  async *#readRest(
    id: string,
    stored: StoredState,
    metadata: OutboxMetadata,
  ): AsyncGenerator<readonly string[]> {
    const { value, events, fence } = stored;
    if (this.#type.typeStore.store.retainsEvents && value !== undefined)
      yield* this.#readHistory(id, fence.version - events.length);
    if (metadata.generation !== undefined) yield* this.#readItems(id, metadata.generation, metadata);
  }

  /** Reads the retained events up to a version. */
  async *#readHistory(id: string, until: number): LineChunks {
    const { name: type, typeStore } = this.#type;
    for (let after = 0; ;) {
      const page = (await typeStore.store.eventsOf?.(`${type}/${id}`, after)) ?? [];
      const events = page.filter(({ version }) => version <= until);
      const last = events.at(-1);
      if (last === undefined) return;
      yield this.#decode(id, () =>
        events.map(({ event, recordedMs }) =>
          formatLine({ record: 'event', type, id, recordedMs, ...this.#exportPart('event', event) }),
        ),
      );
      after = last.version;
    }
  }

  async *#readItems(id: string, generation: string, metadata: OutboxMetadata): LineChunks {
    const { name: type, typeStore } = this.#type;
    const items = typeStore.store.queueStore?.items;
    if (items === undefined)
      throw transferRefused(`${type}/${id} has items, but its store doesn't expose "queue" and "items".`);
    const names = new ItemNames(`${type}/${id}`, generation);
    // A restored entity takes no handover, and nothing would remove its copy.
    const handover = names.collectionRangeBetween(handoverItem.collection, undefined, undefined);
    const { to } = names.allItemsRange;
    for (let from: Uint8Array | undefined = names.allItemsRange.from; from !== undefined;) {
      const page: ItemPage = await items.range({ from, to }, itemPage);
      const newer = await this.#findAppendedSince(id, names, metadata);
      const kept = page.items.filter(
        ({ name }) => ![handover, ...newer].some((range) => isInRange(name, range)),
      );
      yield this.#decode(id, () => kept.map(({ name, value }) => this.#formatItem(id, names, name, value)));
      const last = page.hasMore ? page.items.at(-1) : undefined;
      from = last && Buffer.concat([last.name, Uint8Array.of(0)]);
    }
  }

  /**
   * Without a snapshot, an entity can append items after its state was read. The file must not have them, because the
   * restored state would give their keys to the next items.
   */
  async #findAppendedSince(
    id: string,
    names: ItemNames,
    before: OutboxMetadata,
  ): Promise<readonly ItemRange[]> {
    if (this.#type.isFixed) return [];
    const stored = await readKey(this.#type, `${this.#type.name}/${id}`);
    const { appended = {} } = this.#decode(id, () => outboxMetadataOf(this.#type, stored));
    return Object.entries(appended).map(([collection, count]) =>
      names.collectionRangeBetween(
        collection,
        appendedKeyOf(before.appended?.[collection] ?? 0),
        `${appendedKeyOf(count)}\0`,
      ),
    );
  }

  #formatItem(id: string, names: ItemNames, name: Uint8Array, value: Uint8Array): string {
    const { name: type } = this.#type;
    const suffix = names.suffixOf(name);
    if (!suffix.startsWith('c'))
      return formatLine({ record: 'keys', type, id, name: suffix, hashes: Buffer.from(value).toString() });
    const collection = names.collectionOf(name);
    const key = names.keyOf(collection, name);
    return formatLine({ record: 'item', type, id, collection, key, ...this.#exportPart('payload', value) });
  }

  #decode<T>(id: string, decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      throw transferRefused(
        `The stored data of ${this.#type.name}/${id} can't be decoded: ${messageOf(error)}. Restore or delete that entity, and export again.`,
      );
    }
  }
}
