// The draft of an object or an array. The part is the handler of the proxy that the application sees.

import { ActorError } from '../errors.ts';
import { arrayMethods, type MovableElements } from './array-moves.ts';
import {
  absent,
  inspectFacade,
  inspectKey,
  type Nesting,
  nestingInside,
  Part,
  type PartBuilder,
  partKey,
  type PartOwner,
} from './part.ts';
import { type Fields, isObject, setField } from './plain-data.ts';
import { containerBytes, keysBytes, primitiveBytes, slotBytes, valuesMax } from './size-bounds.ts';

type Key = string | symbol;

// All proxies share these targets, which hold no data. `util.inspect` bypasses the traps and looks here.
const inspectable = { [inspectKey]: { value: inspectFacade, configurable: true } };
const objectTarget: object = Object.defineProperties({}, inspectable);
const arrayTarget: object = Object.defineProperties([], inspectable);

const unsupported = (action: string): ActorError =>
  new ActorError(
    'ACTOR_CONFIG_INVALID',
    `Can't ${action} the state, which is plain data. Do that to the result of ctx.copy() instead.`,
  );

function toIndex(key: Key): number | undefined {
  const at = typeof key === 'string' ? Number(key) >>> 0 : 0;
  return String(at) === key && at < 2 ** 32 - 1 ? at : undefined;
}

export class RecordPart extends Part implements ProxyHandler<object>, MovableElements {
  readonly facade: object;
  readonly #base: Fields;
  /** Has the current keys, and the values of those that are not in `#slots`. */
  #source: Fields;
  /** False while `#source` belongs to a committed tree. */
  #ownsSource = false;
  #mayHaveOtherKeys = false;
  /** True if an index may lead to another committed element than it does in the base. */
  #hasMovedElements = false;
  /** The values that were written, and the objects that were handed out. */
  #slots: Map<Key, unknown> | undefined;

  constructor(owner: PartOwner, kind: 'object' | 'array', nesting: Nesting, base: object) {
    super(owner, kind, nesting);
    this.#base = this.#source = base as Fields;
    this.facade = new Proxy(kind === 'array' ? arrayTarget : objectTarget, this);
  }

