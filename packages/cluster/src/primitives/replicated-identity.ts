// The identity of a replicated store, which is its consensus group. The shard table stores it.

import type { StoreIdentity } from '@actor/core/plugin';

const replicatedIdPrefix = 'group:';

export const isReplicated = (store: StoreIdentity | undefined): boolean =>
  store?.id.startsWith(replicatedIdPrefix) === true;

export const replicatedIdentity = (group: string): StoreIdentity => ({
  id: replicatedIdPrefix + group,
  description: `the replicated store "${group}"`,
});
