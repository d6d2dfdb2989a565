// Copies an entity into a store that doesn't have it, with its snapshot and each of its events as they were exported.
//
// That takes several writes. Each carries a token with its place in the import, so an interrupted import continues
// after the last write, and tells its own partial entity from one that it must not overwrite:
//
// ```
// $write EXPORT_ID POSITION PART [last]
// ```

import type { StoredState } from '@actor/core/plugin';
import { blankTombstone, writeTokenPrefix } from '../../entity-engine/persistence/stored-entry.ts';
import type { RemindersByName } from '../../entity-engine/reminders/reminder.ts';
import type { EntityEncoder, StateParts } from './entity-encoder.ts';
import type { KeyWriter } from '../../entity-engine/persistence/key-writer.ts';
import type { EntityRecord, EventRecord } from './records.ts';
import type { StoredType } from './stored-type.ts';

/** The place of a write in an import. The snapshot is part 0 of its record, and the events follow. */
interface WritePlace {
  readonly position: number;
  readonly part: number;
  readonly isLast: boolean;
}

export class EntityCopy {
  readonly #type: StoredType;
  readonly #encoder: EntityEncoder;
  readonly #tokenPrefix: string;
  readonly #stored: StoredState;
  /** Undefined if the import is only being checked. */
  readonly #writer: KeyWriter | undefined;
  #written: WritePlace | undefined;
  #storedBytes: number;

  constructor(
    type: StoredType,
    encoder: EntityEncoder,
    exportId: string,
    target: { stored: StoredState; writer?: KeyWriter | undefined },
  ) {
    this.#type = type;
    this.#encoder = encoder;
    this.#tokenPrefix = `${writeTokenPrefix}${exportId} `;
    this.#stored = target.stored;
    this.#writer = target.writer;
    this.#written = this.#readPlace();
    this.#storedBytes = encoder.storedBytesOf(target.stored);
  }

  /** True if the store has an entity with this id that this import has not written. */
  isTakenFor(record: EntityRecord | EventRecord): boolean {
    const { value, events, times } = this.#stored;
    if (this.#written !== undefined) return false;
    if (value !== undefined || events.length > 0) return true;
    if (times?.wake === undefined) return false;
    // An entity without a state has no token, so it is recognized by its reminders.
    const own =
      record.record === 'entity' && this.#encoder.timesOf(this.#encoder.decodeReminders(record), times);
    return !own || own.wake === undefined || Buffer.compare(own.wake.notes, times.wake.notes) !== 0;
  }

  /** True if an earlier record of the file has completed this entity. */
  isCompleteBefore(position: number): boolean {
    return this.#written?.isLast === true && this.#written.position < position;
  }

  /** Appends a past event, which the store retains when the entity's snapshot replaces it. */
  async copyEvent(record: EventRecord, position: number): Promise<void> {
    const place = { position, part: 1, isLast: false };
    const event = this.#encoder.encodePart('event', record, [this.#tokenOf(place)]);
    const blank = this.#encodeBlank({ ...place, part: 0 });
    this.#encoder.requireFit('event', this.#encoder.storedBytesOf({ value: blank, events: [event] }));
    if (this.#isWritten(place)) return;
    const eventBytes = this.#encoder.storedBytesOf({ value: undefined, events: [event] });
    if (this.#storedBytes + eventBytes > this.#type.typeStore.store.valueMaxBytes) {
      await this.#writer?.save(blank);
      this.#storedBytes = blank.length;
    }
    await this.#writer?.append(event);
    this.#storedBytes += eventBytes;
    this.#written = place;
  }

  async copyEntity(record: EntityRecord, position: number, reminders: RemindersByName): Promise<void> {
    const times = this.#encoder.timesOf(reminders, this.#stored.times);
    const parts = this.#encodeParts(record, position);
    const { value, events } = parts;
    if (value === undefined && events.length === 0) return times && this.#writer?.delete(times);
    const send = this.#encoder.keyCleanups(record);
    const changes = send.length === 0 ? undefined : { send, consume: [], items: [] };
    const lastOptions = { row: this.#writer && this.#encoder.rowOf(parts), times, changes };
    for (const [part, bytes] of [value, ...events].entries()) {
      const place = { position, part, isLast: part === events.length };
      if (bytes === undefined || this.#isWritten(place)) continue;
      const options = place.isLast ? lastOptions : {};
      await (part === 0 ? this.#writer?.save(bytes, options) : this.#writer?.append(bytes, options));
      this.#written = place;
    }
  }

  #encodeParts(record: EntityRecord, position: number): StateParts {
    const markersOf = (part: number, isLast: boolean): readonly string[] => [
      ...(isLast ? this.#encoder.outboxMarkers(record) : []),
      this.#tokenOf({ position, part, isLast }),
    ];
    const parts = this.#encoder.encodeParts(record, (part) =>
      markersOf(part, part === (record.events?.length ?? 0)),
    );
    const bytes = this.#encoder.storedBytesOf(parts);
    const isPastEventLast = this.#written !== undefined && this.#written.position < position;
    if (parts.events.length === 0) this.#encoder.requireFit('state', bytes);
    // Another encoding, or the tokens, can make the events too large for the store although their result fits.
    else if (bytes > this.#type.typeStore.store.valueMaxBytes)
      return { value: this.#encoder.encodeAsSnapshot(record, markersOf(0, true)), events: [] };
    else if (parts.value === undefined && isPastEventLast)
      return { ...parts, value: this.#encodeBlank({ position, part: 0, isLast: false }) };
    return parts;
  }

  /** Encodes a snapshot that stands for the initial state. */
  #encodeBlank(place: WritePlace): Uint8Array {
    return this.#type.typeStore.payloadFormat.encodeTombstone(blankTombstone, [this.#tokenOf(place)]);
  }

  #isWritten({ position, part }: WritePlace): boolean {
    return (
      this.#written !== undefined && (position - this.#written.position || part - this.#written.part) <= 0
    );
  }

  #tokenOf({ position, part, isLast }: WritePlace): string {
    return `${this.#tokenPrefix}${position} ${part}${isLast ? ' last' : ''}`;
  }

  #readPlace(): WritePlace | undefined {
    const last = this.#stored.events.at(-1) ?? this.#stored.value;
    const [, ...strings] =
      last === undefined ? [undefined] : this.#type.typeStore.payloadFormat.decodeEntry(last);
    const token = strings.find((text) => text.startsWith(this.#tokenPrefix));
    if (token === undefined) return undefined;
    const [position, part, end] = token.slice(this.#tokenPrefix.length).split(' ');
    return { position: Number(position), part: Number(part), isLast: end === 'last' };
  }
}
