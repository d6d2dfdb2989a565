// Tells an object that only looks empty from one that is. What a class keeps private is in no field that an encoder could read:
// it would arrive empty, and nobody would be told.

import { objectKind, typeTag } from './object-kind.ts';

/** A private member, also as TypeScript, esbuild, Babel and SWC write it for older engines; or a class of the engine itself. */
const hidden = /\.#|classPrivate|__private|class_private|\[native code\]/;
/** Like `hidden`, but only for data: a private method or a static field holds none. `.set(this,` is the WeakMap idiom for private fields. */
const privateField =
  /this\.#[\p{ID_Continue}$]+(?![\p{ID_Continue}$(])|\.set\(this,|PrivateFieldSet|__privateSet|private_field_set/u;
const nativeClass = /^function [^{]*\{\s*\[native code\]/;
const containerTags = new Set(['WeakMap', 'WeakSet', 'Number', 'String', 'Boolean']);
/** Caches, by prototype, whether a class or one of its base classes has private fields. */
const privateClasses = new WeakMap<object, boolean>();

/**
 * Whether an object of which only the fields are written would lose what it holds, as a promise does.
 * @experimental
 */
export function hidesContent(value: object): boolean {
  if (isContainer(value) || ('then' in value && typeof value.then === 'function')) return true;
  for (const key in value) if (Object.hasOwn(value, key)) return false;
  const prototypes = prototypesOf(value);
  if (prototypes.length === 0) return false;
  const isIterable = Symbol.iterator in value || Symbol.asyncIterator in value;
  return (
    isIterable || Reflect.ownKeys(value).length > 0 || prototypes.some((one) => hidden.test(sourceOf(one)))
  );
}

/**
 * Returns true if a class instance holds data besides its public fields: in private fields, under symbols, in non-enumerable properties,
 * or inside the engine. Unlike {@link hidesContent}, it is also true when the instance has public fields too.
 * @experimental
 */
export function hasPrivateData(value: object): boolean {
  const prototype = protoOf(value);
  if (prototype === null || protoOf(prototype) === null) return false;
  let isPrivate = privateClasses.get(prototype);
  if (isPrivate === undefined) {
    const sources = prototypesOf(value).map(sourceOf);
    // The content of a Map, a Date and the like is encoded, although their classes are native.
    const isOpaque = objectKind(value) === 'other' && sources.some((source) => nativeClass.test(source));
    isPrivate = isOpaque || sources.some((source) => privateField.test(source));
    privateClasses.set(prototype, isPrivate);
  }
  if (isPrivate || objectKind(value) !== 'other') return isPrivate;
  return Reflect.ownKeys(value).some((key) => {
    const property = Object.getOwnPropertyDescriptor(value, key);
    const isEncoded = typeof key === 'string' && property?.enumerable === true;
    return !isEncoded && property?.value !== undefined && typeof property.value !== 'function';
  });
}

/** Its content is in no field, whatever fields a subclass adds. */
function isContainer(value: object): boolean {
  return objectKind(value) === 'map' || containerTags.has(typeTag(value));
}

/** Between an object and what all objects have: none for a plain one. */
function prototypesOf(value: object): readonly object[] {
  const prototypes: object[] = [];
  let prototype = protoOf(value);
  for (let above; prototype !== null && (above = protoOf(prototype)) !== null; prototype = above)
    prototypes.push(prototype);
  return prototypes;
}

/** The text of the class that a prototype belongs to. */
function sourceOf(prototype: object): string {
  const constructor: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
  return typeof constructor === 'function' ? Function.prototype.toString.call(constructor) : '';
}

const protoOf = (value: object): object | null => Object.getPrototypeOf(value) as object | null;
