// Finds the first value in a payload that sending it to another node would change or reject, such as a class instance
// or a function. It runs for most local messages to entities, and also notes binary data, which saves a second pass. It
// copies nothing, reads each field once, and enters no class instance, so it calls no instance's getters or `toJSON`.

import { isActorError } from '@actor/core';
import { dataKind, isSubclass, objectKind } from '@actor/core/internal';
import type { PayloadLimits } from './msgpack-format.ts';

/** The error classes that a link restores, besides `ActorError`. */
const builtInErrors: ReadonlySet<unknown> = new Set([
  ...[Error, AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError],
]);

/** Returns true for an object that is not plain data, but arrives as an instance of the same class. */
function keepsItsClass(value: object): boolean {
  if (objectKind(value) === 'regexp') return !isSubclass(value);
  return isActorError(value) || builtInErrors.has(value.constructor);
}

/** Searches one payload. */
export class NonPlainSearch {
  /** True if the search has passed a typed array, a `DataView` or an `ArrayBuffer`. */
  hasSeenBytes = false;
  readonly #depthMax: number;
  #valuesLeft: number;

  constructor({ depthMax, elementsMax }: PayloadLimits) {
    this.#depthMax = depthMax;
    this.#valuesLeft = elementsMax;
  }

  /**
   * Returns the path of the first such value, such as `.lines[0]`, or undefined if the payload would arrive unchanged.
   */
  find(payload: unknown): string | undefined {
    try {
      return this.#findIn(payload, 0);
    } catch {
      // A getter has thrown, which makes a link reject the payload.
      return '';
    }
  }

  #findIn(value: unknown, depth: number): string | undefined {
    if (typeof value !== 'object')
      return typeof value === 'function' || typeof value === 'symbol' ? '' : undefined;
    if (value === null) return undefined;
    // The limits of a link also end the search in a payload that contains itself.
    if (depth > this.#depthMax || this.#valuesLeft < 0) return '';
    // Checking `constructor` identifies a plain object several times faster than `dataKind` does.
    switch (value.constructor === Object ? 'object' : dataKind(value)) {
      case 'object':
        return this.#findInFields(value, depth + 1);
      case 'array':
        return this.#findInItems(value as unknown[], depth + 1);
      case 'map':
        return (
          this.#findInMembers((value as Map<unknown, unknown>).keys(), '.keys()', depth + 1) ??
          this.#findInMembers((value as Map<unknown, unknown>).values(), '.values()', depth + 1)
        );
      case 'set':
        return this.#findInMembers(value as Set<unknown>, '.values()', depth + 1);
      case 'leaf':
        this.hasSeenBytes ||= 'byteLength' in value;
        return undefined;
      case 'ref':
        return undefined;
      case 'opaque':
        return keepsItsClass(value) ? undefined : '';
    }
  }

  #findInFields(fields: object, depth: number): string | undefined {
    for (const key in fields) {
      this.#valuesLeft -= 1;
      const found = this.#findIn((fields as Readonly<Record<string, unknown>>)[key], depth);
      if (found !== undefined) return `.${key}${found}`;
    }
    return undefined;
  }

  #findInItems(items: readonly unknown[], depth: number): string | undefined {
    this.#valuesLeft -= items.length;
    if (this.#valuesLeft < 0) return '';
    for (let at = 0; at < items.length; at += 1) {
      const found = this.#findIn(items[at], depth);
      if (found !== undefined) return `[${at}]${found}`;
    }
    return undefined;
  }

  #findInMembers(members: Iterable<unknown>, step: string, depth: number): string | undefined {
    for (const member of members) {
      this.#valuesLeft -= 1;
      const found = this.#findIn(member, depth);
      if (found !== undefined) return step + found;
    }
    return undefined;
  }
}
