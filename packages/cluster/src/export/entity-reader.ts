// Reads one entity as export lines: the `entity` record, then its retained events, then its items. An entity can be
// larger than a page, so it is read in steps, and each step returns the position of the next.

import { messageOf, readVersion, shardOf, type StoredState } from '@actor/core/plugin';
import { ItemNames } from '../outbox/item-names.ts';
import type { OutboxMetadata } from '../outbox/outbox-marker.ts';
import { hashDeduplicationKey } from '../persistence/key-hashes.ts';
import { outboxMarkerPrefix, type Tombstone, writeTokenPrefix } from '../persistence/state-format.ts';
import { type RemindersByName, renewalTokenOf } from '../reminders/reminder.ts';
import { formatLine } from './line-codec.ts';
import type { EntityRecord, ExportedPart } from './records.ts';
import { outboxMetadataOf, readKey, type StoredType, transferRefused } from './stored-type.ts';

/** The part of an entity that is still to be read. It is plain JSON, because it becomes part of a cursor. */
export interface EntityRest {
  readonly id: string;
  /** The versions of the retained events: above the first number, and up to the second. */
  readonly history?: readonly [after: number, until: number] | undefined;
  readonly generation?: string | undefined;
  /** The name of the last item that was read, in hexadecimal. */
  readonly afterItem?: string | undefined;
}

export interface EntityLines {
  readonly lines: readonly string[];
  readonly rest?: EntityRest | undefined;
}

const itemPage = { limit: 1_000, maxBytes: 250_000 };

/** Reads the entities of one type for one page of an export. It caches the reminder lists of their shards. */
export class EntityReader {
  readonly #type: StoredType;
  readonly #reminderLists = new Map<number, Promise<ReadonlyMap<string, RemindersByName>>>();

  constructor(type: StoredType) {
    this.#type = type;
  }

  /**
   * Reads the start of an entity. The result has no lines if nothing is stored for it.
   * @param only - `stateless` skips an entity that has a state. For one without a state, `stateful` reads only its tombstone
   */
  async read(id: string, only?: 'stateless' | 'stateful'): Promise<EntityLines> {
    const { name, typeStore, shards } = this.#type;
    const stored = await readKey(this.#type, `${name}/${id}`);
    const hasState = typeStore.isEntityState(stored);
    if (only === 'stateless' && hasState) return { lines: [] };
    // A store lists a tombstone among the states if a wrapper has dropped the options of its write.
    if (only === 'stateful' && !hasState) return { lines: await this.readDeletedKeys(id) };
    const listed = (await this.reminderListOf(shardOf(id, shards))).get(id);
    const metadata = this.#decode(id, () => outboxMetadataOf(this.#type, stored));
    const entity = this.#decode(id, () => this.#toLines(id, { ...stored, metadata }, hasState, listed));
    // The file doesn't say which messages the entity has handled. If only the entity moves to another store, a message
    // that stays in its sender's queue would be delivered again.
    const { handled } = metadata;
    if (handled !== undefined) await this.#type.dequeueHandled?.(`${name}/${id}`, handled);
    if (entity.rest === undefined) return entity;
    const { lines, rest } = await this.readRest(entity.rest);
    return { lines: [...entity.lines, ...lines], rest };
  }

  readRest(rest: EntityRest): Promise<EntityLines> {
    return rest.history === undefined ? this.#readItems(rest) : this.#readHistory(rest, rest.history);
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

  /** Resolves with a shard's list of reminders, which a store has if it lacks an index or is not upgraded. */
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
  ): EntityLines {
    const { name: type, typeStore, codec } = this.#type;
    const reminders = this.#remindersOf(stored, listed);
    const base: EntityRecord = { record: 'entity', type, id };
    const exported = reminders.length === 0 ? undefined : codec.exportValue(reminders);
    if (!hasState)
      return { lines: exported === undefined ? [] : [formatLine({ ...base, reminders: exported })] };
    const { value, events, fence } = stored;
    const { generation, appended, keys } = stored.metadata;
    const line = formatLine({
      ...base,
      state: value && this.#exportPart(value),
      events: events.length === 0 ? undefined : events.map((event) => this.#exportPart(event)),
      reminders: exported,
      items: generation === undefined ? undefined : { appended, keys },
    });
    const { retainsEvents, eventsOf } = typeStore.store;
    const hasHistory = retainsEvents && eventsOf !== undefined && value !== undefined;
    const history = hasHistory ? ([0, fence.version - events.length] as const) : undefined;
    return {
      lines: [line],
      rest: (history ?? generation) === undefined ? undefined : { id, history, generation },
    };
  }

  #remindersOf(
    { value, events, times }: StoredState,
    listed: RemindersByName | undefined,
  ): readonly object[] {
    const { payloadFormat } = this.#type.typeStore;
    const own =
      times?.wake === undefined ? [] : (payloadFormat.decodeEvent(times.wake.notes) as RemindersByName);
    const tombstone =
      listed && value && events.length === 0 ? payloadFormat.decodeTombstone(value) : undefined;
    return [...new Map([...own, ...(listed ?? [])])]
      .filter(([, reminder]) => tombstone?.reminders.includes(renewalTokenOf(reminder)) !== true)
      .map(([name, reminder]) => ({ name, ...reminder }));
  }

  #exportPart(stored: Uint8Array): ExportedPart {
    const { typeStore, codec } = this.#type;
    const [content, ...strings] = typeStore.payloadFormat.decodeEntry(stored);
    const keys = strings.filter(
      (text) => !text.startsWith(outboxMarkerPrefix) && !text.startsWith(writeTokenPrefix),
    );
    const { version } = readVersion(stored);
    return {
      ...codec.exportValue(content),
      version: version === 1 ? undefined : version,
      keys: keys.length === 0 ? undefined : keys,
    };
  }

