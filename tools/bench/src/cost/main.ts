// The entry point of a contender's process in the cost benchmark. It starts a shop and runs its buyers.
import { borrowPackages } from '../borrowed-packages.ts';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { startCostMeter } from '../workflow/costs.ts';
import type { Assignment, PreparedWorkload } from '../workload.ts';
import { buyers, type Shop } from './shop.ts';

borrowPackages();

// A process loads only its own contender.
async function openShop({ contender, workload }: Assignment, dir: string): Promise<Shop> {
  const kind = workload.includes('postgres') ? 'postgres' : 'raft';
  if (workload.endsWith('http'))
    return (await import('./http.ts')).httpShop(contender === 'restate' ? contender : kind, dir);
  if (contender === 'sql') return (await import('./sql.ts')).sqlShop(dir);
  if (contender === 'dbos') return (await import('./dbos.ts')).dbosShop(dir);
  return (await import('./ours.ts')).ourShop(contender, kind, workload.startsWith('oneNode') ? 1 : 3, dir);
}

async function prepare(assignment: Assignment, dir: string): Promise<PreparedWorkload> {
  const shop = await openShop(assignment, dir);
  const { seatCount } = await import('example-tickets/dist/protocol.js');
  const { showIdOf } = await import('../tickets/halls.ts');
  const active = assignment.workload.startsWith('crowd') ? buyers : buyers.slice(0, 16);
  const halls = assignment.workload.startsWith('oneShow') ? 1 : active.length;
  const lastSeats: number[] = [];
  /** When a show is sold out, the next one in its hall goes on sale. */
  const takeSeat = (hall: number) => {
    const number = (lastSeats[hall] = (lastSeats[hall] ?? -1) + 1);
    return { showId: showIdOf(hall + halls * Math.floor(number / seatCount)), seat: number % seatCount };
  };
  return {
    async round(roundMs) {
      const costsPer = await startCostMeter(shop);
      const startMs = performance.now();
      let orders = 0;
      const buy = async (buyer: string, at: number): Promise<void> => {
        do {
          const order = { buyer, ...takeSeat(at % halls), node: orders++ % 3 };
          if (!(await shop.serve(order))) throw new Error(`Wrong result for ${JSON.stringify(order)}.`);
        } while (performance.now() - startMs < roundMs);
      };
      await Promise.all(active.map(buy));
      const perSecond = (orders / (performance.now() - startMs)) * 1_000;
      const { processorMs, ownMs = 0, ...costs } = await costsPer(orders);
      const clientMs = shop.isRemote === true ? ownMs : 0;
      return {
        perSecond,
        operations: orders,
        ...costs,
        ...(processorMs !== undefined && { processorMs: processorMs - clientMs }),
      };
    },
    stop: () => shop.stop(),
  };
}

serveBenchmark((assignment) => withDataDir((dir) => prepare(assignment, dir)));
