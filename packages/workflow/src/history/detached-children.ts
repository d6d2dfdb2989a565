// The children that a cancellation must reach although the entries of the current round don't show them as
// unfinished. They are:
// - the unfinished children of earlier rounds,
// - the unfinished children of a run that is done and has a parent,
// - children that are done but have unfinished descendants.
//
// A child leaves the list when it reports that it and all its descendants have ended. This is a stored format.
// An element may refer to a run that has ended.

import type { ChildAddress } from '../contract/status.ts';
import { serializedByteLength } from './values.ts';

export interface DetachedChild extends ChildAddress {
  /** The idempotency key of the step that started the child. */
  readonly key: string;
}

/** The fields of a history that hold the list. */
export interface DetachedChildren {
  /** The detached children, oldest first. */
  detachedChildren?: readonly DetachedChild[] | undefined;
  /** The number of children that were dropped from `detachedChildren` because the list was full. */
  droppedChildren?: number | undefined;
}

export type DetachedChildrenChange =
  | { readonly is: 'detach'; readonly children: readonly DetachedChild[]; readonly maxBytes: number }
  | { readonly is: 'detached-end'; readonly key: string };

export const isDetachedChild = ({ detachedChildren }: Readonly<DetachedChildren>, key: string): boolean =>
  detachedChildren?.some((child) => child.key === key) === true;

export function applyToDetachedChildren(history: DetachedChildren, change: DetachedChildrenChange): void {
  const before = history.detachedChildren ?? [];
  if (change.is === 'detached-end') {
    const remaining = before.filter(({ key }) => key !== change.key);
    history.detachedChildren = remaining.length === 0 ? undefined : remaining;
    return;
  }
  const all = [...before, ...change.children];
  let bytes = 0;
  const dropped =
    all.findLastIndex((child) => (bytes += serializedByteLength(JSON.stringify(child))) > change.maxBytes) +
    1;
  history.detachedChildren = all.slice(dropped);
  if (dropped > 0) history.droppedChildren = (history.droppedChildren ?? 0) + dropped;
}