  async #readHistory(rest: EntityRest, [after, until]: readonly [number, number]): Promise<EntityLines> {
    const { name: type, typeStore } = this.#type;
    const { id } = rest;
    const page = (await typeStore.store.eventsOf?.(`${type}/${id}`, after)) ?? [];
    const events = page.filter(({ version }) => version <= until);
    const last = events.at(-1);
    if (last === undefined) return this.#readItems({ ...rest, history: undefined });
    const lines = this.#decode(id, () =>
      events.map(({ event, recordedMs }) =>
        formatLine({ record: 'event', type, id, recordedMs, ...this.#exportPart(event) }),
      ),
    );
    return { lines, rest: { ...rest, history: [last.version, until] } };
  }

  async #readItems(rest: EntityRest): Promise<EntityLines> {
    const { name: type, typeStore } = this.#type;
    const { id, generation, afterItem } = rest;
    if (generation === undefined) return { lines: [] };
    const items = typeStore.store.queueStore?.items;
    if (items === undefined)
      throw transferRefused(`${type}/${id} has items, but its store doesn't expose "queue" and "items".`);
    const names = new ItemNames(`${type}/${id}`, generation);
    const { from, to } = names.allItemsRange;
    const start = afterItem === undefined ? from : Buffer.from(`${afterItem}00`, 'hex');
    const page = await items.range({ from: start, to }, itemPage);
    const lines = this.#decode(id, () =>
      page.items.map(({ name, value }) => this.#formatItem(id, names, name, value)),
    );
    const last = page.hasMore ? page.items.at(-1) : undefined;
    return { lines, rest: last && { ...rest, afterItem: Buffer.from(last.name).toString('hex') } };
  }

  #formatItem(id: string, names: ItemNames, name: Uint8Array, value: Uint8Array): string {
    const { name: type } = this.#type;
    const suffix = names.suffixOf(name);
    if (!suffix.startsWith('c'))
      return formatLine({ record: 'keys', type, id, name: suffix, hashes: Buffer.from(value).toString() });
    const collection = names.collectionOf(name);
    const key = names.keyOf(collection, name);
    return formatLine({ record: 'item', type, id, collection, key, ...this.#exportPart(value) });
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
