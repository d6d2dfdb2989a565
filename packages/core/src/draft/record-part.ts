// The draft of an object or an array. The part is the handler of the proxy that the application sees.

import { type ActorError, configError } from '../errors.ts';
import { arrayMethods, type Elements } from './array-methods.ts';
import {
  absent,
  inspectFacade,
  inspectKey,
  type Nesting,
  nestingInside,
  outsideNesting,
  Part,
  type PartBuilder,
  partKey,
  type PartOwner,
} from './part.ts';
import { type Fields, isObject, setField } from './plain-data.ts';
import { containerBytes, keysBytes, primitiveBytes, slotBytes, valuesMax } from './size-bounds.ts';
import { type Key, Slots } from './slots.ts';

// All proxies share these targets, which hold no data. `util.inspect` bypasses the traps and looks here.
const inspectable = { [inspectKey]: { value: inspectFacade, configurable: true } };
const objectTarget: object = Object.defineProperties({}, inspectable);
const arrayTarget: object = Object.defineProperties([], inspectable);

const unsupported = (action: string): ActorError =>
  configError(`Can't ${action} the state, which is plain data. Do that to the result of ctx.copy() instead.`);

/** Does what `splice` does. Engines remove a first element in constant time only in `shift`. */
function move(array: unknown[], start: number, count: number, items: readonly unknown[]): void {
  if (start === 0 && count === 1 && items.length === 0) array.shift();
  else array.splice(start, count, ...items);
}

export class RecordPart extends Part implements ProxyHandler<object>, Elements {
  readonly facade: object;
  readonly #base: Fields;
  /** The object or array with the current keys. Its values are current too, unless `#slots` overrides them. */
  #source: Fields;
  /** False while `#source` belongs to a committed tree. */
  #ownsSource = false;
  #mayHaveOtherKeys = false;
  /** True if elements have shifted, so that they can't be compared with `#base` by index. */
  #hasMovedElements = false;
  /** The values that were written, and the objects that were handed out. */
  #slots: Slots | undefined;

  constructor(owner: PartOwner, kind: 'object' | 'array', nesting: Nesting, base: object) {
    super(owner, kind, nesting);
    this.#base = this.#source = base as Fields;
    this.facade = new Proxy(kind === 'array' ? arrayTarget : objectTarget, this);
  }

