// Encodes and decodes an entity's snapshots and events, and replays events onto a snapshot. A state that
// would not survive the round trip is rejected.

import { ActorError, isActorError, type Logger, type Migrations, type StateCodec } from '@actor/core';
import { type BridgePort, type KeptEvent, type KeptState, objectKind } from '@actor/core/internal';
import { readVersion, type Serializer, storageCorrupt, TaggedJson, withVersion } from '@actor/core/plugin';
import { defaultRemotingLimits } from '../codec/limits.ts';
import { Msgpack } from '../codec/msgpack.ts';
import {
  toNotSerializableError,
  findProblem,
  notSerializable,
  type SerializationProblem,
  type EncodingPurpose,
} from '../codec/not-serializable.ts';
import { type PayloadReader, createPayloadReader } from '../remoting/payload-codec.ts';
import { asBuffer } from '../codec/wire.ts';
import { type LostMethods, findLostMethods, methodsOf } from './lost-methods.ts';
import {
  decodeNewerFields,
  encodeNewerFields,
  findUnknownFields,
  type NewerFields,
  trackFields,
} from './newer-fields.ts';
import { StateUpgrade } from './state-upgrade.ts';

/** The parts of an actor definition that determine how its state is stored. */
export interface StateRules {
  /** Applies an event to a state, by mutating the state or returning a new one. */
  readonly apply?: ((state: unknown, event: unknown) => unknown) | undefined;
  /** The migration steps for data that earlier application versions have stored. */
  readonly migrate?: Migrations | undefined;
  readonly stored?: StateCodec<unknown> | undefined;
}

export interface StateFormatOptions extends StateRules {
  readonly serializer: Serializer;
  readonly logger: Logger;
  /** Recreates the refs in a decoded state from their addresses. */
  readonly ref: BridgePort['ref'];
  /** The store's limit. A snapshot that would exceed it omits the fields of a newer application version. */
  readonly valueMaxBytes?: number | undefined;
}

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
 * An older release treats it as an ordinary deduplication key, and keeps it when it saves a new state. So a
 * record with this marker is a tombstone only if it also has no state.
 */
const tombstoneMarker = '$deleted';

/**
 * The string that marks stored data as readable by older application versions too. It takes the place of the
 * record's last deduplication key, in the form `$since OLDEST_READER_VERSION WRITER_VERSION`. An older
 * library release treats it as an ordinary deduplication key.
 *
 * In a snapshot, a space and the fields of a newer application version may follow (see newer-fields.ts).
 */
const readableSinceMarker = '$since';
const newerFieldsPattern = /^\$since \d+ (\d+) (.+)$/s;

/** The start of the marker that holds an entity's outbox bookkeeping. It is stored after the deduplication keys. */
export const outboxMarkerPrefix = '$outbox ';

/**
 * The prefix of the random token that is stored with each write that has outbox messages or collection items.
 */
export const writeTokenPrefix = '$write ';

/** The outbox markers to store after the deduplication keys. */
export type Markers = readonly string[];
const noMarkers: readonly string[] = [];

const isMarker = (text: string): boolean =>
  text.startsWith(outboxMarkerPrefix) ||
  text.startsWith(writeTokenPrefix) ||
  text === tombstoneMarker ||
  text.startsWith(`${tombstoneMarker} `) ||
  text.startsWith(`${readableSinceMarker} `);

const withoutMarkers = ([content, ...entries]: StoredEntry): StoredEntry => [
  content,
  ...entries.filter((text) => !isMarker(text)),
];

const isStoredEntry = (value: unknown): value is StoredEntry =>
  Array.isArray(value) && value.slice(1).every((receipt) => typeof receipt === 'string');

/**
 * The limits for stored values. The depth is one less than for messages, because each value is wrapped in an
 * array. Each store limits the size itself.
 */
const storedValueLimits = { depthMax: defaultRemotingLimits.depthMax - 1, elementsMax: Infinity };

