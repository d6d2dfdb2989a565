// A tenant's endpoints. One transaction numbers a message, stores it for replays, and queues it for each endpoint.

import { durable } from '@actor/core';
import { Deliveries } from './deliver.ts';
import { type Endpoint, Tenant } from './protocols.ts';
import type { Services } from './services.ts';

const insert = 'insert into public.message (tenant, sequence, body) values ($1, $2, $3)';

export const tenant = durable(Tenant, {
  state: (_: Services) => ({ sequence: 0, endpoints: new Map<string, Endpoint>() }),
  views: { endpoint: ({ state }, id) => state.endpoints.get(id) },
  on: {
    setEndpoint: ({ state }, { id, ...endpoint }) => void state.endpoints.set(id, endpoint),
    removeEndpoint: ({ state }, id) => void state.endpoints.delete(id),
    publish(ctx, event) {
      const [tenant, sequence] = [ctx.entityId, ++ctx.state.sequence];
      const body = JSON.stringify({ ...event, sequence, timestamp: new Date(ctx.now()) });
      ctx.args.db.onCommit(ctx, (tx) => tx.query(insert, [tenant, sequence, body]));
      for (const endpoint of ctx.state.endpoints.keys())
        Deliveries.add(ctx, { tenant, endpoint, message: { sequence, body } });
    },
  },
});
