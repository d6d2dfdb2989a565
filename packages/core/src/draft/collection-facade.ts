// Creates the facade of a drafted Map or Set, which is the object that the application sees. It is a real collection
// whose own, non-enumerable methods hide the built-in ones. A proxy would fail the brand checks of `node:assert`, and a
// subclass would fail its comparison of prototypes.

import { inspectFacade, inspectKey, partKey } from './part.ts';

/** The content of a facade. The values of a set are its keys. */
export interface Entries {
  size(): number;
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): boolean;
  clear(): void;
  /** Returns the members of a set as an ordinary set, which the caller must not change. */
  members(): object;
  /** Iterates over the keys, including those that are added meanwhile. */
  iterate<T>(select: (key: unknown) => T): IterableIterator<T>;
}

interface Facade {
  readonly [partKey]: Entries;
}
type Method = (this: Facade, ...args: never[]) => unknown;

/** The only real entry of a facade. It makes `structuredClone` throw, instead of returning an empty collection. */
const uncloneable = Symbol('a Map or Set of the state; use ctx.copy() to copy it');

function keys(this: Facade): IterableIterator<unknown> {
  return this[partKey].iterate((key) => key);
}

function entries(this: Facade): IterableIterator<unknown> {
  const content = this[partKey];
  return content.iterate((key) => [key, content.get(key)]);
}

const commonMethods: Record<string | symbol, Method> = {
  keys,
  entries,
  [inspectKey]: inspectFacade,
  has(key: unknown) {
    return this[partKey].has(key);
  },
  delete(key: unknown) {
    return this[partKey].delete(key);
  },
  clear() {
    this[partKey].clear();
  },
  forEach(visit: (value: unknown, key: unknown, collection: unknown) => void, self: unknown) {
    for (const key of keys.call(this)) visit.call(self, this[partKey].get(key), key, this);
  },
};

const mapMethods: Record<string | symbol, Method> = {
  [Symbol.iterator]: entries,
  values() {
    const content = this[partKey];
    return content.iterate((key) => content.get(key));
  },
  get(key: unknown) {
    return this[partKey].get(key);
  },
  set(key: unknown, value: unknown) {
    this[partKey].set(key, value);
    return this;
  },
  getOrInsert(key: unknown, value: unknown) {
    if (!this[partKey].has(key)) this[partKey].set(key, value);
    return this[partKey].get(key);
  },
  getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown) {
    if (!this[partKey].has(key)) this[partKey].set(key, compute(key));
    return this[partKey].get(key);
  },
};

const setMethods: Record<string | symbol, Method> = {
  [Symbol.iterator]: keys,
  values: keys,
  add(member: unknown) {
    this[partKey].set(member, member);
    return this;
  },
};
for (const name of [
  ...['union', 'intersection', 'difference', 'symmetricDifference'],
  ...['isSubsetOf', 'isSupersetOf', 'isDisjointFrom'],
]) {
  setMethods[name] = function (other: unknown) {
    const members = this[partKey].members();
    return (Reflect.get(members, name) as (other: unknown) => unknown).call(members, other);
  };
}

/** Describes the own properties of a facade. It omits the methods that this version of JavaScript lacks. */
function describe(
  prototype: object,
  methods: Record<string | symbol, Method>,
): [PropertyKey, PropertyDescriptor][] {
  const size = {
    get(this: Facade): number {
      return this[partKey].size();
    },
  };
  const names = Reflect.ownKeys(methods).filter((name) => name === inspectKey || name in prototype);
  return [
    ['size', size],
    ...names.map((name): [PropertyKey, PropertyDescriptor] => [name, { value: methods[name] }]),
  ];
}

const properties = {
  map: describe(Map.prototype, { ...commonMethods, ...mapMethods }),
  set: describe(Set.prototype, { ...commonMethods, ...setMethods }),
};

export function createCollectionFacade(kind: 'map' | 'set', content: Entries): object {
  const facade = kind === 'map' ? new Map().set(uncloneable, undefined) : new Set().add(uncloneable);
  Object.defineProperty(facade, partKey, { value: content });
  for (const [name, property] of properties[kind]) Object.defineProperty(facade, name, property);
  // Otherwise `map[key] = value` would be lost silently.
  return Object.preventExtensions(facade);
}
