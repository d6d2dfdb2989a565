// Fuzzes the load reports that nodes send to the leader.
import { loadReportProtocol } from '../../../../packages/cluster/src/clustering/load/load-report.ts';
import { HostLoads } from '../../../../packages/cluster/src/clustering/load/host-loads.ts';
import { protocolTarget } from '../node-messages.ts';
import type { FuzzTarget } from '../target.ts';

const shards = Array.from({ length: 6 }, (_, shard) => ['cart', shard, 0.05, 1.5] as const);
const usual = { host: 1, number: 3, sinceMs: 5_000, load: 0.4, busyKinds: ['cart'], shards };

export const loads: FuzzTarget = protocolTarget(loadReportProtocol, [usual], (report) => {
  const known = new HostLoads(5_000);
  known.recordReport(1, usual, 0);
  known.recordReport(2, report, 0);
  known.refreshEstimates(new Map([1, 2].map((id) => [id, undefined])), 0);
  if (!(known.hostLoadWithShard('cart', 0, 2) >= 0)) throw new Error('The computed load is negative or NaN.');
});
