// Simulates a whole cluster in one of four modes: without plugins, with Raft, with gossip, or with both.
import { replicatedState } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { type Fault, type FaultSchedule, planFaults, RandomStream } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { fileStorage, raft } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { describeFailure, type Violation } from '@actor/testkit/plugin';
import { simulate, type SimulatedConfig } from '@actor/testkit';
import { drawEntitiesMemory } from '../entities-memory.ts';
import { callSituations } from '../calls/fetch-clients.ts';
import { type Job, type Outcome, replayCommand, type Size } from '../job.ts';
import { ReplicaCheck } from '../replica-check.ts';
import { eagerBalancing } from '../subscriptions/subscription.ts';
import { hasTicketEvents } from '../tickets/ticket.ts';
import { restartsInTurn } from '../transfers/restarts.ts';
import { situations } from '../transfers/transfer.ts';
import { callRun } from './call-run.ts';
import { largeValueRun, largeValueSituations, smallSendQueues } from './large-value-run.ts';
import { PermanentObservers } from './permanent-observers.ts';
import { subscriptionRun, withOneWrongClock } from './subscription-run.ts';
import { type Program, ticketRun } from './ticket-run.ts';
import { transferRun } from './transfer-run.ts';
import { withValues } from './value-run.ts';
import { workflowRun } from './workflow-run.ts';

const storage = fileStorage({ dir: 'data', segmentBytes: 65_536 });
const consensus = raft({ storage });
/** Its log is so short that a node needs a snapshot after many faults. Tickets and transfers have large states. */
const consensusWithShortLog = (tickets: boolean, transfers: boolean) =>
  raft({ storage, snapshotAfterBytes: tickets ? 200_000 : transfers ? 10_000 : 2_000, keepEntries: 10 });

/** `replicatedState()` on the stand-in for LMDB. Each node commits at moments of its own. */
const diskStore: StateStoreFactory = (context) => {
  const pendingMaxBytes = Math.ceil(20_000 * 20 ** context.runtime.random());
  return replicatedState({ storage: simulatedReplica({ dir: 'states', pendingMaxBytes }) })(context);
};

const modes: Readonly<Record<string, Partial<SimulatedConfig>>> = {
  alone: { enableConsensus: false },
  raft: { consensus },
  gossip: { gossip: gossip(), enableConsensus: false },
  both: { consensus, gossip: gossip() },
};
const names = Object.keys(modes);
/**
 * The modes that a seed selects from. Three quarters of the runs use consensus, which is required for
 * guaranteed ownership.
 */
const modesBySeed = ['alone', 'raft', 'raft', 'both', 'gossip', 'raft', 'both', 'both'] as const;

function chooseMode(seed: number, needsConsensus: boolean): string {
  const mode = modesBySeed[Math.abs(seed) % modesBySeed.length] ?? '';
  return needsConsensus && modes[mode]?.consensus === undefined ? 'raft' : mode;
}

/** Gossip makes a run much slower, and has no part in a transaction. */
const chooseModeWithoutGossip = (seed: number): string => (seed % 2 === 0 ? 'alone' : 'raft');

/** Chooses from a random stream of its own, so that the rest of a run doesn't depend on the choice. */
function chooseTransport({ seed, size }: Job): 'memory' | 'basic' {
  const name =
    size?.transport ?? (new RandomStream(seed).fork('transport').chance(0.25) ? 'basic' : 'memory');
  if (name === 'memory' || name === 'basic') return name;
  throw new TypeError(`Unknown transport "${name}". Use memory or basic.`);
}

/** The fault-free time of a run, for the cluster to form before the faults and to recover afterwards. */
const faultFreeMs = 18_500;
/** The fault-free time with gossip, which takes longer to recover. */
const gossipFaultFreeMs = 28_500;

/** The time at which faults start. */
const faultsStartMs = 2_000;
/** The interval between nodes in a rolling deploy. */
const deployIntervalMs = 3_000;

/**
 * Plans a rolling deploy combined with faults that stop no node. Random faults rarely let a node return with
 * an empty or copied disk, because all other nodes must be ready at that moment.
 */
function planRollingDeploy(
  seed: number,
  count: number,
  faultsMs: number,
  intervalMs = deployIntervalMs,
): FaultSchedule {
  const nodes = nodeNames(count);
  const leaves = Array.from({ length: Math.floor(faultsMs / intervalMs) }, (_, turn): Fault => ({
    kind: 'leave',
    atMs: faultsStartMs + (turn + 0.5) * intervalMs,
    forMs: 1_000,
    node: `node-${1 + (turn % count)}`,
  }));
  const kinds = ['resets', 'clock-drift', 'clock-jump'] as const;
  const { faults } = planFaults({
    seed,
    nodes,
    kinds,
    fromMs: faultsStartMs,
    untilMs: faultsStartMs + faultsMs,
  });
  return { faults: [...leaves, ...faults].sort((a, b) => a.atMs - b.atMs) };
}

