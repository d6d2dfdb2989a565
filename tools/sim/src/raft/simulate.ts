// Runs one simulation of a Raft group. The nodes bootstrap and serve clients while faults are injected, and
// the group must work again once the faults end. The result is determined by the job.
import { drawFaults, RandomStream } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { type GroupFault, type GroupSchedule, faultRatesFor, oldImage } from './faults.ts';
import { Group } from './group.ts';
import { checkHealth, runFor, waitUntilStable } from './health.ts';
import { GroupInjection } from './injection.ts';
import { soleVoterMs, type Plan, createPlan } from './plan.ts';

const reportedViolationsMax = 5;

export async function simulateRaft(job: Job): Promise<Outcome> {
  const { seed, size, isTold } = job;
  const plan = createPlan(seed, size);
  const group = new Group({ seed, plan, isTold });
  const injection = new GroupInjection(group);
  const { simulation, violations, eventLog } = group;
  const nodes = group.nodes.map(({ nodeId }) => nodeId);
  const untilMs = plan.calmMs + plan.faultsMs;
  const schedule =
    job.schedule === undefined
      ? drawSchedule(seed, plan, nodes)
      : restrictSchedule(job.schedule as GroupSchedule, nodes, untilMs);
  const clients = new AbortController();
  try {
    const served = group.start(clients.signal);
    injection.start(schedule);
    await runFor(group, untilMs);
    const admitted = injection.heal(clients.signal);
    const stop = async (): Promise<void> => {
      clients.abort();
      await Promise.all([served, admitted]);
    };
    const { electionTimeoutMs } = plan.raft;
    await injection.restoreImages(() => waitUntilStable(group, electionTimeoutMs));
    await checkHealth(group, electionTimeoutMs, stop);
    if (violations.length === 0) group.oracle.check();
  } catch (error) {
    group.fail(`a simulation event threw an error: ${error instanceof Error ? error.stack : String(error)}`);
  }
  const { nodes: count, clients: clientsCount, faultsMs, images, uncommittedMax } = plan;
  const stats = {
    virtualMs: Math.round(simulation.nowMs),
    events: simulation.events,
    messages: group.completedCalls,
    faults: injection.count,
  };
  const traceHash = simulation.traceHash();
  return {
    job: {
      ...job,
      size: { nodes: count, clients: clientsCount, faultsMs, images, uncommittedMax },
      schedule,
    },
    traceHash,
    stats,
    failure: violations.length === 0 ? undefined : describeFailure(job, { violations, traceHash, stats }),
    ...(eventLog === undefined ? {} : { story: eventLog.lines }),
  };
}

function drawSchedule(seed: number, plan: Plan, nodes: readonly string[]): GroupSchedule {
  const { raft, calmMs, faultsMs, images } = plan;
  const drawn = drawFaults(faultRatesFor(raft.electionTimeoutMs), {
    seed,
    nodes,
    fromMs: calmMs,
    untilMs: calmMs + faultsMs,
  });
  if (!images) return drawn;
  // Take one image of the sole voter, and one while the group is growing.
  const random = new RandomStream(seed).fork('images');
  const early = [random.between(0, soleVoterMs), random.between(soleVoterMs, 2 * soleVoterMs)].map((atMs) =>
    oldImage({ atMs, forMs: 1 }, nodes[0] ?? '', random, nodes),
  );
  return { faults: [...early, ...drawn.faults].sort((a, b) => a.atMs - b.atMs) };
}

/**
 * Returns the faults of a schedule that apply to this run, which may be smaller than the run that the
 * schedule was made for.
 */
function restrictSchedule(
  { faults }: GroupSchedule,
  nodes: readonly string[],
  untilMs: number,
): GroupSchedule {
  const named = (fault: GroupFault): readonly string[] => {
    if (fault.kind === 'copied-disk') return [fault.node, fault.from];
    if (fault.kind === 'old-image') return [fault.node, fault.onto ?? fault.node];
    if ('node' in fault) return [fault.node];
    return fault.kind === 'power-cut' ? fault.nodes : [];
  };
  const isWithin = (fault: GroupFault): boolean =>
    fault.atMs + fault.forMs <= untilMs && named(fault).every((node) => nodes.includes(node));
  return { faults: faults.filter(isWithin) };
}

function describeFailure(
  job: Job,
  { violations, traceHash, stats }: Pick<Group, 'violations'> & Pick<Outcome, 'traceHash' | 'stats'>,
): string {
  return [
    `Seed ${job.seed} violates Raft's guarantees:`,
    ...violations.slice(0, reportedViolationsMax).map((text) => `  ${text}`),
    `  ${stats.faults} faults in ${stats.virtualMs} virtual ms, trace ${traceHash}.`,
    `  To run it again: ${replayCommand(job)}`,
  ].join('\n');
}
