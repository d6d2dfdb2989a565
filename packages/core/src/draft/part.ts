// Defines a part: the draft of one container of the committed state. Each read of a container's slot gets its
// own part, so a part knows its committed value but not its parent.

import { type ContainerKind, isObject } from './plain-data.ts';

/** The key under which a facade returns its part. */
export const partKey: unique symbol = Symbol('draft');
export const inspectKey: unique symbol = Symbol.for('nodejs.util.inspect.custom');
/** Stands for the committed value of a slot that the committed state doesn't have. */
export const absent: unique symbol = Symbol('absent');
/** Stands for the key of a slot that is itself a key of a map or a member of a set. */
export const keySlot: unique symbol = Symbol('key');

/**
 * The containers around a value, with one letter for each. The encoders count their depth differently, so a
 * committed value is known to be storable only at the nesting where it was found.
 */
export type Nesting = string;
export const nestingInside = (nesting: Nesting, kind: ContainerKind): Nesting =>
  nesting + (kind === 'map' ? 'm' : kind === 'set' ? 's' : 'o');

/** The nesting of an adopted value. It matches no place in a tree, so the value is built as a new one. */
export const adoptedNesting: Nesting = '+';

/** The draft that a part belongs to. */
export interface PartOwner {
  /** Throws if the draft is sealed or read-only. A part calls it before each write, which hides something of `base`. */
  beginWrite(base?: object): void;
  /** Returns what the handler gets for a committed value: a facade, a copy of a leaf, or the value itself. */
  handOut(value: unknown, nesting: Nesting): unknown;
  /** Returns what a slot holds for a value that the handler puts into it. */
  admit(value: unknown): unknown;
  /** Returns the draft that stands for an object of the caller, or else the value itself. */
  draftOf(value: unknown): unknown;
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

  /** Returns the current content as an ordinary container. It may hold committed values, so it is read-only. */
  abstract content(): object;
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