const nodeNames = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `node-${index + 1}`);

/**
 * Plans the faults in advance, because the expiry model needs to know the clock faults. Half of the runs are
 * deploys without node failures.
 */
function subscriptionFaults(seed: number, count: number, faultsMs: number): FaultSchedule {
  const { faults } = new RandomStream(seed).fork('deploy').chance(0.5)
    ? { faults: planRollingDeploy(seed, count, faultsMs).faults.filter(({ kind }) => kind !== 'resets') }
    : planFaults({ seed, nodes: nodeNames(count), fromMs: faultsStartMs, untilMs: faultsStartMs + faultsMs });
  return withOneWrongClock({ faults }, seed, count);
}

const diskWorkloads = ['tickets', 'subscriptions', 'transfers'] as const;

/** Chooses the workload and the mode of a run on disk, unless the job does. */
function withDiskDefaults(seed: number, size: Size): Size {
  if (size.workflows === true || size.calls === true || modes[size.mode ?? 'raft']?.consensus === undefined)
    throw new TypeError("--disk needs a mode with Raft, and can't be used with --workflows or --calls.");
  const workload =
    diskWorkloads.find((name) => size[name] === true) ??
    new RandomStream(seed).fork('disk').pick(diskWorkloads);
  return { mode: 'raft', ...size, [workload]: true };
}

/** Smaller seeds draw no large values, because tests rely on what those seeds do. */
const drawsLargeValues = (seed: number): boolean =>
  seed >= 1_000 && new RandomStream(seed).fork('large').chance(0.25);

/** Returns which workloads a run has. The seed chooses one unless the job does. */
function workloadsOf(seed: number, size: Size, hasConsensus: boolean) {
  const isChosenBySeed = ![
    size.tickets,
    size.subscriptions,
    size.workflows,
    size.transfers,
    size.calls,
    size.large,
  ].includes(true);
  const {
    tickets = isChosenBySeed && seed % 5 === 0,
    subscriptions = isChosenBySeed && hasConsensus && seed % 5 === 1,
    workflows = isChosenBySeed && !tickets && !subscriptions && hasConsensus && seed % 7 === 6,
    transfers = isChosenBySeed && !tickets && !subscriptions && !workflows && [7, 9].includes(seed % 11),
    calls = isChosenBySeed && !tickets && !subscriptions && !transfers && hasConsensus && seed % 7 === 0,
    large = isChosenBySeed &&
      ![tickets, subscriptions, workflows, transfers, calls].includes(true) &&
      hasConsensus &&
      drawsLargeValues(seed),
  } = size;
  return { tickets, subscriptions, workflows, transfers, calls, large };
}

/** Returns the cluster, workload and faults of a run. The seed decides whatever the job leaves open. */
function planOf(job: Job) {
  const { seed, schedule } = job;
  const size = job.size?.disk === true ? withDiskDefaults(seed, job.size) : (job.size ?? {});
  const mode =
    size.mode ??
    (size.transfers === true ? chooseModeWithoutGossip(seed) : undefined) ??
    chooseMode(
      seed,
      [size.workflows, size.calls, size.subscriptions, size.images, size.observers, size.large].includes(
        true,
      ),
    );
  const config = modes[mode];
  if (config === undefined) throw new TypeError(`Unknown mode "${mode}". Use one of: ${names.join(', ')}.`);
  // In half of the runs, nodes that leave are replaced as in a rolling deploy.
  const quarter = Math.floor(Math.abs(seed) / (2 * modesBySeed.length)) % 4;
  const {
    nodes = size.transfers === true ? 3 : 5,
    // A single node can't be replaced, because losing its disk loses the whole cluster.
    renewals = nodes > 1 &&
      (size.images === true || Math.floor(Math.abs(seed) / modesBySeed.length) % 2 === 1),
    images = renewals && config.consensus !== undefined && quarter > 0,
  } = size;
  const workloads = workloadsOf(seed, size, config.consensus !== undefined);
  const { subscriptions, transfers } = workloads;
  const { faultsMs = 11_500 } = size;
  // Random faults rarely leave an opportunity to restore a disk image.
  const isDeploy = renewals && (quarter === 3 || (images && quarter !== 1));
  // A given schedule comes from a file, and `simulate` validates it.
  const faults =
    (schedule as FaultSchedule | undefined) ??
    (transfers && restartsInTurn(seed)
      ? planRollingDeploy(seed, nodes, faultsMs, Math.floor(faultsMs / (2 * nodes + 0.5)))
      : undefined) ??
    (subscriptions ? subscriptionFaults : isDeploy ? planRollingDeploy : undefined)?.(seed, nodes, faultsMs);
  const durationMs = faultsMs + (config.gossip === undefined ? faultFreeMs : gossipFaultFreeMs);
  return {
    config,
    nodes,
    faultsMs,
    durationMs,
    faults,
    renewals,
    images,
    reconfigure: seed % 3 !== 0,
    ...workloads,
  };
}

