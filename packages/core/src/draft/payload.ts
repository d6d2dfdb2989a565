// Isolates a handler from objects that other code holds. A timer's message and a schema's output bypass the serializer, so
// their data is copied, as if it had come from another node. An object with methods or getters may have private data that a
// copy would lack. It is borrowed instead: the handler gets the original, and the state gets its plain data.

import { prototypesOf } from '../values/hidden-content.ts';
import { objectKind, typeTag, usesToJson } from '../values/object-kind.ts';
import { partOf } from './part.ts';
import { plainCopy } from './plain-copy.ts';
import { copyLeaf, dataKind, type Fields, isObject } from './plain-data.ts';

export class Payload {
  /** The value that the handler gets. */
  readonly value: unknown;
  #copiedInstances: Set<object> | undefined;
  #borrowed: Set<object> | undefined;
  /** The borrowed objects whose children are not in `#borrowed` yet. */
  #unvisited: object[] | undefined;

  constructor(sent: object) {
    const root = (this.value = this.#copyShallow(sent));
    if (root === sent) return;
    let copies: Map<object, object> | undefined;
    const unfilled = [root];
    const copyOf = (value: object): object => {
      let copy = (copies ??= new Map<object, object>().set(sent, root)).get(value);
      if (copy !== undefined) return copy;
      copies.set(value, (copy = this.#copyShallow(value)));
      if (copy !== value) unfilled.push(copy);
      return copy;
    };
    for (const copy of unfilled) replaceChildren(copy, copyOf);
  }

  /**
   * Converts the top level of a class instance to plain data, as sending it to another node would. Returns the instance
   * itself if it is not from this payload, or has no form that can be stored.
   */
  toPlain(instance: object): unknown {
    if (this.#copiedInstances?.has(instance) !== true && !this.#isBorrowed(instance)) return instance;
    const kind = objectKind(instance);
    const json = usesToJson(instance, kind) ? instance.toJSON() : instance;
    if (json !== instance) return isObject(json) ? this.#borrow(json) : json;
    const hasFields = Object.keys(instance).length > 0;
    if (kind === 'array') return [...(instance as unknown[])];
    if (kind === 'set') return new Set(instance as Set<unknown>);
    if (kind === 'map' && !hasFields) return new Map(instance as Map<unknown, unknown>);
    if (kind === 'date' || kind === 'array-buffer') return copyLeaf(instance);
    if (kind !== 'other' || typeof (instance as Fields)['then'] === 'function') return instance;
    // An instance with methods and no public fields may keep its content private.
    return hasFields || !prototypesOf(instance).some(hasMethods) ? { ...instance } : instance;
  }

  /** Returns the fields of a DTO that was copied for the handler, and any other value as it is. */
  fieldsOf(value: object): object {
    return this.#copiedInstances?.has(value) === true ? { ...value } : value;
  }

  /** Returns a shallow copy, or the value itself if it is a ref or must be borrowed. */
  #copyShallow(value: object): object {
    if (partOf(value) !== undefined) return plainCopy(value);
    switch (dataKind(value)) {
      case 'object':
        return hasOnlyData(value) ? { ...value } : this.#borrow(value);
      case 'array':
        return (value as unknown[]).slice();
      case 'map':
        return new Map(value as Map<unknown, unknown>);
      case 'set':
        return new Set(value as Set<unknown>);
      case 'leaf':
        return isSharedMemory(value) ? this.#borrow(value) : copyLeaf(value);
      case 'ref':
        return value;
      case 'opaque': {
        if (!isDataInstance(value)) return this.#borrow(value);
        const copy = Object.setPrototypeOf({ ...value }, Reflect.getPrototypeOf(value)) as object;
        (this.#copiedInstances ??= new Set()).add(copy);
        return copy;
      }
    }
  }

  #borrow(value: object): object {
    if (this.#borrowed?.has(value) !== true) (this.#unvisited ??= []).push(value);
    (this.#borrowed ??= new Set()).add(value);
    return value;
  }

  #isBorrowed(value: object): boolean {
    return this.#allBorrowed()?.has(value) === true;
  }

  #allBorrowed(): ReadonlySet<object> | undefined {
    for (let next; (next = this.#unvisited?.pop()) !== undefined;)
      for (const child of childrenOf(next)) if (isObject(child)) this.#borrow(child);
    return this.#borrowed;
  }
}

const isSharedMemory = (leaf: object): boolean =>
  ArrayBuffer.isView(leaf) && typeTag(leaf.buffer) === 'SharedArrayBuffer';

/** Returns false if an own property is a function, an accessor or hidden. */
function hasOnlyData(value: object): boolean {
  return Object.getOwnPropertyNames(value).every((key) => {
    const property = Object.getOwnPropertyDescriptor(value, key);
    return property?.enumerable === true && 'value' in property && typeof property.value !== 'function';
  });
}

/** Returns true for an instance, such as a DTO, that has public fields and no member that could read anything else. */
function isDataInstance(value: object): boolean {
  const hasCode = (prototype: object): boolean => hasMethods(prototype) || hasStaticMethods(prototype);
  return !prototypesOf(value).some(hasCode) && Object.keys(value).length > 0 && hasOnlyData(value);
}

const hasMethods = (prototype: object): boolean =>
  Reflect.ownKeys(prototype).some((key) => key !== 'constructor');

const hasStaticMethods = ({ constructor }: object): boolean =>
  ownValuesOf(constructor ?? {}).some((member) => typeof member === 'function');

/** Unlike `Object.values`, this calls no getter. */
const ownValuesOf = (value: object): readonly unknown[] =>
  Object.values(Object.getOwnPropertyDescriptors(value)).map((property): unknown => property.value);

function childrenOf(value: object): Iterable<unknown> {
  const kind = objectKind(value);
  if (kind === 'map') return [...(value as Map<unknown, unknown>)].flat();
  if (kind === 'set') return value as Set<unknown>;
  return kind === 'plain' || kind === 'array' || kind === 'other' ? ownValuesOf(value) : [];
}

/** Replaces the objects that a container holds, in place. */
function replaceChildren(container: object, replace: (child: object) => unknown): void {
  const replaced = (child: unknown): unknown => (isObject(child) ? replace(child) : child);
  const replaceField = (child: unknown, key: string | number): void => {
    const next = replaced(child);
    if (!Object.is(next, child)) Reflect.set(container, key, next);
  };
  const kind = objectKind(container);
  if (kind === 'array') (container as unknown[]).forEach(replaceField);
  else if (kind === 'plain' || kind === 'other')
    for (const key of Object.keys(container)) replaceField((container as Fields)[key], key);
  else if (kind === 'map' || kind === 'set') {
    const collection = container as Map<unknown, unknown> | Set<unknown>;
    const before = [...collection.entries()].flat();
    const after = before.map(replaced);
    // Leave an unchanged collection alone, because refilling it would restart a loop over it.
    if (after.every((one, at) => Object.is(one, before[at]))) return;
    collection.clear();
    for (let at = 0; at < after.length; at += 2)
      if ('add' in collection) collection.add(after[at]);
      else collection.set(after[at], after[at + 1]);
  }
}
