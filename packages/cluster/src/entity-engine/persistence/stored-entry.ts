// The layout of a stored snapshot, event or item: an array of the content, its deduplication keys, and markers.
// A marker is a string with a reserved prefix.

/**
 * The array that is serialized for a snapshot or an event: the state or event itself, followed by
 * deduplication keys.
 */
export type StoredEntry = readonly [content: unknown, ...receipts: string[]];

/** The record that replaces a deleted state until the cleanup of the entity has finished. */
export interface Tombstone {
  /** The deduplication keys of the messages that the entity had handled. */
  readonly receipts: readonly string[];
  /**
   * Identifies the reminders to delete with the entity. A reminder gets a new random token each time it is
   * set, and these are the tokens at the time of the deletion. A reminder that was set later is therefore not
   * deleted.
   */
  readonly reminders: readonly string[];
}

/**
 * A tombstone without deduplication keys or reminders. It is stored when an entity has no state, but must
 * remember which outbox messages it has handled.
 */
export const blankTombstone: Tombstone = { receipts: [], reminders: [] };

/**
 * The string that marks a stored record as a tombstone (a deleted state). It takes the place of the record's
 * first deduplication key, and is followed by the tokens of the reminders to delete.
 *
 * Older data can have this marker beside a state, so a record with it is a tombstone only if it has no state.
 */
export const tombstoneMarker = '$deleted';

/**
 * The string that marks stored data as readable by older application versions too. It takes the place of the
 * record's last deduplication key, in the form `$since OLDEST_READER_VERSION WRITER_VERSION`.
 *
 * In a snapshot, a space and the fields of a newer application version may follow (see newer-fields.ts).
 */
export const readableSinceMarker = '$since';
export const newerFieldsPattern: RegExp = /^\$since \d+ (\d+) (.+)$/s;

/** The start of the marker that holds an entity's outbox bookkeeping. It is stored after the deduplication keys. */
export const outboxMarkerPrefix = '$outbox ';

/**
 * The prefix of the unique token that is stored with each write that has outbox messages or collection items.
 */
export const writeTokenPrefix = '$write ';

/** The outbox markers to store after the deduplication keys. */
export type Markers = readonly string[];
export const noMarkers: readonly string[] = [];

export const isMarker = (text: string): boolean =>
  text.startsWith(outboxMarkerPrefix) ||
  text.startsWith(writeTokenPrefix) ||
  text === tombstoneMarker ||
  text.startsWith(`${tombstoneMarker} `) ||
  text.startsWith(`${readableSinceMarker} `);

export const withoutMarkers = ([content, ...entries]: StoredEntry): StoredEntry => [
  content,
  ...entries.filter((text) => !isMarker(text)),
];

export const isStoredEntry = (value: unknown): value is StoredEntry =>
  Array.isArray(value) && value.slice(1).every((receipt) => typeof receipt === 'string');

/** Converts between a value and its stored form. `decode` must return a value that has no such form as it is. @experimental */
export interface ContentCodec {
  encode(value: unknown): unknown;
  decode(stored: unknown): unknown;
}
