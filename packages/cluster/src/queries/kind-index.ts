// The index of one kind as this program has it: makes the row of a state. Besides the program's lists there is one by id, of no fields.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { ActorError, type Migrations, type StateCodec } from '@actor/core';
import {
  type IndexRow,
  type IndexValue,
  isRowStamp,
  messageOf,
  optionRules as rules,
  OptionTable,
  rowMaxBytes,
  shown,
  versionAfter,
} from '@actor/core/plugin';
import { placeOf } from './places.ts';
import type { AnyFields, IndexOptions } from './query.ts';
import { checksumOf, stampName } from './row-stamp.ts';

export type List = readonly string[];

const listsMax = 8;
export const listFieldsMax = 4;
/** A program may make up names of fields. */
const seenMax = 1_000;
const fieldName = rules.matching(/^(?!id$)[\p{L}\p{N}_$.-]{1,64}$/u, 'the name of a field other than "id"');

export const indexOptions: OptionTable<IndexOptions<unknown, AnyFields>> = new OptionTable(
  {
    fields: { rule: rules.callable, required: true },
    lists: { rule: rules.listOf(rules.listOf(fieldName)), default: [] },
    readsPlainData: { rule: rules.flag, default: false },
  },
  {
    together: ({ lists }) => ({
      lists: lists.length > listsMax && `has ${lists.length} lists, and may have ${listsMax}`,
      ...Object.fromEntries(lists.map((list, at) => [`lists[${at}]`, faultOf(list, lists.slice(0, at))])),
    }),
  },
);

function faultOf(list: List, earlier: readonly List[]): string | false {
  if (list.length === 0 || list.length > listFieldsMax)
    return `must have 1 to ${listFieldsMax} fields, not ${list.length}`;
  if (new Set(list).size < list.length) return 'names a field twice';
  return earlier.some((other) => nameOf(other) === nameOf(list)) && 'is there twice';
}

/** Returns the name under which stores keep the list. */
export const nameOf = (list: List): string => (list.length === 0 ? 'id' : list.join());

/** No kind has a "/". */
export const idOf = (key: string): string => key.slice(key.indexOf('/') + 1);

/** The parts of an actor's definition that decide what a stored state comes back as. */
interface IndexedActor {
  readonly migrate?: Migrations | undefined;
  readonly stored?: unknown;
  readonly apply?: unknown;
  readonly state?: unknown;
}

/** Returns the source text of each function that takes part in loading a state. */
function sourcesOf({ migrate = {}, stored, apply, state }: IndexedActor): string[] {
  const { encode, decode } = (stored ?? {}) as Partial<StateCodec<unknown>>;
  const steps = Object.values(migrate).flatMap((step) => [step.state, step.event, step.additive]);
  return [state, apply, encode, decode, ...steps].map(String);
}

export class KindIndex {
  readonly lists: readonly List[];
  /** With the list by id, the shortest first. */
  readonly allLists: readonly List[];
  /** The version of the states that `fields` is called with. */
  readonly stateVersion: number;
  /** Whether the actor has `stored`, which may leave out any part of a state. */
  readonly hasStateCodec: boolean;
  /** Whether `fields` gives the same for a state in memory as for that state after a load. */
  readonly readsPlainData: boolean;
  /** The name of the field that marks the rows of this index definition. */
  readonly stamp: string;
  readonly #fields: (state: unknown) => unknown;
  readonly #named: readonly (readonly [name: string, list: List])[];
  readonly #listed: readonly string[];
  #names: readonly string[] | undefined;
  /** The fields that any row of this process has had. */
  readonly #seen = new Set<string>();

  constructor(options: IndexOptions<unknown, AnyFields>, actor: IndexedActor = {}) {
    const { fields, lists, readsPlainData } = indexOptions.read(options);
    this.readsPlainData = readsPlainData;
    this.#fields = fields;
    this.lists = Object.freeze(lists.map((list) => Object.freeze([...list])));
    this.allLists = [[], ...this.lists.toSorted((one, other) => one.length - other.length)];
    this.#named = this.allLists.map((list) => [nameOf(list), list]);
    this.stateVersion = versionAfter(actor.migrate);
    this.hasStateCodec = actor.stored !== undefined;
    const listNames = this.#named.map(([name]) => name).toSorted();
    this.stamp = stampName(this.stateVersion, String(fields), [...sourcesOf(actor), ...listNames]);
    this.#listed = [...new Set(lists.flat())];
  }

  /** The fields that each row of this process has had; undefined before the first one. */
  get names(): readonly string[] | undefined {
    return this.#names;
  }

