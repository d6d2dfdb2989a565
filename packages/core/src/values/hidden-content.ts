// Detects objects whose data an encoder can't read, such as private fields. Without this check, such an
// object would silently arrive empty.

import { objectKind, typeTag } from './object-kind.ts';
import { declaresPrivateField } from './private-fields.ts';

const nativeClassPattern = /^function [^{]*\{\s*\[native code\]/;
/**
 * Matches a private member, including its transpiled forms from TypeScript, esbuild, Babel and SWC, and
 * matches native classes.
 */
const privateMemberPattern = /\.#|classPrivate|__private|class_private|\[native code\]/;
const containerTypeTags = new Set(['WeakMap', 'WeakSet', 'Number', 'String', 'Boolean']);
/**
 * The names of two symbols under which Node's EventEmitter stores internal flags. Properties with these keys
 * are not application data, so losing them in encoding is harmless.
 */
const eventEmitterSymbolNames: ReadonlySet<string | undefined> = new Set(['shapeMode', 'kCapture']);
/** Caches, by prototype, whether a class or one of its base classes has private fields. */
const hasPrivateFieldsByPrototype = new WeakMap<object, boolean>();

/**
 * Returns true if encoding only the object's public fields would lose its content, as with a promise.
 * @experimental
 */
export const hidesContent = (value: object): boolean => wouldEncodeAsEmpty(value, hasPrivateMember);

/**
 * Returns true if encoding only the object's public fields would lose its content. Unlike
 * {@link hidesContent}, it returns false for a class whose private members are all methods. The two functions
 * are separate because the code that tells private methods from private fields is too large for the browser
 * bundle.
 */
export const wouldLoseFieldData = (value: object): boolean =>
  wouldEncodeAsEmpty(value, hasClassWithPrivateFields);

const hasPrivateMember = (instance: object): boolean =>
  prototypesOf(instance).some((prototype) => privateMemberPattern.test(getClassSource(prototype)));

function wouldEncodeAsEmpty(value: object, isPrivate: (instance: object) => boolean): boolean {
  if (isBuiltInContainer(value) || ('then' in value && typeof value.then === 'function')) return true;
  for (const key in value) if (Object.hasOwn(value, key)) return false;
  if (!isClassInstance(value)) return false;
  const isIterable = Symbol.iterator in value || Symbol.asyncIterator in value;
  return isIterable || Reflect.ownKeys(value).length > 0 || isPrivate(value);
}

/**
 * Returns true if a class instance holds data besides its public fields: in private fields, under symbols, in non-enumerable properties,
 * or inside the engine. Unlike {@link hidesContent}, it is also true when the instance has public fields too.
 * @experimental
 */
export function hasPrivateData(value: object): boolean {
  if (!isClassInstance(value)) return false;
  if (hasClassWithPrivateFields(value)) return true;
  return objectKind(value) === 'other' && Reflect.ownKeys(value).some((key) => isHiddenData(value, key));
}

const isClassInstance = (value: object): boolean => prototypesOf(value).length > 0;

function hasClassWithPrivateFields(instance: object): boolean {
  const prototype = protoOf(instance) as object;
  let isPrivate = hasPrivateFieldsByPrototype.get(prototype);
  if (isPrivate === undefined) {
    const sources = prototypesOf(instance).map(getClassSource);
    // A native class normally stores its data inside the engine, where an encoder can't read it. Built-in
    // types such as Map and Date are exceptions, because the encoders support them. So is DOMException, which
    // is excluded below.
    const isOpaque =
      objectKind(instance) === 'other' && sources.some((source) => nativeClassPattern.test(source));
    isPrivate = isOpaque || (typeTag(instance) !== 'DOMException' && sources.some(declaresPrivateField));
    hasPrivateFieldsByPrototype.set(prototype, isPrivate);
  }
  return isPrivate;
}

/**
 * Returns true if an own property holds data that the encoders skip, because it is non-enumerable or has a
 * symbol as its key. A getter counts as data, because it may read a variable in a closure.
 */
function isHiddenData(instance: object, key: string | symbol): boolean {
  if (typeof key === 'symbol' && '_events' in instance && eventEmitterSymbolNames.has(key.description))
    return false;
  const property = Object.getOwnPropertyDescriptor(instance, key);
  if (property === undefined || (typeof key === 'string' && property.enumerable === true)) return false;
  return property.get !== undefined || (property.value !== undefined && typeof property.value !== 'function');
}

/**
 * Returns true if the object holds its content internally, like a Map, regardless of any fields that a
 * subclass adds.
 */
function isBuiltInContainer(value: object): boolean {
  return objectKind(value) === 'map' || containerTypeTags.has(typeTag(value));
}

/** Returns the prototype chain up to, but excluding, `Object.prototype`. It is empty for a plain object. */
export function prototypesOf(value: object): readonly object[] {
  const prototypes: object[] = [];
  let prototype = protoOf(value);
  for (let above; prototype !== null && (above = protoOf(prototype)) !== null; prototype = above)
    prototypes.push(prototype);
  return prototypes;
}

/** Returns the source code of the class that a prototype belongs to. */
function getClassSource(prototype: object): string {
  const constructor: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
  return typeof constructor === 'function' ? Function.prototype.toString.call(constructor) : '';
}

const protoOf = (value: object): object | null => Object.getPrototypeOf(value) as object | null;
