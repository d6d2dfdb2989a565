// Migrates states and events that an earlier application version has stored.

import { ActorError, type Migrations } from '@actor/core';
import { readableSince, versionAfter } from '@actor/core/internal';
import { type NewerFields, restoreFields } from './newer-fields.ts';

/** The migration steps from each earlier state version to the current one. */
export class StateUpgrade {
  readonly version: number;
  /** The oldest state version whose application can still read the data that the current version writes. */
  readonly oldestReaderVersion: number;
  readonly #migrations: Migrations;

  constructor(migrations: Migrations = {}) {
    this.#migrations = migrations;
    this.version = versionAfter(migrations);
    this.oldestReaderVersion = readableSince(migrations);
  }

  /**
   * Checks that data of the given version can be read.
   * @throws {@link ActorError} ACTOR_SHARD_MOVING if the data needs a newer application version;
   * ACTOR_CONFIG_INVALID if the migration step from that version is missing.
   */
  requireReadable(version: number): void {
    const { version: known } = this;
    if (version > known) {
      const why = `its state was stored as version ${version} by a newer application, and this node reads only up to version ${known}`;
      throw new ActorError('ACTOR_SHARD_MOVING', why, { details: { version, known } });
    }
    if (version === known || this.#migrations[version] !== undefined) return;
    const path = `migrate.${version}`;
    const why = `${path}: its state was stored as version ${version}, and there is no migration step from that version`;
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path, version, known } });
  }

  /**
   * Returns the content migrated to the current version. A step may mutate its input.
   * @param newer - the fields that an older version has stored beside the state
   */
  apply(kind: 'state' | 'event', content: unknown, since: number, newer?: NewerFields): unknown {
    let upgraded = content;
    for (let version = since; version < this.version; version += 1) {
      const { [kind]: step, additive } = this.#migrations[version] ?? {};
      if (step === undefined) continue;
      // Copy the value first, because the step may mutate it.
      const before = additive === true ? withMissingFields(upgraded, undefined) : undefined;
      const after = (step as (old: unknown) => unknown)(upgraded) ?? upgraded;
      upgraded = additive === true ? withMissingFields(before, after) : after;
      if (additive === true && newer !== undefined && version < newer.version)
        restoreFields(newer, before, upgraded);
    }
    return upgraded;
  }
}

/**
 * Returns a deep copy of `value`, extended by the fields that only `more` has. Existing fields are never
 * overwritten.
 *
 * This matters after a rollback. The older application version keeps the fields that the newer one had added,
 * and saves them under its own version number. When the migration step later runs again, it must not reset
 * those fields to their defaults.
 */
function withMissingFields(value: unknown, more: unknown): unknown {
  if (Array.isArray(value)) {
    const others: readonly unknown[] = Array.isArray(more) ? more : [];
    return value.map((one, at) => withMissingFields(one, others[at]));
  }
  if (value instanceof Set)
    return new Set(withMissingFields([...value], more instanceof Set ? [...more] : []) as []);
  if (value instanceof Map) {
    const others: ReadonlyMap<unknown, unknown> = more instanceof Map ? more : new Map();
    return new Map(Array.from(value, ([key, one]) => [key, withMissingFields(one, others.get(key))]));
  }
  if (!isPlainObject(value)) return value;
  const others = isPlainObject(more) ? more : {};
  const own = Object.entries(value).map(([name, one]) => [name, withMissingFields(one, others[name])]);
  return { ...others, ...(Object.fromEntries(own) as object) };
}

const isPlainObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
