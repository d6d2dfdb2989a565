// The copy of a committed state that views read. It is ordinary frozen data, so a read passes through no proxy, and a
// write can't reach the committed state. Successive states share their unchanged subtrees, and so do their copies.
//
// Dates and bytes can't be frozen. A change to one lasts only until the next `read`.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { Draft } from './draft.ts';
import { plainCopy } from './plain-copy.ts';
import { copyLeaf, dataKind, type Fields, isBytes, isObject, setField } from './plain-data.ts';

const viewsOnlyRead = "A view can't change the state. Work on a copy, as with toSorted() or slice().";
/**
 * Marks a value that has no frozen copy for all reads to share: bytes, which can't be frozen, or a map or set that
 * holds bytes. Each `read` gets its own copy or read-only draft of such a value.
 */
const unshared = Symbol('unshared');
/**
 * A state with up to this many top-level fields gets getters that copy each field on first use. A larger one is
 * probably a dictionary, which getters would slow down.
 */
const lazyFieldsMax = 64;

/**
 * A replacement for a mutating method of a Date, Map or Set, which `Object.freeze` doesn't block. It is installed as an
 * own property, because a subclass would fail a comparison of prototypes.
 */
interface Guard {
  readonly name: string;
  readonly value: unknown;
}

/** Returns guards for the setters of dates, and a function that undoes their calls. */
function trackDates(): { readonly guards: readonly Guard[]; readonly undo: () => void } {
  const originalTimes = new Map<Date, number>();
  const setters = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'));
  const guards = setters.map((name) => ({
    name,
    value(this: Date, ...args: unknown[]): unknown {
      if (!originalTimes.has(this)) originalTimes.set(this, this.getTime());
      return Reflect.apply(Reflect.get(Date.prototype, name) as () => number, this, args);
    },
  }));
  const undo = (): void => {
    for (const [date, timeMs] of originalTimes) Date.prototype.setTime.call(date, timeMs);
    originalTimes.clear();
  };
  return { guards, undo };
}

const collectionGuards = ['add', 'clear', 'delete', 'set', 'getOrInsert', 'getOrInsertComputed'].map(
  (name) => ({
    name,
    value(this: Map<unknown, unknown>, key: unknown): unknown {
      if (name.startsWith('get') && this.has(key)) return this.get(key);
      throw new TypeError(viewsOnlyRead);
    },
  }),
);

function guarded(copy: object, guards: readonly Guard[]): object {
  for (const guard of guards) if (guard.name in copy) Object.defineProperty(copy, guard.name, guard);
  return Object.freeze(copy);
}

const draftOf = (value: unknown): unknown => new Draft(value, viewsOnlyRead).state;

export class FrozenCopy {
  readonly #committed: () => unknown;
  #copies: WeakMap<object, unknown> | undefined;
  #dates: ReturnType<typeof trackDates> | undefined;
  #readCount = 0;
  #readCountAtRelease = 0;

  constructor(committed: () => unknown) {
    this.#committed = committed;
  }

  /** Returns the copy of the committed state. It is valid until the next call. */
  read(): unknown {
    this.#readCount += 1;
    this.#dates?.undo();
    return this.#handOut(this.#committed(), true);
  }

  /** Returns the committed state as a read-only draft. Unlike frozen data, it can be wrapped in proxies. */
  readDraft(): unknown {
    return draftOf(this.#committed());
  }

  thaw(value: unknown): unknown {
    return plainCopy(value);
  }

  /** Frees the copy, unless it was read since the last call: a caller that reads after each write still needs it. */
  release(): void {
    if (this.#readCount === this.#readCountAtRelease) this.#copies = undefined;
    this.#readCountAtRelease = this.#readCount;
  }

  #handOut(value: unknown, isRoot = false): unknown {
    const copy = this.#copyOf(value, isRoot);
    if (copy !== unshared) return copy;
    return isBytes(value as object) ? copyLeaf(value as object) : draftOf(value);
  }

  #copyOf(value: unknown, isRoot = false): unknown {
    if (!isObject(value)) return value;
    const copies = (this.#copies ??= new WeakMap());
    let copy = copies.get(value);
    if (copy === undefined) copies.set(value, (copy = this.#createCopy(value, isRoot)));
    return copy;
  }

  #createCopy(value: object, isRoot: boolean): unknown {
    const copyAll = (items: Iterable<unknown>): unknown[] => [...items].map((item) => this.#copyOf(item));
    switch (dataKind(value)) {
      case 'object':
        return this.#createObjectCopy(value as Fields, isRoot);
      case 'array': {
        const items = copyAll(value as unknown[]);
        for (let at = 0; at < items.length; at += 1)
          if (items[at] === unshared) this.#defineGetter(items, at, (value as unknown[])[at]);
        return Object.freeze(items);
      }
      case 'map': {
        const map = value as Map<unknown, unknown>;
        const [keys, items] = [copyAll(map.keys()), copyAll(map.values())];
        if (keys.includes(unshared) || items.includes(unshared)) return unshared;
        return guarded(new Map(keys.map((key, at) => [key, items[at]])), collectionGuards);
      }
      case 'set': {
        const members = new Set(copyAll(value as Set<unknown>));
        return members.has(unshared) ? unshared : guarded(members, collectionGuards);
      }
      case 'leaf':
        return isBytes(value) ? unshared : guarded(copyLeaf(value), (this.#dates ??= trackDates()).guards);
      case 'ref':
      case 'opaque':
        return value;
    }
  }

  #createObjectCopy(fields: Fields, isRoot: boolean): object {
    const keys = Object.keys(fields);
    const isLazy = isRoot && keys.length <= lazyFieldsMax;
    const copy = {};
    for (const key of keys) {
      const field = isLazy && isObject(fields[key]) ? unshared : this.#copyOf(fields[key]);
      if (field === unshared) this.#defineGetter(copy, key, fields[key]);
      else setField(copy, key, field);
    }
    return Object.freeze(copy);
  }

  /** Defines a getter that looks up or creates the copy of a committed value, once for each `read`. */
  #defineGetter(holder: object, key: string | number, committed: unknown): void {
    let readCount = 0;
    let value: unknown;
    const get = (): unknown => {
      if (readCount !== this.#readCount) value = this.#handOut(committed);
      readCount = this.#readCount;
      return value;
    };
    Object.defineProperty(holder, key, { get, enumerable: true });
  }
}

/**
 * Wraps a function that should only read, so that it can't change the committed state that it is called with. If it
 * throws on the frozen copy, as `sort()` does, it runs again on a copy of its own.
 * @experimental
 */
export function withProtectedState<T>(read: (state: unknown) => T): (committed: unknown) => T {
  let current: unknown;
  const frozen = new FrozenCopy(() => current);
  return (committed) => {
    current = committed;
    try {
      return read(frozen.read());
    } catch {
      return read(plainCopy(committed));
    } finally {
      current = undefined;
    }
  };
}