  /** They share nothing with the state. @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE naming the field that is wrong. */
  fieldsOf(state: unknown): AnyFields {
    const given = this.#call(state);
    const fields: Record<string, IndexValue> = {};
    if (this.#seen.size > seenMax) this.#seen.clear();
    for (const name of Object.keys(given)) {
      const value = indexValue(given[name]);
      if (name === 'id' || name === '__proto__' || isRowStamp(name))
        throw refused(`.${name}`, 'needs another name');
      if (value === undefined) throw refused(`.${name}`, notAValue(given[name]));
      fields[name] = value;
      this.#seen.add(name);
    }
    const lacks = (name: string): boolean => !Object.hasOwn(fields, name);
    const missing = this.#listed.find(lacks);
    if (missing !== undefined) throw refused('', `returns no "${missing}", which index.lists names`);
    this.#names ??= Object.keys(fields);
    if (this.#names.some(lacks)) this.#names = this.#names.filter((name) => !lacks(name));
    return fields;
  }

  /** Whether the rows of this index definition have a place in the list. */
  hasList(name: string): boolean {
    return this.#named.some(([own]) => own === name);
  }

  /** Returns the stored fields that this index definition computed, or undefined if they have to be computed from the state. */
  ownOf(stored: AnyFields): AnyFields | undefined {
    if (this.#names?.every((name) => Object.hasOwn(stored, name)) !== true) return undefined;
    const own = this.knownOf(stored);
    return stored[this.stamp] === checksumOf(own) ? own : undefined;
  }

  /** Returns the stored fields without stamps, and without those that only other application versions are known to have. */
  knownOf(stored: AnyFields): AnyFields {
    const known: Record<string, IndexValue> = {};
    for (const [name, value] of Object.entries(stored))
      if (this.#names === undefined ? !isRowStamp(name) : this.#seen.has(name)) known[name] = value;
    return known;
  }

  /** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE when the fields are too long. */
  rowOf(id: string, fields: AnyFields): IndexRow {
    // No spread: V8 is slow to add a property after one.
    const stamped: Record<string, IndexValue> = Object.assign({}, fields);
    stamped[this.stamp] = checksumOf(fields);
    const fitsStamp = fitsRow(stamped);
    if (!fitsStamp && !fitsRow(fields)) throw refused('', `returns more than ${rowMaxBytes} bytes as JSON`);
    const byId = placeOf([id]);
    const places: Record<string, Uint8Array> = {};
    for (const [name, list] of this.#named)
      places[name] = placeOf(
        list.map((field) => fields[field] ?? null),
        byId,
      );
    // A row at the size limit goes without a stamp, and its item is computed from the state.
    return { fields: fitsStamp ? stamped : fields, places };
  }

  #call(state: unknown): Readonly<Record<string, unknown>> {
    let given: unknown;
    try {
      given = this.#fields(state);
    } catch (error) {
      throw refused('', `has thrown: ${messageOf(error)}`, error);
    }
    if (given instanceof Promise) {
      given.catch(() => {});
      throw refused('', 'must return the fields at once, not a promise');
    }
    const fault = rules.object(given, shown);
    if (fault !== undefined) throw refused('', `must return an object, not ${shown(given)}`);
    return given as Readonly<Record<string, unknown>>;
  }
}

export function fitsRow(fields: AnyFields): boolean {
  // Most rows are far from the limit. JSON has at most 6 bytes for a character, and 40 for any other value and what is around it.
  let mostBytes = 2;
  for (const name in fields) {
    const value = fields[name];
    mostBytes += 40 + 6 * (name.length + (typeof value === 'string' ? value.length : 0));
  }
  return mostBytes <= rowMaxBytes || Buffer.byteLength(JSON.stringify(fields)) <= rowMaxBytes;
}

/** As it is kept; undefined for what can't be. -0 is 0, as for `===`: a state that is kept as JSON comes back so. */
export function indexValue(value: unknown): IndexValue | undefined {
  if (value === undefined || value === null) return null;
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : undefined;
  return isDate(value) && !Number.isNaN(value.getTime()) ? new Date(value.getTime()) : undefined;
}

/** Also of another realm, as in a test runner. */
export const isDate = (value: unknown): value is Date =>
  typeof value === 'object' && Object.prototype.toString.call(value) === '[object Date]';

export const notAValue = (value: unknown): string =>
  `must be null, a boolean, a finite number, a date or a text, not ${isDate(value) ? 'an invalid date' : shown(value)}`;

export const isSameValue = (one: IndexValue | undefined, other: IndexValue | undefined): boolean =>
  one === other || (isDate(one) && isDate(other) && one.getTime() === other.getTime());

export function areSame(ours: AnyFields, theirs: AnyFields): boolean {
  const names = Object.keys(ours);
  return (
    names.length === Object.keys(theirs).length &&
    names.every((name) => isSameValue(ours[name], theirs[name]))
  );
}

function refused(field: string, why: string, cause?: unknown): ActorError {
  const path = `index.fields${field}`;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', `${path} ${why}.`, { details: { path }, cause });
}
