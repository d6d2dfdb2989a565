// Releases up to 4187d223 derive the name of a row's stamp from source text. An index takes over the name that its
// stored rows have, so that they stay valid, and nodes of that release accept the rows of this one.

import { isActorError } from '@actor/core';
import { isRowStamp } from '@actor/core/plugin';
import type { IndexDefinition } from '../indexes/index-definition.ts';
import { isEarlierStamp, versionOfStamp } from '../indexes/row-stamp.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';

const sampledRowsMax = 8;

/** Resolves with the argument of {@link IndexDefinition.useStamps}, or with undefined if no row has such a stamp. */
export async function findEarlierStamp(
  store: StoreAdapter,
  type: string,
  { ownStamp }: IndexDefinition,
): Promise<Record<string, string> | undefined> {
  for (const key of (await store.index?.keys(type, { limit: sampledRowsMax })) ?? []) {
    const stored = await store.read(key).catch((error: unknown) => {
      if (!isActorError(error, 'ACTOR_STORAGE_CORRUPT')) throw error;
    });
    const stamps = Object.keys(stored?.row?.fields ?? {}).filter(isRowStamp);
    if (!stamps.every(isEarlierStamp)) return undefined;
    const stamp = stamps.findLast((name) => versionOfStamp(name) === versionOfStamp(ownStamp));
    if (stamp !== undefined) return { [ownStamp]: stamp };
  }
  return undefined;
}