/** Returns true if the run has a replicated store with large states. */
const hasPatches = ({ config, tickets, transfers }: ReturnType<typeof planOf>): boolean =>
  config.consensus !== undefined && (tickets || transfers);

/** Returns the consensus of a run. With a short log, replicas also patch values that they got from a snapshot. */
function consensusOf({ seed, size }: Job, plan: ReturnType<typeof planOf>): SimulatedConfig['consensus'] {
  const isShort = size?.disk === true || (hasPatches(plan) && new RandomStream(seed).fork('log').chance(0.5));
  return isShort ? consensusWithShortLog(plan.tickets, plan.transfers) : plan.config.consensus;
}

/** Returns the test application of a run, or undefined for the default workload. */
function programOf(
  seed: number,
  plan: ReturnType<typeof planOf>,
  onDisk: StateStoreFactory | undefined,
): Program | undefined {
  const { config, nodes, faults, faultsMs } = plan;
  const hasConsensus = config.consensus !== undefined;
  if (plan.workflows) return workflowRun();
  if (plan.calls) return callRun();
  if (plan.large) return largeValueRun();
  if (plan.tickets) return ticketRun(hasConsensus, hasTicketEvents(seed), onDisk);
  if (plan.subscriptions && faults !== undefined) return subscriptionRun(faults, nodes, onDisk);
  if (!plan.transfers) return undefined;
  return transferRun(hasConsensus, faultsStartMs + faultsMs + 1_000, onDisk);
}

export async function simulateCluster(job: Job): Promise<Outcome> {
  const { seed, size = {} } = job;
  const plan = planOf(job);
  const { config, nodes, durationMs, faults, renewals, images, reconfigure, subscriptions } = plan;
  const program = programOf(seed, plan, size.disk === true ? diskStore : undefined);
  const replicas = new ReplicaCheck();
  const chosen = consensusOf(job, plan);
  const memory = drawEntitiesMemory(new RandomStream(seed).fork('memory'));
  const observed = {
    ...memory,
    ...(plan.large && smallSendQueues),
    ...config,
    ...(chosen && { consensus: replicas.observe(chosen) }),
  };
  const hasValues = program !== undefined && !plan.transfers && config.consensus !== undefined;
  const { workload, check, judged } = hasValues ? withValues(program) : (program ?? {});
  const transport = chooseTransport(job);
  const observers = new PermanentObservers(job, nodes);
  const ran = await simulate({
    seed,
    transport,
    nodes,
    durationMs,
    config: observers.applyTo(subscriptions ? { ...observed, ...eagerBalancing } : observed),
    outside: program?.outside,
    renewals,
    images,
    reconfigure,
    faults,
    workload,
    async check(calm) {
      await check?.(calm);
      // The keys of `processes` name machines, and a replaced machine often runs under a new node id.
      await replicas.compareAtEnd([...calm.processes.values()].map(({ cluster }) => cluster.self().nodeId));
    },
    onViolation: 'return',
  });
  const unequal = replicas.violations.map((text): Violation => ({ promise: 'check', text }));
  const violations = [...unequal, ...observers.violations, ...ran.violations];
  const compared = { ...ran, violations, ok: ran.ok && violations.length === ran.violations.length };
  const result = judged?.(compared) ?? compared;
  const { traceHash, stats } = result;
  const failure = result.ok ? undefined : describeFailure(result, replayCommand(job));
  return {
    job: { ...job, schedule: result.schedule },
    traceHash,
    stats,
    failure,
    counts: { ...program?.counts, ...replicas.counts },
    expected: [
      ...(plan.calls ? callSituations : []),
      ...(plan.large ? largeValueSituations : []),
      ...(size.disk === true
        ? ['replicas reopened', 'snapshots installed']
        : plan.transfers
          ? situations
          : []),
      ...(hasPatches(plan) ? ['replicas compared', 'patches applied'] : []),
    ],
  };
}
