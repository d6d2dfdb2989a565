// A draft is the state as one transaction sees it. The committed state is an immutable tree: the draft records changes
// beside it, and `finish` returns a new tree that shares the unchanged subtrees. part.ts defines this folder's terms.
//
// `immer` and `mutative` work the same way, but a change to a date or to bytes reaches their committed state,
// `console.log` prints their internals, and their maps and sets fail `assert.deepStrictEqual`.

import { type ActorError, configError } from '../errors.ts';
import { CollectionPart } from './collection-part.ts';
import { OutsideObjects } from './outside-objects.ts';
import { absent, adoptedNesting, type Nesting, outsideNesting, partOf, type SlotHolder } from './part.ts';
import { copyExcept, plainCopy } from './plain-copy.ts';
import { assignedKind, copyLeaf, dataKind, isObject, isSameLeaf } from './plain-data.ts';
import { RecordPart } from './record-part.ts';
import { type BuildSource, StateBuilder } from './state-builder.ts';

/** Returns the error for a change after a handler has ended. */
export function endedError(): ActorError {
  return configError(
    'The handler has ended, so its context and state can no longer be changed. To get a copy that stays writable, ' +
      'call ctx.copy() in the handler. To change the state later, send the entity a message.',
  );
}

/**
 * Returns a deep copy that can be committed.
 * @param rootName - the name with which the path in an error starts
 * @throws ACTOR_NOT_SERIALIZABLE if the value is not plain data.
 */
export function toState(value: unknown, rootName = 'state'): unknown {
  return new StateBuilder(rootName).buildRoot(value, absent);
}

export class Draft implements BuildSource, SlotHolder {
  readonly #base: unknown;
  readonly #readOnlyReason: string | undefined;
  #state: unknown = absent;
  #isWritable: boolean;
  #isSealed = false;
  /** False until the handler writes, or reads a date or bytes, whose changes can't be intercepted. */
  #mayHaveChanged = false;
  #committedOpaques: Set<unknown> | undefined;
  /**
   * In a read-only draft: the dates and bytes that the handler has read, each with the content that it must still have.
   */
  #expectedLeaves: Map<object, object> | undefined;
  /** In a read-only draft: the slots that have received an object in the current `allowWrites`. */
  #assigned: [holder: SlotHolder, key: unknown][] | undefined;
  /** The draft of each object that `allowWrites` has copied, so that every read of that object returns the same draft. */
  #adopted: Map<object, unknown> | undefined;
  #outside: OutsideObjects | undefined;
  /** The copies of dates and bytes that the handler has got. */
  #leafCopies: Set<object> | undefined;
  #isStateAssigned = false;

  /** @param readOnlyReason - if given, a write outside `allowWrites` throws an error with this message */
  constructor(base: unknown, readOnlyReason?: string) {
    this.#base = base;
    this.#readOnlyReason = readOnlyReason;
    this.#isWritable = readOnlyReason === undefined;
  }

