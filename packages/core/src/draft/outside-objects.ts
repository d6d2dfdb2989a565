// Tracks the outside objects of a draft: those that the handler has put into the state, and that other code may share.
// The state shows such an object as it is until the handler writes to it through the state. That write goes to a copy.
// From then on the original must not change, because the state would miss the change.

import { configError } from '../errors.ts';
import { copyLeaf, dataKind, isSameLeaf } from './plain-data.ts';

export class OutsideObjects {
  /** What the handler gets when it reads an outside object from the state. */
  readonly drafts: Map<object, unknown> = new Map();
  /** For each object that the state has copied, a function that tells whether the original is unchanged since. */
  #checks: Map<object, () => boolean> | undefined;

  /** True if the state may differ from one of the originals. */
  get hasCopies(): boolean {
    return this.#checks !== undefined;
  }

  /** Records that the state has its own copy of the object's top level. */
  noteCopied(original: object): void {
    if (this.#checks?.has(original) !== true)
      (this.#checks ??= new Map()).set(original, createUnchangedCheck(original));
  }

  /** Throws if an original has changed since the state copied it. */
  requireUnchanged(): void {
    for (const isUnchanged of this.#checks?.values() ?? [])
      if (!isUnchanged())
        throw configError(
          'The handler has put an object into the state, used it through ctx.state, and then changed the original. The state has its own copy by then, and would lose that change. After the assignment, read the object from ctx.state and change only that.',
        );
  }
}

function createUnchangedCheck(original: object): () => boolean {
  if (dataKind(original) === 'leaf') {
    const copy = copyLeaf(original);
    return () => isSameLeaf(original, copy);
  }
  const before = contentOf(original);
  return () => {
    const after = contentOf(original);
    return after.length === before.length && after.every((one, at) => Object.is(one, before[at]));
  };
}

/** Lists the top level of a container. It calls no getter, because a getter may return a new object each time. */
function contentOf(container: object): readonly unknown[] {
  const kind = dataKind(container);
  if (kind === 'array') return [(container as unknown[]).length, ...(Object.values(container) as unknown[])];
  if (kind === 'map' || kind === 'set') return [...(container as Set<unknown>).entries()].flat();
  return Object.keys(container).flatMap((key): unknown[] => [
    key,
    Object.getOwnPropertyDescriptor(container, key)?.value,
  ]);
}
