// Converts the records of one entity to the bytes and write options of the target store. It does no I/O.

import { createHash } from 'node:crypto';
import { shardOf, noIndexError } from '@actor/core/internal';
import {
  type IndexRow,
  type ItemChange,
  type NewMessage,
  type StateTimes,
  type StoredState,
  withVersion,
} from '@actor/core/plugin';
import { cleanupMessage } from '../../entity-engine/collections/item-cleanup.ts';
import { ItemNames, requireItemKey } from '../../entity-engine/collections/item-names.ts';
import { encodeOutboxMarker, type HandledMessage } from '../../entity-engine/persistence/outbox-marker.ts';
import { StoredParts } from '../../entity-engine/persistence/stored-parts.ts';
import { type RemindersByName, type StoredReminder } from '../../entity-engine/reminders/reminder.ts';
import {
  type EntityRecord,
  type ExportedPart,
  type ItemRecord,
  type KeysRecord,
  requireReminders,
} from './records.ts';
import type { StoredType } from './stored-type.ts';

/** A snapshot, which may be missing, and the events after it. */
export type StateParts = Pick<StoredState, 'value' | 'events'>;

export class EntityEncoder {
  readonly key: string;
  readonly #type: StoredType;
  readonly #id: string;
  readonly #seed: string;

  /**
   * @param seed - determines the generation of the entity's items. It is a new one, so that they stay invisible until
   * the state is written, and never mix with the items of a state that is being replaced.
   */
  constructor(type: StoredType, id: string, seed: string) {
    this.key = `${type.name}/${id}`;
    this.#type = type;
    this.#id = id;
    this.#seed = seed;
  }

  get itemNames(): ItemNames {
    return new ItemNames(this.key, this.#generation);
  }

  encodeItem(record: ItemRecord | KeysRecord): ItemChange {
    if (record.record === 'keys')
      return { name: this.itemNames.withSuffix(record.name), value: Buffer.from(record.hashes) };
    requireItemKey('key', record.key);
    const value = this.encodePart('payload', record, []);
    this.requireFit('item', this.#type.typeStore.store.sizeOf(value));
    return { name: this.itemNames.of(record.collection, record.key), value };
  }

  encodePart(
    root: 'state' | 'event' | 'payload',
    part: ExportedPart,
    markers: readonly string[],
  ): Uint8Array {
    const { typeStore, codec } = this.#type;
    const { version = 1, keys = [] } = part;
    // A part that older application versions can read must end with the marker that says so.
    const at = keys.at(-1)?.startsWith('$since ') === true ? keys.length - 1 : keys.length;
    const value = codec.importValue(part);
    // The export of a type that no node has hosted has the stored form.
    const form = root === 'payload' ? undefined : typeStore.codecs?.[root];
    const entry = [
      form ? form.encode(form.decode(value)) : value,
      ...keys.toSpliced(at, 0, ...markers),
    ] as const;
    return withVersion({ version, bytes: typeStore.payloadFormat.encodeEntry(root, entry) });
  }

  /** @param markersOf - returns the markers of the snapshot, whose number is 0, or of an event */
  encodeParts(
    { state, events = [] }: EntityRecord,
    markersOf: (part: number) => readonly string[],
  ): StateParts {
    return {
      value: state && this.encodePart('state', state, markersOf(0)),
      events: events.map((event, at) => this.encodePart('event', event, markersOf(at + 1))),
    };
  }

  /** Encodes the state as one snapshot, by applying its events. Returns undefined if the record has no state. */
  encodeAsSnapshot(record: EntityRecord, markers: readonly string[]): Uint8Array | undefined {
    const decoded = this.#replay(this.encodeParts(record, () => []));
    const value = decoded && this.#type.typeStore.createStateFormat().encode(decoded, markers);
    this.requireFit('state', this.storedBytesOf({ value, events: [] }));
    return value;
  }

  /** Returns the outbox marker of the entity's last part, as a list with at most one element. */
  outboxMarkers({ items }: EntityRecord, handled?: readonly HandledMessage[]): readonly string[] {
    const marker = encodeOutboxMarker({ ...items, generation: items && this.#generation, handled });
    return marker === undefined ? [] : [marker];
  }

  /** Returns the messages that remove the entity's archived deduplication keys when they expire. */
  keyCleanups({ items }: EntityRecord): readonly NewMessage[] {
    const windows = items?.keys?.windows ?? [];
    return windows.map((dueMs) =>
      cleanupMessage(this.itemNames.keyWindowRange(dueMs), this.#type.runtime, dueMs),
    );
  }

  /** Returns undefined if the application can't compute the row. A query then reports that, as it did in the source. */
  rowOf(parts: StateParts): IndexRow | 'unlisted' | undefined {
    const { index } = this.#type.config;
    try {
      const decoded = index && this.#replay(parts);
      return decoded && index?.rowToStore(this.#id, index.fieldsOf(decoded.state));
    } catch {
      return undefined;
    }
  }

  decodeReminders({ reminders }: EntityRecord): RemindersByName {
    const { codec, typeStore } = this.#type;
    const list = (reminders === undefined ? [] : codec.importValue(reminders)) as (StoredReminder & {
      name: string;
    })[];
    requireReminders(list);
    const byName = new Map(list.map(({ name, ...reminder }) => [name, reminder]));
    if (byName.size > 0 && typeStore.store.index === undefined) throw noIndexError();
    if (byName.size > 0)
      this.requireFit('reminders', 2 * typeStore.payloadFormat.encodePayload([...byName]).length);
    return byName;
  }

  /** Returns the reminder record that replaces `before`. Returns undefined if there is nothing to write with the state. */
  timesOf(reminders: RemindersByName, before: StateTimes | undefined): StateTimes | undefined {
    const { typeStore, shards, runtime } = this.#type;
    if (reminders.size === 0 && before?.wake === undefined) return undefined;
    const revision = (before?.revision ?? 0) + 1;
    if (reminders.size === 0) return { revision };
    const wake = typeStore.reminderNotes.encode(reminders, shardOf(this.#id, shards), runtime.wallMs());
    return { revision, wake };
  }

  /** Returns the size that the parts count towards the store's limit. */
  storedBytesOf({ value, events }: StateParts): number {
    const { snapshotBytes, eventsBytes } = new StoredParts(this.#type.typeStore.store, value, events);
    return snapshotBytes + eventsBytes;
  }

  requireFit(what: string, bytes: number): void {
    const { valueMaxBytes } = this.#type.typeStore.store;
    if (bytes > valueMaxBytes)
      throw new RangeError(
        `for the ${what} of ${this.key}, the store needs a valueMaxBytes of ${bytes}, but it has ${valueMaxBytes}`,
      );
  }

  get #generation(): string {
    return createHash('sha256').update(`${this.#seed}\n${this.key}`).digest('hex').slice(0, 16);
  }

  #replay(parts: StateParts): ReturnType<StoredType['typeStore']['decodeState']> {
    return this.#type.typeStore.decodeState(this.#id, parts);
  }
}