  get state(): unknown {
    if (this.#state === absent) this.#state = this.handOut(this.#base, '');
    return this.#isStateAssigned ? this.handOut(this.#state, outsideNesting) : this.#state;
  }

  set state(value: unknown) {
    this.beginWrite();
    this.#state = this.admit(value);
    this.#isStateAssigned = true;
    this.noteAssigned(this, undefined);
  }

  /**
   * Lets the synchronous `body` write to a read-only draft. The objects that it puts into the state are copied
   * when it ends, so that the next body finds them as a replay would. If it throws, its writes remain.
   */
  allowWrites<T>(body: () => T): T {
    if (this.#isWritable) return body();
    this.#checkLeaves();
    const assigned = (this.#assigned = []) as [SlotHolder, unknown][];
    this.#isWritable = true;
    try {
      const result = body();
      this.#outside?.requireUnchanged();
      return result;
    } finally {
      this.#isWritable = false;
      for (const [leaf, expected] of this.#expectedLeaves ?? [])
        if (!isSameLeaf(leaf, expected)) this.#expectedLeaves?.set(leaf, copyLeaf(leaf));
      for (const [holder, key] of assigned) holder.adoptSlot(key, (value) => this.#adopt(value));
      this.#outside = undefined;
    }
  }

  /**
   * Returns the next committed state, which is the base if nothing has changed. The draft stays writable.
   *
   * `growthBytes` is an upper bound for the growth of the encoded state, or Infinity if only the encoder can
   * tell whether the state is storable. `size-bounds.ts` states its limits.
   * @param omitsUndefinedFields - true if the store omits such fields, so that the next state must lack them too
   * @param valuesMax - the limit for the values that the handler has put into the state
   * @throws ACTOR_NOT_SERIALIZABLE if the handler has put anything but plain data into the state.
   */
  finish(omitsUndefinedFields = false, valuesMax?: number): { state: unknown; growthBytes: number } {
    if (!this.#mayHaveChanged) return { state: this.#base, growthBytes: 0 };
    if (!this.#isWritable) this.#checkLeaves();
    this.#outside?.requireUnchanged();
    const builder = new StateBuilder('state', this, omitsUndefinedFields, valuesMax);
    const state = builder.buildRoot(this.#state, this.#base);
    return { state, growthBytes: Object.is(state, this.#base) ? 0 : builder.growthBytes };
  }

  /** Makes every later write throw `endedError()`. Reads still work. */
  seal(): void {
    this.#isSealed = true;
  }

  // The remaining public methods are for the draft's parts and its builder.

  beginWrite(): void {
    if (this.#isSealed) throw endedError();
    if (!this.#isWritable) throw this.#readOnlyError();
    this.#mayHaveChanged = true;
  }

  noteCopied(original: object): void {
    this.#outside?.noteCopied(original);
  }

  admit(value: unknown): unknown {
    const part = partOf(value);
    // Copy a value from another draft, such as that of an earlier transaction, because it is read-only.
    return part === undefined || part.owner === this ? value : plainCopy(value);
  }

  draftOf(value: unknown): unknown {
    return this.#outside?.drafts.get(value as object) ?? this.#adopted?.get(value as object) ?? value;
  }

  withChanges(assigned: unknown): unknown {
    return this.#outside?.hasCopies === true ? this.handOut(assigned, outsideNesting) : assigned;
  }

  handOut(value: unknown, nesting: Nesting): unknown {
    if (!isObject(value) && typeof value !== 'function') return value;
    if (!nesting.startsWith(adoptedNesting)) return this.#wrap(value, nesting, true);
    if (this.#isGuarded(value)) return value;
    const drafts = nesting.startsWith(outsideNesting)
      ? (this.#outside ??= new OutsideObjects()).drafts
      : (this.#adopted ??= new Map<object, unknown>());
    // Unlike the committed tree, an adopted value may have a cycle, which `finish` detects by identity.
    const wrapped = drafts.get(value) ?? this.#wrap(value, nesting, false);
    drafts.set(value, wrapped);
    return wrapped;
  }

  #wrap(value: object, nesting: Nesting, isCommitted: boolean): unknown {
    const kind = typeof value === 'function' ? 'opaque' : isCommitted ? dataKind(value) : assignedKind(value);
    switch (kind) {
      case 'object':
      case 'array':
        return new RecordPart(this, kind, nesting, value).facade;
      case 'map':
      case 'set':
        return new CollectionPart(this, kind, nesting, value).facade;
      case 'leaf': {
        if (nesting.startsWith(outsideNesting)) this.noteCopied(value);
        const copy = copyLeaf(value);
        (this.#leafCopies ??= new Set()).add(copy);
        this.#mayHaveChanged = true;
        if (this.#readOnlyReason !== undefined) (this.#expectedLeaves ??= new Map()).set(copy, value);
        return copy;
      }
      case 'opaque':
        if (isCommitted) (this.#committedOpaques ??= new Set()).add(value);
        return value;
      case 'ref':
        return value;
    }
  }

  isCommittedOpaque(value: unknown): boolean {
    return this.#committedOpaques?.has(value) === true;
  }

  noteAssigned(holder: SlotHolder, key: unknown): void {
    this.#assigned?.push([holder, key]);
  }

  adoptSlot(_key: unknown, adopt: (value: unknown) => unknown): void {
    this.#state = adopt(this.#state);
  }

  /** Returns the draft of a copy that has no outside object in it. */
  #adopt(value: unknown): unknown {
    const isOwn = (one: object): boolean => this.#isGuarded(one) && partOf(one)?.isOutside !== true;
    if (!isObject(value) || isOwn(value)) return value;
    return this.handOut(
      copyExcept(value, isOwn, (one) => this.draftOf(one) as object),
      adoptedNesting,
    );
  }

  /** Returns true if this draft has created the object, so that no write to it reaches other code. */
  #isGuarded(value: object): boolean {
    return partOf(value)?.owner === this || this.#leafCopies?.has(value) === true;
  }

  #checkLeaves(): void {
    for (const [leaf, expected] of this.#expectedLeaves ?? [])
      if (!isSameLeaf(leaf, expected)) throw this.#readOnlyError();
  }

  #readOnlyError(): ActorError {
    return configError(this.#readOnlyReason ?? '');
  }
}
