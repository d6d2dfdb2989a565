// The workload for the fetch client: every node has a gateway, and clients outside the cluster call entities and runs.
import type { Violation } from '@actor/testkit/plugin';
import { FetchClients } from '../calls/fetch-clients.ts';
import { hostShop } from '../calls/shop.ts';
import type { Program } from './ticket-run.ts';

/** The mean interval between the calls that each running node adds. */
const callMs = 250;
/** A run's keys expire by its own node's clock, with a margin of this much. */
const runClockSkewMaxMs = 60_000;

export function callRun(): Program {
  let clients: FetchClients;
  let found: Awaited<ReturnType<FetchClients['finish']>> = { ledgers: [], runs: [] };
  const counts: Record<string, number> = {};
  return {
    counts,
    outside(simulation) {
      clients = new FetchClients(simulation.runtime('clients'), simulation.random('fetch clients'));
    },
    async workload(process) {
      const { cluster, runtime } = process;
      const web = hostShop(process, clients);
      clients.balancer.add({ web, runtime });
      await Promise.all([cluster.open(web), process.started]);
      process.every(callMs, () => clients.step());
    },
    async check() {
      found = await clients.finish();
      Object.assign(counts, clients.counts);
    },
    judged(result) {
      const hasWrongClock = result.schedule.faults.some(
        (fault) => fault.kind === 'clock-jump' && Math.abs(fault.byMs) > runClockSkewMaxMs,
      );
      const texts = [...found.ledgers, ...(hasWrongClock ? [] : found.runs)];
      const violations = texts.map((text): Violation => ({ promise: 'check', text }));
      return {
        ...result,
        ok: result.ok && texts.length === 0,
        violations: [...violations, ...result.violations],
      };
    },
  };
}
