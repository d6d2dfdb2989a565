// Simulates five nodes that coordinate through a database.
import { type Fault, RandomStream } from '@actor/core/testkit';
import { checkMinorityStops } from '@actor/testkit/plugin';
import { simulate, type SimulateOptions } from '@actor/testkit';

import { type DatabaseFaults, SimulatedDatabase } from './simulated-database.ts';

export const shortLeaseMs = 2_000;

const isDuring = (cut: Fault, other: Fault): boolean =>
  cut !== other && other.atMs < cut.atMs + cut.forMs && cut.atMs < other.atMs + other.forMs;

interface RunOptions extends Partial<SimulateOptions> {
  /** Whether about half of the processes don't use the table of leases, as during a deploy or a rollback. */
  readonly isMixed?: boolean;
  /** The share of the processes that have the option `fastFailover`. */
  readonly fastShare?: number;
}

export async function run(
  seed: number,
  { config, isMixed = false, fastShare = 0, ...options }: RunOptions,
  faults: DatabaseFaults,
  leaseMs = shortLeaseMs,
) {
  const database = new SimulatedDatabase();
  const random = new RandomStream(seed);
  if (isMixed) database.hasLeaseTable = () => random.chance(0.5);
  if (fastShare > 0) database.hasFastFailover = () => random.chance(fastShare);
  const result = await simulate({
    seed,
    nodes: 5,
    config: { consensus: database.consensus, leaseMs, ...config },
    onViolation: 'return',
    outside: (simulation) => database.begin(simulation, faults),
    ...options,
  });
  const { violations, history, schedule } = result;
  const epochs = history.flatMap((seen) =>
    seen.kind === 'acted' && seen.epoch !== undefined ? seen.epoch : [],
  );
  // Every side of a partition can reach the database, so the leader needs time to notice that it is in the
  // minority. An overlapping fault can change which side that is.
  const alone = schedule.faults.filter((cut) => !schedule.faults.some((other) => isDuring(cut, other)));
  const lateStops = checkMinorityStops(history, { ...schedule, faults: alone }, { leaseMs: 2 * leaseMs });
  return {
    violations: [...violations.filter(({ promise }) => promise !== 'G9'), ...lateStops],
    epochs,
    hasLost: database.hasLost,
  };
}
