// Tells a store's failover or restart from a copy of it. Both have the bound store's id, but another history
// or instance. The difference is that the bound store is gone after a failover, whereas other nodes still
// reach the original of a copy.

import type { StoreIdentity } from '@actor/core/plugin';

const copyFields = ['history', 'instance'] as const;

export const tellsCopiesApart = (store: StoreIdentity): boolean =>
  copyFields.some((field) => store[field] !== undefined);

/**
 * Returns true if `bound` has the id of `own`, and matches each field by which `own` identifies its copy. A
 * binding in older data has none of those fields.
 */
export const namesCopy = (bound: StoreIdentity, own: StoreIdentity): boolean =>
  bound.id === own.id && copyFields.every((field) => own[field] === undefined || own[field] === bound[field]);

const mayBeSameCopy = (one: StoreIdentity, other: StoreIdentity): boolean =>
  one.id === other.id &&
  copyFields.every((field) => one[field] === undefined || (other[field] ?? one[field]) === one[field]);

/** Another node's report on the store that it reaches. */
export interface StoreReport {
  /** Undefined if the node has no store for the type, or if the node or its store has not replied. */
  readonly store?: StoreIdentity | undefined;
  /** True if the node uses that store. */
  readonly isProven?: boolean | undefined;
}

export interface CopyReport extends StoreReport {
  /** True if the shard table says that the node accepts shards of the type. */
  readonly isServing: boolean;
}

export interface CopyEvidence {
  readonly bound: StoreIdentity;
  /** This node's store. It must be the same before and after the reports. */
  readonly own: StoreIdentity;
  readonly reports: readonly CopyReport[];
  /** True if this node's address has led to the bound copy before. */
  readonly hasServedBound: boolean;
  /**
   * True if this node's store has been found to be a copy. It must not take over as soon as the others stop.
   */
  readonly wasCopy: boolean;
}

/**
 * - `successor`: the store has taken the bound one's place at the address of a node that serves the type.
 * - `unopposed`: no node serves the type, as in a restore.
 * - `copy`: another copy is, or was, still in use.
 * - `unconfirmed`: the nodes that serve the type haven't said which copy they have.
 */
export type CopyVerdict = 'successor' | 'unopposed' | 'copy' | 'unconfirmed';

export function judgeCopy({ bound, own, reports, hasServedBound, wasCopy }: CopyEvidence): CopyVerdict {
  // The binding may be outdated, as when it comes from a copy of the consensus too. So a node that is new to
  // the type yields to any copy that is in use.
  const isOriginal = ({ store, isProven }: CopyReport): boolean =>
    store?.id === own.id &&
    !mayBeSameCopy(store, own) &&
    (mayBeSameCopy(store, bound) || (isProven === true && !hasServedBound));
  if (reports.some(isOriginal)) return 'copy';
  const serving = reports.filter(({ isServing }) => isServing);
  // A new process may answer for a host that has died, so only a node that uses its store can confirm this
  // one.
  const confirms = ({ store, isProven }: CopyReport): boolean =>
    isProven === true && store !== undefined && mayBeSameCopy(store, own);
  if (hasServedBound || serving.some(confirms)) return 'successor';
  if (wasCopy) return 'copy';
  return serving.length === 0 ? 'unopposed' : 'unconfirmed';
}
