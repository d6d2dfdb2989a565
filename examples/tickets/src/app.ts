// Hosts the shop's entity types and its workflow on a node.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { workflows } from '@actor/workflow';
import { purchase } from './purchase.ts';
import { show } from './show.ts';
import { wallet } from './wallet.ts';

export function createApp(cluster: ClusterManager, storage: { store: StateStoreFactory }) {
  const options = {
    ...storage,
    deduplicateBy: 'time', // idempotency keys expire
    deduplicateForMs: 3_600_000, // after an hour, so that even a flood of refused calls fits in the store
    handlerTimeoutMs: 30_000, // a handler that hangs is rolled back
    serializePayloads: true, // a handler gets the same payload from every node
  } as const;
  return {
    shows: cluster.entities(show, options),
    wallets: cluster.entities(wallet, options),
    purchases: workflows(cluster, purchase, { ...storage, keepMs: 0 }),
  };
}

export type App = ReturnType<typeof createApp>;
