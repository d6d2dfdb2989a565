// Finds the entity types that have states in a store, and that a node which adds a type there doesn't name.

import type { Ownership } from '../../clustering/ownership/ownership.ts';
import { isNonEntityKey } from '../persistence/entity-key.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';

interface OmissionQuery {
  /** The type of which the store has no record. */
  readonly type: string;
  readonly store: StoreAdapter;
  readonly ownership: Ownership;
  readonly named: readonly string[];
  readonly hasRecord: (type: string) => Promise<boolean>;
}

/** Resolves with true unless the store is known to have no state of the type. */
export async function hasStates({ index }: StoreAdapter, type: string): Promise<boolean> {
  if (index === undefined || (await index.keys(type, { limit: 1 })).length > 0) return true;
  return ((await index.countUnnamed?.()) ?? 0) > 0;
}

/**
 * Resolves with undefined if the node omits nothing, or if the type has run before. The names are incomplete for a
 * store that has only their hashes.
 */
export async function findOmittedTypes(query: OmissionQuery): Promise<readonly string[] | undefined> {
  const { type, store, ownership, named, hasRecord } = query;
  const { index } = store;
  if (index === undefined) return undefined;
  const others = await index.otherKinds?.(named);
  if (others?.kinds.length === 0 && others.statesOfUnnamedKinds === 0) return undefined;
  if (await hasStates(store, type)) return undefined;
  // In a replicated store, release 4187d223 leaves no sign of a type without states. So the type counts as new only if
  // no other node serves it, and this release has run the omitted one.
  const isReplicated = store.group !== undefined;
  if (isReplicated) await ownership.storeBindings?.catchUp();
  if (isReplicated && ownership.storeBindings?.servingHosts(type).length) return undefined;
  const omitted: string[] = [];
  for (const name of new Set([...(others?.kinds ?? []), ...(ownership.entityTypes?.() ?? [])])) {
    if (named.includes(name) || isNonEntityKey(name) || (isReplicated && !(await hasRecord(name)))) continue;
    if ((await index.keys(name, { limit: 1 })).length > 0) omitted.push(name);
  }
  const hasUnnamed = !isReplicated && (others?.statesOfUnnamedKinds ?? 0) > 0;
  return omitted.length > 0 || hasUnnamed ? omitted.toSorted() : undefined;
}