  get(_target: object, key: Key): unknown {
    if (key === partKey) return this;
    this.owner.checkOpen();
    if (Object.hasOwn(this.#source, key)) return this.#read(key);
    // `state.byName[name].count = 1` must not write to Object.prototype, for any name.
    if (key === '__proto__') return undefined;
    return ((this.kind === 'array' ? arrayMethods : Object.prototype) as Fields)[key];
  }

  set(_target: object, key: Key, value: unknown, receiver: unknown = this.facade): boolean {
    // The write is meant for an object that inherits from the facade.
    if (receiver !== this.facade) return Reflect.set({}, key, value, receiver);
    this.owner.beginWrite();
    if (this.#isLength(key)) return this.#setLength(value as number);
    if (!Object.hasOwn(this.#source, key)) setField(this.#changeKeys(), key, value);
    this.#write(key, value);
    return true;
  }

  deleteProperty(_target: object, key: Key): boolean {
    this.owner.beginWrite();
    this.#slots?.delete(key);
    return !Object.hasOwn(this.#source, key) || Reflect.deleteProperty(this.#changeKeys(), key);
  }

  defineProperty(target: object, key: Key, property: PropertyDescriptor): boolean {
    this.owner.beginWrite();
    const exists = Object.hasOwn(this.#source, key);
    const { writable = exists, enumerable = exists, configurable = exists } = property;
    if (!('value' in property && writable && enumerable && configurable))
      throw unsupported('define a getter, a setter, or a hidden or read-only property on');
    return this.set(target, key, property.value);
  }

  has(_target: object, key: Key): boolean {
    this.owner.checkOpen();
    return key in this.#source;
  }

  ownKeys(): Key[] {
    this.owner.checkOpen();
    return Reflect.ownKeys(this.#source);
  }

  getOwnPropertyDescriptor(_target: object, key: Key): PropertyDescriptor | undefined {
    this.owner.checkOpen();
    if (!Object.hasOwn(this.#source, key)) return undefined;
    const isField = !this.#isLength(key);
    return { value: this.#read(key), writable: true, enumerable: isField, configurable: isField };
  }

  getPrototypeOf(): object {
    this.owner.checkOpen();
    return this.kind === 'array' ? Array.prototype : Object.prototype;
  }

  setPrototypeOf(): never {
    this.owner.checkOpen();
    throw unsupported('change the prototype of');
  }

  preventExtensions(): never {
    this.owner.checkOpen();
    throw unsupported('freeze or seal');
  }

  content(): object {
    this.owner.checkOpen();
    if (this.#slots === undefined) return this.#source;
    const content = this.#copySource();
    for (const [key, value] of this.#slots) setField(content, key, value);
    return content;
  }

  adoptSlot(key: unknown, adopt: (value: unknown) => unknown): void {
    const slots = this.#slots;
    if (slots?.has(key as Key) === true) slots.set(key as Key, adopt(slots.get(key as Key)));
  }

  moveElements(start: number, count: number, items: readonly unknown[]): unknown[] {
    this.owner.beginWrite();
    // `slice` through the proxy would take longer than the rest of this method.
    const removed: unknown[] = [];
    for (let at = 0; at < count; at += 1)
      if (Object.hasOwn(this.#source, start + at)) removed[at] = this.#read(String(start + at));
    removed.length = count;
    (this.#changeKeys() as unknown as unknown[]).splice(start, count, ...items);
    this.#hasMovedElements = true;
    const slots = this.#slots ?? [];
    this.#slots = new Map();
    for (const [key, value] of slots) {
      const at = toIndex(key);
      if (at === undefined || at < start) this.#slots.set(key, value);
      else if (at >= start + count) this.#write(String(at - count + items.length), value);
    }
    items.forEach((item, at) => this.#write(String(start + at), item));
    return removed;
  }

  build(builder: PartBuilder): object {
    const base = this.#base;
    if (this.#slots === undefined && !this.#mayHaveOtherKeys) return base;
    const nesting = nestingInside(this.nesting, this.kind);
    const built: [Key, unknown][] = [];
    let hasChanged = this.#hasMovedElements;
    const buildSlot = (value: unknown, key: Key): void => {
      const before = !this.#hasMovedElements && Object.hasOwn(base, key) ? base[key] : absent;
      if (before === absent) this.#checkNewKey(key, builder);
      const after = builder.buildSlot(key, value, before, nesting);
      built.push([key, after]);
      if (Object.is(after, before)) return;
      hasChanged = true;
      // JSON omits a field whose value is undefined, so even an old key may be new to it.
      builder.grow(slotBytes + (this.kind === 'object' ? primitiveBytes(key) : 0));
    };
    const mayHaveHoles = this.#mayHaveOtherKeys && this.kind === 'array';
    const holes = mayHaveHoles ? builder.findHoles(this.#source as unknown as unknown[]) : [];
    // A store turns a hole into `undefined`.
    for (const at of holes) buildSlot(undefined, String(at));
    this.#slots?.forEach(buildSlot);
    if (this.#mayHaveOtherKeys && this.#countNewKeys(builder)) hasChanged = true;
    if (!hasChanged) return base;
    builder.grow(containerBytes);
    // The source moves into the new tree, which saves a copy. `#slots` still hides the built values.
    const result = this.#ownsSource && holes.length === 0 ? this.#source : this.#copySource();
    this.#ownsSource = false;
    for (const [key, value] of built) setField(result, key, value);
    return result;
  }

  #checkNewKey(key: Key, builder: PartBuilder): void {
    if (typeof key === 'symbol') builder.reject(`it has the key ${String(key)}, which is not a string`);
    if (this.kind === 'array' && toIndex(key) === undefined)
      builder.reject(`it is an array, and "${key}" is not an index`);
  }

  /** Returns true if the keys differ from the committed ones, and counts what that adds to the size. */
  #countNewKeys(builder: PartBuilder): boolean {
    if (this.kind === 'array') return this.#length() !== this.#base['length'];
    const keys = Object.keys(this.#source);
    const before = Object.keys(this.#base);
    if (keys.length === before.length && keys.every((key, at) => key === before[at])) return false;
    // MessagePack writes a list of keys once for all objects that have it, so the whole list may be new.
    builder.grow(keysBytes(keys));
    return true;
  }

  #read(key: Key): unknown {
    const slots = this.#slots;
    if (slots !== undefined) {
      const value = slots.get(key);
      if (value !== undefined || slots.has(key)) return value;
    }
    const committed = this.#source[key];
    if (typeof committed !== 'object' && typeof committed !== 'function') return committed;
    const value = this.handOut(committed);
    if (value !== committed) (this.#slots ??= new Map()).set(key, value);
    return value;
  }

  #write(key: Key, value: unknown): void {
    (this.#slots ??= new Map()).set(key, value);
    if (isObject(value)) this.owner.noteAssigned(this, key);
  }

  #setLength(length: number): boolean {
    const before = this.#length();
    if (length === before) return true;
    this.#changeKeys()['length'] = length;
    const slots = this.#slots;
    if (slots === undefined) return true;
    const after = this.#length();
    if (before - after < slots.size) for (let at = after; at < before; at += 1) slots.delete(String(at));
    else for (const key of slots.keys()) if (!Object.hasOwn(this.#source, key)) slots.delete(key);
    return true;
  }

  #changeKeys(): Fields {
    this.#mayHaveOtherKeys = true;
    return this.#ownSource();
  }

  #ownSource(): Fields {
    if (!this.#ownsSource) this.#source = this.#copySource();
    this.#ownsSource = true;
    return this.#source;
  }

  #copySource(): Fields {
    const source = this.#source;
    if (this.kind === 'object') return { ...source };
    const length = this.#length();
    // A sparse array may be too long to visit every index.
    const copy =
      length < valuesMax ? Array.prototype.slice.call(source) : Object.assign([], source, { length });
    return copy as unknown as Fields;
  }

  #length(): number {
    return this.#source['length'] as number;
  }

  #isLength(key: Key): boolean {
    return key === 'length' && this.kind === 'array';
  }
}
