// Decides whether the bystanders of a load fare worse with the protection than without it.
//
// A control run has the same seed, and turns the protection off only when the load starts. Both runs therefore start the
// load with the same leaders and owners, and make the same calls at the same times, so each call is compared with its
// twin. But the schedules differ from then on. If the protection does no harm, a call is as likely to fare better than its
// twin as worse, and only an excess of worse calls that chance doesn't explain counts:
//
// - Of n independent differences, the excess is above 3·√n in about one run of a thousand (a sign test).
// - Differences also come in bursts: one wait for a connection or for a shard to move can hit all calls of one timeout.
//   One such burst is allowed.
// - Chance can have lasting effects too, such as the node on which a deploy leaves the busy entities. The run must
//   therefore be worse than each of several control runs, whose schedules differ from each other.
import type { Problem } from './injection.ts';
import { type Call, callsPerSecond, callTimeoutMs } from './workload.ts';

const slowCallMs = 1_000;
const burstCalls = (callsPerSecond * callTimeoutMs) / 1_000;
const controlRunsMax = 3;

type Result = Pick<Call, 'error' | 'tookMs'>;

/** Returns 0 for a quick call, 1 for a slow one, and 2 for a failed one. */
const harmOf = ({ error, tookMs = 0 }: Result): number =>
  error === undefined ? Number(tookMs > slowCallMs) : 2;

/**
 * @param calls - the calls during the load, in order
 * @param runControl - returns the same calls of the control run with that number
 */
export async function compareWithControls(
  calls: readonly Result[],
  runControl: (number: number) => Promise<readonly Result[]>,
): Promise<readonly Problem[]> {
  // No control run can do better than this, so most seeds need none.
  if (calls.filter((call) => harmOf(call) > 0).length <= burstCalls) return [];
  const findings: string[] = [];
  for (let number = 0; number < controlRunsMax; number += 1) {
    const twins = await runControl(number);
    // A deploy can make the load last longer in one of the runs.
    const differences = calls.flatMap((call, at) => (twins[at] ? harmOf(call) - harmOf(twins[at]) : []));
    const worse = differences.filter((one) => one > 0).length;
    const better = differences.filter((one) => one < 0).length;
    if (worse - better <= burstCalls + 3 * Math.sqrt(worse + better)) return [];
    findings.push(`${worse} of ${differences.length} calls fared worse and ${better} better`);
  }
  const text = `compared with each run without the protection, ${findings.join('; ')}`;
  return [{ check: 'bystanders fare no worse', text }];
}
