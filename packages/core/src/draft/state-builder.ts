// Builds a committed tree from the values that a handler has left in a draft. One pass validates them, copies them and
// adds up their size. A committed subtree is reused at most once, and only at its old nesting, so it adds neither size
// nor depth. Anywhere else it is copied like a new value.
//
// A state holds only the values that the rule of value-rule.ts passes with their type, and whose changes a draft can see. One
// that has a `toJSON` is rejected, because the next handler would find another type in its place.

import { typeTag } from '../values/object-kind.ts';
import { rejectionError } from '../values/error-parts.ts';
import { describeStep, valueMaxBytes, ValueRejection } from '../values/value-rule.ts';
import { isActorError } from '../errors.ts';
import { messageOf } from '../thrown.ts';
import {
  absent,
  keySlot,
  type Nesting,
  nestingInside,
  type PartBuilder,
  partOf,
  type PartOwner,
} from './part.ts';
import {
  type ContainerKind,
  assignedKind,
  copyLeaf,
  dataKind,
  type Fields,
  isBytes,
  isObject,
  isSameLeaf,
  setField,
} from './plain-data.ts';
import {
  containerBytes,
  keysBytes,
  leafBytes,
  primitiveBytes,
  safeDepthMax,
  slotBytes,
  valuesMax,
} from './size-bounds.ts';

/** Keeps the recursion within the call stack. */
const depthMax = 500;

/** The draft that is being finished. */
export interface BuildSource extends PartOwner {
  /** Returns true for a value that is not plain data, but was read from the committed state. */
  isCommittedOpaque(value: unknown): boolean;
}

export class StateBuilder implements PartBuilder {
  growthBytes = 0;
  readonly omitsUndefinedFields: boolean;
  readonly #rootName: string;
  readonly #valuesMax: number;
  #valueCount = 0;
  #copiedBytes = 0;
  readonly #source: BuildSource | undefined;
  /** The containers around the current value, and the key that leads on from each. */
  readonly #ancestors: object[] = [];
  readonly #keys: unknown[] = [];

  constructor(
    rootName: string,
    source?: BuildSource,
    omitsUndefinedFields = false,
    addedValuesMax: number = valuesMax,
  ) {
    this.omitsUndefinedFields = omitsUndefinedFields;
    this.#valuesMax = addedValuesMax;
    this.#rootName = rootName;
    this.#source = source;
  }

  /** Returns the tree for `value`, which replaces `before`. */
  buildRoot(value: unknown, before: unknown): unknown {
    try {
      return this.#build(value, before, '');
    } catch (error) {
      if (isActorError(error)) throw error;
      return this.reject(`reading it failed: ${messageOf(error)}`, error);
    }
  }

  buildSlot(key: unknown, value: unknown, before: unknown, nesting: Nesting): unknown {
    this.#keys.push(key);
    const after = this.#build(value, before, nesting);
    this.#keys.pop();
    if (nesting.length > safeDepthMax && !Object.is(after, before)) this.grow(Infinity);
    return after;
  }

  findHoles(items: readonly unknown[]): readonly number[] {
    const holes: number[] = [];
    for (let at = 0; at < items.length; at += 1) {
      if (items[at] !== undefined || at in items) continue;
      if (items.length >= valuesMax) this.reject(`it is a sparse array of length ${items.length}; use a Map`);
      holes.push(at);
    }
    return holes;
  }

  grow(bytes: number): void {
    this.growthBytes += bytes;
  }

  reject(why: string, cause?: unknown, isInstance = false): never {
    const steps = this.#keys.map((key, at) => describeStep(dataKind(this.#ancestors[at] as object), key));
    throw rejectionError(
      new ValueRejection(why, steps.join(''), { cause, isInstance }),
      this.#rootName,
      'stored',
    );
  }

  #build(given: unknown, before: unknown, nesting: Nesting): unknown {
    const value = isObject(given) && this.#source !== undefined ? this.#source.draftOf(given) : given;
    if (Object.is(value, before)) return before;
    if (typeof value === 'symbol') this.reject('it is a symbol');
    if (typeof value === 'function') return this.#keepOpaque(value);
    if (!isObject(value)) {
      this.grow(primitiveBytes(value));
      return value;
    }
    const part = partOf(value);
    const kind = part?.kind ?? assignedKind(value);
    if (kind === 'opaque') return this.#keepOpaque(value);
    if (kind === 'ref') {
      this.grow(Infinity);
      return value;
    }
    if (kind === 'leaf') {
      if (isSameLeaf(value, before)) return before;
      this.grow(leafBytes(value));
      if (isBytes(value) && (this.#copiedBytes += value.byteLength) > valueMaxBytes)
        this.reject(`the whole has more than ${valueMaxBytes} bytes`);
      return copyLeaf(value);
    }
    if (this.#ancestors.includes(value)) this.reject('it contains itself');
    if (this.#ancestors.push(value) > depthMax) this.reject(`it nests deeper than ${depthMax}`);
    const isReused =
      part !== undefined && part.owner === this.#source && part.nesting === nesting && part.placedBy !== this;
    if (isReused) part.placedBy = this;
    // Reading an adopted value through its facade would create a draft of everything in it.
    const content = part?.isAdopted === true && part.owner === this.#source ? part.rawContent() : value;
    const result = isReused ? part.build(this) : this.#copy(content, kind, nestingInside(nesting, kind));
    this.#ancestors.pop();
    return result;
  }

  #keepOpaque(value: object): object {
    if (this.#source?.isCommittedOpaque(value) !== true)
      this.reject(describeOpaque(value), undefined, typeof value === 'object');
    this.grow(Infinity);
    return value;
  }

  #copy(container: object, kind: ContainerKind, nesting: Nesting): object {
    const copySlot = (key: unknown, value: unknown): unknown => {
      this.grow(slotBytes);
      if ((this.#valueCount += 1) > this.#valuesMax)
        this.reject(`the whole has more than ${this.#valuesMax} values`);
      return this.buildSlot(key, value, absent, nesting);
    };
    this.grow(containerBytes);
    switch (kind) {
      case 'object': {
        const copy = {};
        const keys = Object.keys(container);
        this.grow(keysBytes(keys));
        for (const key of keys) {
          const field = copySlot(key, this.#readField(container, key));
          if (field !== undefined || !this.omitsUndefinedFields) setField(copy, key, field);
        }
        return copy;
      }
      case 'array': {
        const items = container as readonly unknown[];
        if (items.length >= valuesMax) this.findHoles(items);
        const copy: unknown[] = [];
        for (let at = 0; at < items.length; at += 1) copy.push(copySlot(at, items[at]));
        return copy;
      }
      case 'map': {
        const copy = new Map<unknown, unknown>();
        for (const [key, value] of container as Map<unknown, unknown>)
          copy.set(copySlot(keySlot, key), copySlot(key, value));
        return copy;
      }
      case 'set':
        return new Set(Array.from(container as Set<unknown>, (member) => copySlot(keySlot, member)));
    }
  }

  /** Reads a field with its key on the path, because a getter may throw. */
  #readField(fields: object, key: string): unknown {
    this.#keys.push(key);
    const value = (fields as Fields)[key];
    this.#keys.pop();
    return value;
  }
}

function describeOpaque(value: object): string {
  if ('then' in value && typeof value.then === 'function') return 'it is a promise; await it first';
  const { constructor } = value;
  const className = (typeof constructor === 'function' && constructor.name) || typeTag(value);
  const what = typeof value === 'function' ? 'a function' : `an instance of ${className}`;
  return `it is ${what}; use plain data instead, or put what should not be saved into \`local\``;
}