export class StateFormat {
  readonly #options: StateFormatOptions;
  readonly #upgrade: StateUpgrade;
  readonly #reader: PayloadReader;
  /**
   * Snapshots that were decoded to check whether they are tombstones. They are cached so that a load does not
   * decode a large state twice.
   */
  readonly #decodeCache = new WeakMap<Uint8Array, StoredEntry>();
  /**
   * For each snapshot that stems from a newer application version, a function that returns the fields which the
   * next snapshot must preserve.
   */
  readonly #newerFields = new WeakMap<Uint8Array, () => NewerFields>();
  #hasWarnedOfSnapshot = false;
  /**
   * The result of the round-trip check, by the prototype of the state: an error, or undefined if such states
   * can be stored.
   */
  readonly #roundTripErrors = new WeakMap<object, ActorError | undefined>();

  constructor(options: StateFormatOptions) {
    this.#options = options;
    this.#upgrade = new StateUpgrade(options.migrate);
    this.#reader = createPayloadReader(options.serializer, {
      limits: defaultRemotingLimits,
      ref: (address, { uid, protocol }) => options.ref(address, { uid, protocol }),
    });
  }

  /**
   * The size up to which a state of plain data is known to be encodable. MessagePack limits the number of values, each
   * of which takes a byte or more, and nothing is known about a custom serializer.
   */
  get safeStateBytes(): number {
    const { serializer } = this.#options;
    if (serializer instanceof TaggedJson) return Infinity;
    return serializer instanceof Msgpack ? defaultRemotingLimits.elementsMax : 0;
  }

  /** Returns true if a snapshot needs no migration. */
  isCurrent(snapshot: Uint8Array): boolean {
    return readVersion(snapshot).version >= this.#upgrade.version;
  }

  /**
   * Checks that this application version can read the stored data.
   * @throws {@link ActorError} as {@link StateUpgrade.requireReadable} does.
   */
  requireReadable(parts: readonly Uint8Array[]): void {
    const { version: known } = this.#upgrade;
    const needed = parts.map((part) => {
      const { version } = readVersion(part);
      return version > known && this.#oldestReaderVersion(part, version) <= known ? known : version;
    });
    for (const version of new Set(needed)) this.#upgrade.requireReadable(version);
  }

  /**
   * Checks that the actor has `apply`. Without it, the next write would lose the recorded events.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID
   */
  requireApply(): void {
    if (this.#options.apply !== undefined) return;
    const why = 'its state has recorded events, but the actor has no `apply` function to replay them';
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'apply' } });
  }

  /** Returns the stored deduplication keys, even if this application version can't read the state. */
  readDeduplicationKeys(parts: readonly Uint8Array[]): readonly string[] {
    return parts.flatMap((part) => {
      try {
        const [, ...receipts] = this.#readWithoutMarkers(part);
        return receipts;
      } catch {
        return [];
      }
    });
  }

  /**
   * Encodes a snapshot.
   * @param previous - the snapshot that it replaces, which this format has replayed or encoded. The fields that
   * a newer application version has added to it are preserved.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE for a state that would lose data, or that is itself an
   * instance with methods.
   */
  encode({ state, receipts }: KeptState, markers: Markers = noMarkers, previous?: Uint8Array): Uint8Array {
    const { stored } = this.#options;
    const content = stored === undefined ? state : stored.encode(state);
    const before = previous && this.#newerFields.get(previous)?.();
    const newer = before && trackFields(before, content);
    const entry = [content, ...receipts, ...markers] as const;
    const preserving = newer && this.#encodeWithNewerFields(entry, newer);
    const bytes = preserving ?? this.#encode('state', entry);
    if (stored === undefined) this.#requireRoundTrip(state, bytes);
    if (newer !== undefined && preserving !== undefined) this.#newerFields.set(bytes, () => newer);
    return bytes;
  }

  /** Encodes the tombstone that replaces a deleted state until its cleanup has finished. */
  encodeTombstone({ receipts, reminders }: Tombstone, markers: Markers = noMarkers): Uint8Array {
    return this.#encode('state', [
      undefined,
      [tombstoneMarker, ...reminders].join(' '),
      ...receipts,
      ...markers,
    ]);
  }

  /** Decodes a tombstone. Returns undefined if the value is not one. */
  decodeTombstone(value: Uint8Array): Tombstone | undefined {
    try {
      const stored = this.#readWithMarkers(value);
      this.#decodeCache.set(value, stored);
      const [content, first = ''] = stored;
      const [mark, ...reminders] = first.split(' ');
      if (content !== undefined || mark !== tombstoneMarker) return undefined;
      const [, ...receipts] = withoutMarkers(stored);
      return { receipts, reminders };
    } catch {
      // The decoding error is reported later, when the state itself is read.
      return undefined;
    }
  }

  /**
   * Logs once that a snapshot can't be encoded. Otherwise the problem would go unnoticed until the events
   * reach the size limit and writes fail.
   */
  warnSnapshotFailed(error: ActorError): void {
    if (this.#hasWarnedOfSnapshot) return;
    this.#hasWarnedOfSnapshot = true;
    this.#options.logger.warn(
      { err: error },
      'failed to write a snapshot, so events are accumulating; use plain data in the state, or define "stored" to encode it',
    );
  }

  encodeEvent({ event, receipt }: KeptEvent, markers: Markers = noMarkers): Uint8Array {
    return this.#encode('event', receipt === undefined ? [event, ...markers] : [event, receipt, ...markers]);
  }

  /**
   * Encodes a value that is stored outside a state. {@link StateFormat.decodeEvent} decodes it.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE
   */
  encodePayload(value: unknown): Uint8Array {
    return this.#encode('payload', [value]);
  }

  /** Encodes the content of a snapshot, an event or an item together with its keys and markers. */
  encodeEntry(root: EncodingPurpose['root'], entry: StoredEntry): Uint8Array {
    return this.#encode(root, entry);
  }

  /** Decodes a snapshot, an event or an item as it is stored: with its markers, and without migrating it. */
  decodeEntry(stored: Uint8Array): StoredEntry {
    return this.#readWithMarkers(stored);
  }

  /** Returns the outbox marker of a snapshot or an event, or undefined if it has none or can't be decoded. */
  readOutboxMarker(part: Uint8Array, onDamaged?: () => void): string | undefined {
    try {
      const stored = this.#readWithMarkers(part);
      this.#decodeCache.set(part, stored);
      const [, ...entries] = stored;
      return entries.findLast((text) => text.startsWith(outboxMarkerPrefix));
    } catch {
      // The decoding error is reported later, when the state itself is read.
      onDamaged?.();
      return undefined;
    }
  }

  /**
   * Returns a round-trip copy of a value, and its encoded size.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE
   */
  copy<T>(value: T): { readonly copy: T; readonly bytes: number } {
    const bytes = this.encodePayload(value);
    return { copy: this.#decode('event', bytes)[0] as T, bytes: bytes.length };
  }

  /**
   * Returns a deep copy of a state, as a load would restore it.
   * @throws any error of {@link StateFormat.encode} or of `stored`.
   */
  copyState(state: unknown): unknown {
    return this.replay(this.encode({ state, receipts: [] }), [], () => undefined).state;
  }

  /**
   * Returns the state after applying a stored event.
   * @throws any error of `apply`.
   */
  applyEvent(state: unknown, event: Uint8Array): unknown {
    return this.#options.apply?.(state, this.decodeEvent(event)) ?? state;
  }

  /**
   * Returns the event as a later load would restore it. A class instance loses its methods when it is stored,
   * so an `apply` that relies on them then fails immediately instead of on the next activation.
   */
  eventAsRestored({ event }: KeptEvent, bytes: Uint8Array): unknown {
    if (typeof event !== 'object' || event === null) return event;
    const isPlain = Array.isArray(event) || Object.getPrototypeOf(event) === Object.prototype;
    return isPlain ? event : this.#decode('event', bytes)[0];
  }

  /** Decodes a stored event, and migrates it to the current version. */
  decodeEvent(stored: Uint8Array): unknown {
    return this.#decode('event', stored)[0];
  }

  /**
   * Returns the state that results from applying the events to the snapshot.
   * @param onSnapshot - called with the decoded snapshot, if there is one, before any event is applied
   */
  replay(
    value: Uint8Array | undefined,
    events: readonly Uint8Array[],
    initial: () => unknown,
    onSnapshot?: (state: unknown) => void,
  ): KeptState {
    const { apply, stored } = this.#options;
    const tombstone = value && this.decodeTombstone(value);
    const isNew = value === undefined || tombstone !== undefined;
    const [saved, ...receipts]: StoredEntry = isNew
      ? [undefined, ...(tombstone?.receipts ?? [])]
      : this.#decode('state', value, initial);
    let state = saved;
    // An entity that saved `undefined` and recorded nothing since restarts with its initial state.
    const isEmptyState = saved === undefined && stored === undefined && events.length === 0;
    if (isNew || isEmptyState) state = initial();
    else if (stored !== undefined) state = stored.decode(saved as never);
    if (!isNew && !isEmptyState) onSnapshot?.(state);
    for (const bytes of events) {
      const [event, ...receipt] = this.#decode('event', bytes);
      state = apply?.(state, event) ?? state;
      receipts.push(...receipt);
    }
    return { state, receipts };
  }

  /** Throws if the state would lose its methods. Only the first state of each class is checked. */
  #requireRoundTrip(state: unknown, bytes: Uint8Array): void {
    if (typeof state !== 'object' || state === null) return;
    const prototype = (Object.getPrototypeOf(state) ?? Object.prototype) as object;
    if (!this.#roundTripErrors.has(prototype))
      this.#roundTripErrors.set(prototype, this.#checkRoundTrip(state, bytes));
    const refusal = this.#roundTripErrors.get(prototype);
    if (refusal !== undefined) throw refusal;
  }

  #checkRoundTrip(state: object, bytes: Uint8Array): ActorError | undefined {
    const loss = findLostMethods(state, this.#decode('state', bytes)[0], 'state');
    if (loss?.path === 'state') return lostMethodsError(loss);
    // A nested object that loses its methods is only a warning, because the actor may recreate it on each
    // activation.
    if (loss !== undefined)
      this.#options.logger.warn(loss, 'part of a state will be restored without its methods');
    return undefined;
  }

  /**
   * Validates and encodes a state, an event or a payload. Every write uses this method, so all stores reject
   * the same values with the same error.
   */
  #encode(root: EncodingPurpose['root'], stored: StoredEntry, newerFields = ''): Uint8Array {
    const { serializer } = this.#options;
    const { oldestReaderVersion, version } = this.#upgrade;
    const purpose = { root, verb: 'stored' } as const;
    const isBuiltIn = serializer instanceof Msgpack || serializer instanceof TaggedJson;
    const problem = findProblem(stored[0], storedValueLimits, purpose);
    if (problem !== undefined && (isBuiltIn || !this.#canSerializerRestore(stored[0], problem.path, purpose)))
      throw unstorableError(stored[0], problem, purpose);
    try {
      const marks =
        oldestReaderVersion < version || newerFields !== ''
          ? [`${readableSinceMarker} ${oldestReaderVersion} ${version}${newerFields}`]
          : [];
      const encoded = serializer.encode([...stored, ...marks]);
      // Copy the output of a custom serializer, because it may reuse its buffer.
      return withVersion({ version, bytes: isBuiltIn ? encoded : new Uint8Array(encoded) });
    } catch (error) {
      const isRejected = isActorError(error, 'ACTOR_NOT_SERIALIZABLE');
      if (isActorError(error) && !isRejected) throw error;
      // Build a new error from the state, event or payload itself. The serializer was given that value
      // wrapped in an array, so the path in the serializer's own error would be misleading.
      const limits = { ...storedValueLimits, elementsMax: defaultRemotingLimits.elementsMax };
      throw notSerializable(stored[0], isRejected ? (error.cause ?? error) : error, limits, purpose);
    }
  }

  /**
   * Returns true if the custom serializer can encode and restore the value at `path`, which the built-in
   * serializers would reject.
   */
  #canSerializerRestore(content: unknown, path: string, purpose: EncodingPurpose): boolean {
    const { serializer } = this.#options;
    try {
      const [copy] = serializer.decode(serializer.encode([content])) as StoredEntry;
      return findProblem(copy, storedValueLimits, purpose)?.path === path;
    } catch {
      return false;
    }
  }

  /** Returns the oldest application version that can read the stored data. */
  #oldestReaderVersion(stored: Uint8Array, version: number): number {
    const [mark, since, writer] = String(this.#readWithMarkers(stored).at(-1)).split(' ');
    return mark === readableSinceMarker && Number(writer) === version ? Number(since) : version;
  }

  #readWithoutMarkers(stored: Uint8Array): StoredEntry {
    return withoutMarkers(this.#readWithMarkers(stored));
  }

  #readWithMarkers(stored: Uint8Array): StoredEntry {
    const seen = this.#decodeCache.get(stored);
    if (seen !== undefined) {
      // Remove the value from the cache, because the caller passes it to the actor, which may mutate it.
      this.#decodeCache.delete(stored);
      return seen;
    }
    const { bytes } = readVersion(stored);
    const content = this.#reader.decode(asBuffer(bytes), 0, bytes.length);
    if (isStoredEntry(content)) return content;
    throw storageCorrupt('a stored state or event of an entity has an invalid format');
  }

  /** @param initial - creates the initial state. Pass it for a snapshot that a later one may replace. */
  #decode(
    kind: 'state' | 'event',
    stored: Uint8Array,
    initial?: () => unknown,
  ): [content: unknown, ...receipts: string[]] {
    const entry = this.#readWithMarkers(stored);
    const { version } = readVersion(stored);
    const newer = kind === 'state' ? this.#readNewerFields(entry, version) : undefined;
    // The fields are decoded again when they are needed, because the actor may mutate this copy.
    if (
      initial !== undefined &&
      Math.max(version, newer?.version ?? 0) > this.#upgrade.version &&
      !this.#newerFields.has(stored)
    )
      this.#newerFields.set(stored, () => this.#findNewerFields(stored, initial));
    const [content, ...receipts] = withoutMarkers(entry);
    return [this.#upgrade.apply(kind, content, version, newer), ...receipts];
  }

  /** Returns the fields of a snapshot that may belong to a newer application version. */
  #findNewerFields(snapshot: Uint8Array, initial: () => unknown): NewerFields {
    const entry = this.#readWithMarkers(snapshot);
    const { version } = readVersion(snapshot);
    const listed = this.#readNewerFields(entry, version) ?? { version, fields: [] };
    if (version <= this.#upgrade.version) return listed;
    const unknown = findUnknownFields(entry[0], this.#initialContent(initial));
    return { ...listed, fields: [...listed.fields.filter(({ isDropped }) => isDropped), ...unknown] };
  }

  #initialContent(initial: () => unknown): unknown {
    const { stored } = this.#options;
    try {
      return stored === undefined ? initial() : stored.encode(initial());
    } catch {
      // An entity that has a stored state doesn't need the initial one. All its fields are then tracked.
      return undefined;
    }
  }

  #readNewerFields(entry: StoredEntry, version: number): NewerFields | undefined {
    const [, writer, text] = (entry.length > 1 && newerFieldsPattern.exec(entry.at(-1) as string)) || [];
    if (text === undefined || Number(writer) !== version) return undefined;
    return decodeNewerFields(new TaggedJson(this.#options.ref), text, entry[0]);
  }

  /** Returns undefined if the fields can't be stored. They must not make a save fail that would succeed without them. */
  #encodeWithNewerFields(entry: StoredEntry, newer: NewerFields): Uint8Array | undefined {
    const { logger, valueMaxBytes = Infinity } = this.#options;
    try {
      const bytes = this.#encode('state', entry, ` ${encodeNewerFields(newer)}`);
      if (bytes.length <= valueMaxBytes) return bytes;
      throw new RangeError(`the state would exceed the store's limit of ${valueMaxBytes} bytes`);
    } catch (err) {
      logger.warn({ err }, 'failed to preserve the fields of a newer application version');
      return undefined;
    }
  }
}

/**
 * Returns the error for a value that can't be stored. If the whole state is a class instance, the error names
 * the methods that it would lose.
 */
function unstorableError(
  content: unknown,
  problem: SerializationProblem,
  purpose: EncodingPurpose,
): ActorError {
  const isState = purpose.root === 'state' && problem.path === '';
  if (!isState || typeof content !== 'object' || content === null || objectKind(content) !== 'other')
    return toNotSerializableError(problem, purpose);
  const methods = methodsOf(content);
  if (methods.length === 0) return toNotSerializableError(problem, purpose);
  return lostMethodsError({ path: 'state', className: content.constructor.name, methods });
}

function lostMethodsError({ path, className, methods }: LostMethods): ActorError {
  const why = `The state is an instance of ${className}, which would be restored as a plain object, without ${methods.slice(0, 3).join(', ')}. Define "stored" next to "state" to encode it, or use plain data. Put what should not be saved into "local".`;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', why, { details: { path, className, methods } });
}