  get(_target: object, key: Key): unknown {
    if (key === partKey) return this;
    if (Object.hasOwn(this.#source, key)) return this.#read(this.#slotKey(key));
    // `state.byName[name].count = 1` must not write to Object.prototype, for any name.
    if (key === '__proto__') return undefined;
    return ((this.kind === 'array' ? arrayMethods : Object.prototype) as Fields)[key];
  }

  set(_target: object, key: Key, value: unknown, receiver: unknown = this.facade): boolean {
    // The write is meant for an object that inherits from the facade.
    if (receiver !== this.facade) return Reflect.set({}, key, value, receiver);
    this.#beginWrite();
    if (this.#isLength(key)) return this.#setLength(value as number);
    if (!Object.hasOwn(this.#source, key)) setField(this.#changeKeys(), key, value);
    this.#write(this.#slotKey(key), value);
    return true;
  }

  deleteProperty(_target: object, key: Key): boolean {
    this.#beginWrite();
    this.#slots?.delete(this.#slotKey(key));
    return !Object.hasOwn(this.#source, key) || Reflect.deleteProperty(this.#changeKeys(), key);
  }

  defineProperty(target: object, key: Key, property: PropertyDescriptor): boolean {
    this.#beginWrite();
    const exists = Object.hasOwn(this.#source, key);
    const { writable = exists, enumerable = exists, configurable = exists } = property;
    if (!('value' in property && writable && enumerable && configurable))
      throw unsupported('define a getter, a setter, or a hidden or read-only property on');
    return this.set(target, key, property.value);
  }

  has(_target: object, key: Key): boolean {
    return key in this.#source;
  }

  ownKeys(): (string | symbol)[] {
    return Reflect.ownKeys(this.#source);
  }

  getOwnPropertyDescriptor(_target: object, key: Key): PropertyDescriptor | undefined {
    if (!Object.hasOwn(this.#source, key)) return undefined;
    const isField = !this.#isLength(key);
    return {
      value: this.#read(this.#slotKey(key)),
      writable: true,
      enumerable: isField,
      configurable: isField,
    };
  }

  getPrototypeOf(): object {
    return this.kind === 'array' ? Array.prototype : Object.prototype;
  }

  setPrototypeOf(): never {
    throw unsupported('change the prototype of');
  }

  preventExtensions(): never {
    throw unsupported('freeze or seal');
  }

  content(): object {
    if (this.isAdopted) return Object.assign(this.#copySource(), this.facade);
    return this.#contentWith((value) => this.owner.withChanges(value));
  }

  rawContent(): object {
    return this.#contentWith((value) => value);
  }

  #contentWith(resolve: (value: unknown) => unknown): object {
    if (this.#slots === undefined) return this.#source;
    const content = this.#copySource();
    this.#slots.forEach((value, key) => setField(content, key, resolve(value)));
    return content;
  }

  findElement(item: unknown, start: number, step: 1 | -1): number {
    const source = this.#source as unknown as unknown[];
    const slots = this.#slots?.elements(source.length);
    for (let at = start; at >= 0 && at < source.length; at += step) {
      // Compare an unread element without drafting it, because the caller can't hold a draft that doesn't exist yet.
      const element = this.isAdopted || slots?.[at] !== undefined ? this.#read(at) : source[at];
      if (element === this.owner.draftOf(item)) return at;
    }
    return -1;
  }

  moveElements(start: number, count: number, items: readonly unknown[]): unknown[] {
    this.#beginWrite();
    // `slice` through the proxy would take longer than the rest of this method.
    const removed: unknown[] = [];
    for (let at = 0; at < count; at += 1)
      if (Object.hasOwn(this.#source, start + at)) removed[at] = this.#read(start + at);
    removed.length = count;
    const emptySlots = items.map(() => undefined);
    move((this.#slots ??= new Slots()).elements(this.#length()), start, count, emptySlots);
    move(this.#changeKeys() as unknown as unknown[], start, count, items);
    this.#hasMovedElements = true;
    items.forEach((item, at) => this.#write(start + at, item));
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
      if (after === undefined && this.kind === 'object' && builder.omitsUndefinedFields)
        return void Reflect.deleteProperty(this.#changeKeys(), key);
      built.push([key, after]);
      if (Object.is(after, before)) return;
      hasChanged = true;
      // Count the key even if the field existed, because JSON omitted it if its value was undefined.
      builder.grow(slotBytes + (this.kind === 'object' ? primitiveBytes(key) : 0));
    };
    const mayHaveHoles = this.#mayHaveOtherKeys && this.kind === 'array';
    const holes = mayHaveHoles ? builder.findHoles(this.#source as unknown as unknown[]) : [];
    // A store turns a hole into `undefined`.
    for (const at of holes) buildSlot(undefined, at);
    this.#slots?.forEach(buildSlot);
    if (this.#mayHaveOtherKeys && this.#countNewKeys(builder)) hasChanged = true;
    if (!hasChanged) return base;
    builder.grow(containerBytes);
    // Reuse `#source` in the new tree, which saves a copy. The handler still reads these keys from `#slots`.
    const result = this.#ownsSource && holes.length === 0 ? this.#source : this.#copySource();
    this.#ownsSource = false;
    for (const [key, value] of built) setField(result, key, value);
    return result;
  }

  #checkNewKey(key: Key, builder: PartBuilder): void {
    if (typeof key === 'symbol') builder.reject(`it has the key ${String(key)}, which is not a string`);
    if (this.kind === 'array' && typeof key !== 'number')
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

  #slotKey(key: Key): Key {
    if (this.kind !== 'array' || typeof key !== 'string' || key === 'length') return key;
    const at = Number(key) >>> 0;
    return String(at) === key && at < 2 ** 32 - 1 ? at : key;
  }

  #read(key: Key): unknown {
    const slot = this.#slots?.get(key);
    if (slot !== undefined)
      return slot.isAssigned ? this.owner.handOut(slot.value, outsideNesting) : slot.value;
    const committed = this.#source[key];
    if (typeof committed !== 'object' && typeof committed !== 'function') return committed;
    const value = this.handOut(committed);
    // Don't cache the children of an adopted object by key, because the handler may replace them through the original.
    // The owner caches their drafts by identity.
    if (value !== committed && !this.isAdopted) (this.#slots ??= new Slots()).set(key, value);
    return value;
  }

  #beginWrite(): void {
    this.owner.beginWrite();
    if (this.isOutside) this.owner.noteCopied(this.#base);
  }

  #write(key: Key, value: unknown): void {
    const slot = (this.#slots ??= new Slots()).set(key, this.owner.admit(value), isObject(value));
    if (isObject(value)) this.owner.noteAssigned(slot, key);
  }

  #setLength(length: number): boolean {
    const before = this.#length();
    if (length === before) return true;
    this.#changeKeys()['length'] = length;
    const after = this.#length();
    if (this.#slots !== undefined && after < before) this.#slots.elements(before).length = after;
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
