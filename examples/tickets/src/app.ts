// Hosts the shop's entity types and its workflow on a node.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { workflows } from '@actor/workflow';
import { purchase } from './purchase.ts';
import { show } from './show.ts';
import { wallet } from './wallet.ts';

export function createApp(cluster: ClusterManager, storage: { store: StateStoreFactory }) {
  return {
    shows: cluster.entities(show, storage),
    wallets: cluster.entities(wallet, storage),
    purchases: workflows(cluster, purchase, { ...storage, keepMs: 0 }),
  };
}

export type App = ReturnType<typeof createApp>;
