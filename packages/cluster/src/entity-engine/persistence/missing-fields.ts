// Warns in development if a stored state lacks a field of the initial state. The usual cause is a field that was
// added to `state` without a `migrate` step. The compiler says that the field is there, so the handlers fail with
// an error that doesn't point to the cause.

import type { Logger } from '@actor/core';

/** Returns true if `NODE_ENV` is `development` or not set, which is how most Node.js libraries read it. */
export function isDevelopment(): boolean {
  // oxlint-disable-next-line no-restricted-globals -- it only enables a log line
  return (process.env['NODE_ENV'] || 'development') === 'development';
}

/** Checks the stored states of one entity type, and warns once about each field. */
export class MissingFieldCheck {
  readonly #logger: Logger;
  /** The fields of the initial state that have not been reported yet. */
  #fields: readonly string[] | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** @param initial - creates an initial state. It is called only once, because it may be slow or have side effects. */
  check(key: string, stored: unknown, initial: () => unknown): void {
    if (!isPlainObject(stored)) return;
    this.#fields ??= fieldsOf(initial);
    const missing = this.#fields.filter((name) => !Object.hasOwn(stored, name));
    if (missing.length === 0) return;
    this.#fields = this.#fields.filter((name) => !missing.includes(name));
    const logger = this.#logger.child({ entity: key.slice(key.indexOf('/') + 1) });
    logger.warn(
      { key, fields: missing },
      'a stored state lacks fields of the initial state; if they are new, add a "migrate" step that sets them, or delete the development data',
    );
  }
}

function fieldsOf(initial: () => unknown): readonly string[] {
  try {
    const state = initial();
    return isPlainObject(state) ? Object.keys(state).filter((name) => state[name] !== undefined) : [];
  } catch {
    // An entity that has a stored state doesn't need the initial one, so it must still start.
    return [];
  }
}

export const isPlainObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
