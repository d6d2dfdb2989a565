// The application: the entity types, workflows and queues that each node hosts.

import { defineApp } from '@actor/cluster';
import { manyEntities } from '@actor/patterns';
import { workflows } from '@actor/workflow';
import { collect } from './collect.ts';
import { deliver, Deliveries, Senders } from './deliver.ts';
import { replay } from './replay.ts';
import type { Services } from './services.ts';
import { subscription } from './subscription.ts';
import { tenant } from './tenant.ts';
import { meter, Usage } from './usage.ts';

export const app = defineApp((cluster, services: Services) => {
  const args = () => services;
  return {
    subscriptions: cluster.entities(subscription, { args }),
    meters: manyEntities(cluster, meter, { totals: { usage: Usage } }),
    // The console shows no secrets.
    tenants: cluster.entities(tenant, { args, inspect: ({ endpoints }) => [...endpoints.keys()] }),
    collections: workflows(cluster, collect, { args }),
    deliveryRuns: workflows(cluster, deliver, { args }),
    replays: workflows(cluster, replay, { args }),
    deliveries: Deliveries.host(cluster),
    senders: Senders.host(cluster),
  };
});

export type App = ReturnType<typeof app>;
