// Meters with a total for each tenant.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import { callEveryMatch, manyEntities, total } from '@actor/patterns';

type State = { tenant: string; wh: number };

const meter = durable(protocol('meter', { update: ask<Partial<State>, State>() }), {
  state: (): State => ({ tenant: '', wh: 0 }),
  on: { update: ({ state }, fields) => ({ ...Object.assign(state, fields) }) },
});

export function hostMeters(cluster: ClusterManager) {
  const usage = total('usage', meter, {
    by: ({ tenant }) => tenant,
    cumulative: { wh: ({ wh }) => wh },
    resetOn: 'zero',
  });
  const meters = manyEntities(cluster, meter, {
    shards: 2,
    index: { fields: ({ tenant }) => ({ tenant }), lists: [['tenant']] },
    totals: { usage },
  });
  const recounts = callEveryMatch(cluster, meters, { name: 'recount', call: 'recount', runs: { shards: 2 } });
  return { meters, recounts, members: cluster.entities(meters.protocol) };
}
