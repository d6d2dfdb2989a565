// The data records of an export file, and their validation. This is a stored format, which
// docs/internals/storage-formats.md describes. The records that frame a file are in `@actor/core`.

import { isRecord } from '@actor/core/internal';
import { isEntityId } from '../../entity-engine/context/entity-address.ts';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';

/** An application value: as tagged JSON, or as the bytes of a serializer if JSON can't hold it. */
export interface ExportedValue {
  readonly value?: unknown;
  readonly serializer?: string | undefined;
  /** The serializer's output, in base64. */
  readonly bytes?: string | undefined;
}

/** A snapshot or an event. */
export interface ExportedPart extends ExportedValue {
  /** The application's state version. It is omitted if it is 1. */
  readonly version?: number | undefined;
  /** The deduplication keys, and the markers that are stored among them. */
  readonly keys?: readonly string[] | undefined;
}

export interface EntityRecord extends EntityKey {
  readonly record: 'entity';
  readonly state?: ExportedPart | undefined;
  /** The events since the snapshot. */
  readonly events?: readonly ExportedPart[] | undefined;
  /** An array of stored reminders, each with its `name`. */
  readonly reminders?: ExportedValue | undefined;
  /** Present if the entity may have `item` or `keys` records. */
  readonly items?:
    | {
        readonly appended?: Readonly<Record<string, number>> | undefined;
        readonly keys?:
          | { readonly windows: readonly number[]; readonly last?: string | undefined }
          | undefined;
      }
    | undefined;
}

export const hasState = ({ state, events = [] }: EntityRecord): boolean =>
  state !== undefined || events.length > 0;

/** An event that a snapshot has replaced, and that the store has retained. */
export interface EventRecord extends EntityKey, ExportedPart {
  readonly record: 'event';
}

export interface ItemRecord extends EntityKey, ExportedValue {
  readonly record: 'item';
  readonly collection: string;
  readonly key: string;
  readonly version?: number | undefined;
}

/** An item of the archive of deduplication keys. See collections/item-names.ts. */
export interface KeysRecord extends EntityKey {
  readonly record: 'keys';
  readonly name: string;
  readonly hashes: string;
}

interface RememberedRecord extends EntityKey {
  readonly record: 'remembered';
}

/** The hashed deduplication keys of one recently deleted entity, whose id is not stored. */
export interface DeletedKeysRecord {
  readonly record: 'deleted-keys';
  readonly type: string;
  readonly shard: number;
  readonly shards: number;
  readonly atMs: number;
  readonly hashes: readonly string[];
}

/** The stored reply to a reliable ask. It can outlast its entity, whose id is then not stored. */
export interface ReplyRecord extends ExportedValue {
  readonly record: 'reply';
  readonly type: string;
  /** The hash of the entity's key. */
  readonly entity: string;
  /** The hash of the deduplication key. */
  readonly key: string;
  readonly expiresMs: number;
}

/** An outbox message or a dead letter. `type` and `id` name the sender, or the receiver if the sender is no entity. */
export interface MessageRecord extends EntityKey, ExportedValue {
  readonly record: 'message';
  readonly messageId: string;
  readonly sender: string;
  readonly receiver: string;
  readonly sentMs: number;
}

export type DataRecord =
  | EntityRecord
  | EventRecord
  | ItemRecord
  | KeysRecord
  | RememberedRecord
  | DeletedKeysRecord
  | ReplyRecord
  | MessageRecord;

/** Returns the problem of a value, as a sentence that starts with its path. */
type Rule = (value: unknown, path: string) => string | undefined;
type Fields = Readonly<Record<string, Rule>>;

const that =
  (isValid: (value: unknown) => boolean, expected: string): Rule =>
  (value, path) =>
    isValid(value) ? undefined : `"${path}" ${value === undefined ? 'is missing' : `must be ${expected}`}`;
const matching = (pattern: RegExp, expected: string): Rule =>
  that((value) => typeof value === 'string' && pattern.test(value), expected);
const optional =
  (rule: Rule): Rule =>
  (value, path) =>
    value === undefined ? undefined : rule(value, path);
const listOf =
  (rule: Rule): Rule =>
  (value, path) =>
    that(Array.isArray, 'an array')(value, path) ??
    (value as unknown[]).map((one, at) => rule(one, `${path}[${at}]`)).find(Boolean);

