// The shop as an application: the entity types and the workflow that each node hosts.

import { defineApp } from '@actor/cluster';
import { workflows } from '@actor/workflow';
import { purchase } from './purchase.ts';
import { show } from './show.ts';
import { wallet } from './wallet.ts';

// Idempotency keys expire after an hour, so that even a flood of refused calls fits in the store.
const options = { deduplicateForMs: 3_600_000 };

export const app = defineApp((cluster) => ({
  shows: cluster.entities(show, options),
  wallets: cluster.entities(wallet, options),
  purchases: workflows(cluster, purchase, { keepMs: 0 }),
}));

export type App = ReturnType<typeof app>;
