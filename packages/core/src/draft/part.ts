// Defines `Part`, and the terms of this folder:
// - A part is the draft of one container in the state: an object, an array, a map or a set.
// - A facade is the proxy or collection through which the handler uses a part.
// - A slot is one field, element or entry of a container.
// - A leaf is a date or bytes. Its changes can't be intercepted, so the handler gets a copy.
// - An adopted value is an object that the committed state doesn't have, and that the draft has wrapped to track its writes.
// - An outside object is an adopted value that other code may share, so the draft never writes to it.
//
// A part is created when the handler first reads its slot. It knows its committed value, but not its parent.

import { type ContainerKind, isObject } from './plain-data.ts';

/** The key under which a facade returns its part. */
export const partKey: unique symbol = Symbol('draft');
export const inspectKey: unique symbol = Symbol.for('nodejs.util.inspect.custom');
/** Stands for the committed value of a slot that the committed state doesn't have. */
export const absent: unique symbol = Symbol('absent');
export { keySlot } from '../values/value-rule.ts';

/**
 * The containers from the root to a value, with one letter for each: `om` is inside a map inside an object or array.
 * The encoders limit depth in different ways, so a committed value is known to be storable only at its old nesting.
 */
export type Nesting = string;
export const nestingInside = (nesting: Nesting, kind: ContainerKind): Nesting =>
  nesting + (kind === 'map' ? 'm' : kind === 'set' ? 's' : 'o');

/** The nesting of an adopted value. It equals no real nesting, so the builder validates and copies the value. */
export const adoptedNesting: Nesting = '+';
/** The nesting of an outside object. */
export const outsideNesting: Nesting = '++';

/** The draft that a part belongs to. */
export interface PartOwner {
  /** Throws if the draft is sealed or read-only. A part calls it before each write. */
  beginWrite(): void;
  /** Reports that the part of an outside object no longer follows that object. */
  noteCopied(original: object): void;
  /** Returns what the handler gets for a committed value: a facade, a copy of a leaf, or the value itself. */
  handOut(value: unknown, nesting: Nesting): unknown;
  /** Returns what to put into a slot for an assigned value. Other drafts are copied. */
  admit(value: unknown): unknown;
  /** Returns the draft of an adopted object, or else the value itself. */
  draftOf(value: unknown): unknown;
  /** Returns an assigned value with the changes that the handler has made to it through the state. */
  withChanges(assigned: unknown): unknown;
  /** Reports that the handler has put an object into a slot. */
  noteAssigned(holder: SlotHolder, key: unknown): void;
}

export interface SlotHolder {
  /** Replaces the objects in a slot with what `adopt` returns for them. */
  adoptSlot(key: unknown, adopt: (value: unknown) => unknown): void;
}

/** The operations with which a part builds its next committed value. */
export interface PartBuilder {
  /** True if an object loses each field whose value is undefined. */
  readonly omitsUndefinedFields: boolean;
  /** Returns the next committed value of a slot, which is `before` if the slot is unchanged. */
  buildSlot(key: unknown, value: unknown, before: unknown, nesting: Nesting): unknown;
  /** Returns the indexes that an array lacks. Rejects a sparse array that is too long to be filled. */
  findHoles(items: readonly unknown[]): readonly number[];
  grow(bytes: number): void;
  /** Throws ACTOR_NOT_SERIALIZABLE for the part that is being built. */
  reject(why: string): never;
}

export abstract class Part {
  /** The object that the handler sees. */
  abstract readonly facade: object;
  readonly owner: PartOwner;
  readonly kind: ContainerKind;
  readonly nesting: Nesting;
  /** The last builder that has put this part into its tree. */
  placedBy: PartBuilder | undefined;

  constructor(owner: PartOwner, kind: ContainerKind, nesting: Nesting) {
    this.owner = owner;
    this.kind = kind;
    this.nesting = nesting;
  }

  get isAdopted(): boolean {
    return this.nesting.startsWith(adoptedNesting);
  }

  get isOutside(): boolean {
    return this.nesting.startsWith(outsideNesting);
  }

  /** Returns the current content as an ordinary container. It may hold committed values, so it is read-only. */
  abstract content(): object;
  /** Does the same, but leaves the adopted objects unwrapped, so the caller must look up their drafts. */
  abstract rawContent(): object;
  /** Returns the next committed value, which is the previous one if nothing has changed. */
  abstract build(builder: PartBuilder): object;

  /** Returns what the handler gets for a committed value in this container. */
  protected handOut(committed: unknown): unknown {
    const value = this.owner.handOut(committed, nestingInside(this.nesting, this.kind));
    // If this part is already in the tree that is being built, then so is the value.
    const child = this.placedBy === undefined ? undefined : partOf(value);
    if (child !== undefined) child.placedBy = this.placedBy;
    return value;
  }
}

/** Returns the part behind a facade. */
export function partOf(value: unknown): Part | undefined {
  if (!isObject(value)) return undefined;
  const part = (value as { readonly [partKey]?: unknown })[partKey];
  return part instanceof Part && part.facade === value ? part : undefined;
}

/** Tells `util.inspect` what to show for a facade. */
export function inspectFacade(this: unknown): unknown {
  return partOf(this)?.content() ?? this;
}

// `console.log('%o', facade)` shows the handler of a proxy, which is its part.
Object.defineProperty(Part.prototype, inspectKey, {
  value(this: Part): unknown {
    return inspectFacade.call(this.facade);
  },
});
