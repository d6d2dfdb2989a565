// Converts any application value to JSON for display. Parts that are too large or can't be serialized are replaced by markers, and the rest
// is kept.

import { TaggedJson } from '@actor/core/plugin';
import type { Shown } from './questions.ts';

export const hiddenMarker: Shown = Object.freeze({ $hidden: true });
const depthMax = 32;
/**
 * The number of characters that each value counts against the size limit in addition to its content, as an
 * estimate for JSON punctuation.
 */
const perValueOverheadChars = 8;

/** Returns a JSON copy of the value with at most about `maxChars` characters. Never throws. */
export function toDisplayJson(value: unknown, maxChars: number): Shown {
  return new DisplayConverter(maxChars).convert(value, 0);
}

class DisplayConverter {
  readonly #taggedJson = new TaggedJson();
  readonly #ancestors = new Set<unknown>();
  /**
   * The maximum number of characters that are set aside while a list or object is converted. They are saved
   * for the values that follow it, so that one long list can't use up the whole size limit and hide the later
   * fields.
   */
  readonly #reservedChars: number;
  #remainingChars: number;

  constructor(maxChars: number) {
    this.#remainingChars = maxChars;
    this.#reservedChars = maxChars / 50;
  }

  convert(value: unknown, depth: number): Shown {
    this.#remainingChars -= perValueOverheadChars;
    if (typeof value === 'string') return this.#convertString(value);
    if (this.#ancestors.has(value)) return { $opaque: 'circular reference' };
    if (depth > depthMax) return { $opaque: 'nested too deeply' };
    // Hold back part of the size limit, so that one long list can't use it all and hide the fields after it.
    const reservedChars = Math.max(0, Math.min(this.#reservedChars, this.#remainingChars / 4));
    this.#remainingChars -= reservedChars;
    this.#ancestors.add(value);
    try {
      return this.#convertByType(value, depth + 1);
    } catch {
      return { $opaque: typeof value === 'object' ? className(value) : typeof value };
    } finally {
      this.#ancestors.delete(value);
      this.#remainingChars += reservedChars;
    }
  }

  #convertByType(value: unknown, depth: number): Shown {
    const convertChild = (item: unknown): Shown => this.convert(item, depth);
    if (Array.isArray(value)) return this.#convertList(value, value.length, convertChild);
    if (value instanceof Set) return { $set: this.#convertList(value, value.size, convertChild) };
    if (value instanceof Map)
      return {
        $map: this.#convertList(value, value.size, ([key, item]) => [convertChild(key), convertChild(item)]),
      };
    if (isPlainObject(value)) return this.#convertObject(value, convertChild);
    if (ArrayBuffer.isView(value) && value.byteLength > this.#remainingChars)
      return { $opaque: `${value.byteLength} bytes` };
    // Encode any other value as tagged JSON instead of walking the fields of a class instance. From the
    // fields of an object such as a timer or socket, most objects in the process are reachable.
    const text = new TextDecoder().decode(this.#taggedJson.encode(value));
    if (text.length > Math.max(this.#remainingChars, 100))
      return { $opaque: `${className(value)}, too large` };
    this.#remainingChars -= text.length;
    return JSON.parse(text) as unknown;
  }

  #convertString(text: string): string {
    const limit = Math.max(Math.floor(this.#remainingChars - this.#reservedChars), 100);
    this.#remainingChars -= Math.min(text.length, limit);
    return text.length <= limit ? text : `${text.slice(0, limit)}… (${text.length - limit} more characters)`;
  }

  #convertList<T>(values: Iterable<T>, size: number, convertChild: (item: T) => Shown): readonly Shown[] {
    const list: Shown[] = [];
    for (const item of values) {
      if (this.#remainingChars <= 0) return [...list, { $more: size - list.length }];
      list.push(convertChild(item));
    }
    return list;
  }

  #convertObject(value: Readonly<Record<string, unknown>>, convertChild: (item: unknown) => Shown): Shown {
    const keys = Object.keys(value).filter((key) => value[key] !== undefined);
    const entries: [string, Shown][] = [];
    for (const key of keys) {
      if (this.#remainingChars <= 0) {
        entries.push(['…', { $more: keys.length - entries.length }]);
        break;
      }
      entries.push([this.#convertString(key), convertChild(value[key])]);
    }
    const fields = Object.fromEntries(entries);
    // Wrap an object whose only key starts with `$`, so that application data can't be mistaken for a type tag.
    return entries.length === 1 && entries[0]?.[0].startsWith('$') === true ? { $object: fields } : fields;
  }
}

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

const className = (value: unknown): string =>
  String((value as object | null)?.constructor?.name ?? 'an object');