/** Rejects unknown fields too, because a misspelled field would otherwise lose its data. */
const objectOf =
  (fields: Fields): Rule =>
  (value, path) => {
    if (!isRecord(value)) return that(isRecord, 'an object')(value, path);
    const pathOf = (name: string): string => (path === '' ? name : `${path}.${name}`);
    const unknown = Object.keys(value).find((name) => !Object.hasOwn(fields, name));
    if (unknown !== undefined) return `"${pathOf(unknown)}" is not a known field`;
    if ('value' in fields && !('value' in value) && value['bytes'] === undefined)
      return `"${pathOf('value')}" is missing`;
    for (const [name, rule] of Object.entries(fields)) {
      const problem = rule(value[name], pathOf(name));
      if (problem !== undefined) return problem;
    }
    return undefined;
  };

const anything: Rule = () => undefined;
const text = that((value) => typeof value === 'string', 'a string');
const integer = that(Number.isSafeInteger, 'an integer');
const version = optional(that((value) => value === Number(value) >>> 0 && value !== 0, 'a positive integer'));
const address = that(
  (value) =>
    typeof value === 'string' && /^(\$dead$|[^/$][^/]*\/)/.test(value) && Buffer.byteLength(value) <= 2_048,
  'of the form "type/id"',
);
const valueFields = { value: anything, serializer: optional(text), bytes: optional(text) };
const partFields = { ...valueFields, version, keys: optional(listOf(text)) };
const entityFields = {
  record: text,
  type: text,
  id: that((id) => isEntityId(id as string), 'a well-formed string of at most 1,024 bytes'),
};
const counters = that(
  (value) => isRecord(value) && Object.values(value).every(Number.isSafeInteger),
  'an object of integers',
);

const recordRules: Readonly<Record<DataRecord['record'], Rule>> = {
  entity: objectOf({
    ...entityFields,
    state: optional(objectOf(partFields)),
    events: optional(listOf(objectOf(partFields))),
    reminders: optional(objectOf(valueFields)),
    items: optional(
      objectOf({
        appended: optional(counters),
        keys: optional(objectOf({ windows: listOf(integer), last: optional(text) })),
      }),
    ),
  }),
  event: objectOf({ ...entityFields, ...partFields, recordedMs: anything }),
  item: objectOf({
    ...entityFields,
    ...valueFields,
    version,
    collection: matching(/^[\w-]{1,64}$/, '1 to 64 letters, digits, "-" or "_"'),
    key: text,
  }),
  keys: objectOf({
    ...entityFields,
    name: matching(/^[kr][\w-]{1,100}$/, 'a name that an export wrote'),
    hashes: text,
  }),
  remembered: objectOf(entityFields),
  'deleted-keys': objectOf({
    record: text,
    type: text,
    shard: integer,
    shards: integer,
    atMs: that(Number.isFinite, 'a number'),
    hashes: listOf(text),
  }),
  reply: objectOf({
    record: text,
    type: text,
    entity: matching(/^[\da-f]{16}$/, 'a hash that an export wrote'),
    key: matching(/^[\w-]{1,100}$/, 'a hash that an export wrote'),
    expiresMs: that(
      (ms) => Number.isInteger(ms) && Number(ms) > 0 && Number(ms) < 2 ** 48,
      'a time in milliseconds',
    ),
    ...valueFields,
  }),
  message: objectOf({
    ...entityFields,
    ...valueFields,
    messageId: matching(/^[\w-]{1,32}$/, '1 to 32 letters, digits, "-" or "_"'),
    sender: text,
    receiver: address,
    sentMs: integer,
  }),
};

/** @throws TypeError that names the first invalid field. */
export function requireRecord(value: unknown): DataRecord {
  const name = String(isRecord(value) ? value['record'] : undefined);
  const problem = Object.hasOwn(recordRules, name)
    ? recordRules[name as DataRecord['record']](value, '')
    : `"record" must be one of ${Object.keys(recordRules).join(', ')}`;
  if (problem !== undefined) throw new TypeError(problem);
  return value as DataRecord;
}

const isReminder = (value: unknown): boolean =>
  isRecord(value) &&
  ['name', 'token', 'message'].every((field) => typeof value[field] === 'string') &&
  typeof value['bytes'] === 'number' &&
  isRecord(value['course']) &&
  Number.isFinite(value['course']['dueMs']);

/** @throws TypeError unless the value is an array of stored reminders. */
export function requireReminders(value: unknown): void {
  const rule = listOf(that(isReminder, 'a reminder with name, token, message, bytes and course.dueMs'));
  const problem = rule(value, 'reminders.value');
  if (problem !== undefined) throw new TypeError(problem);
}
