// One simulation of a cluster on a real PostgreSQL server. Clients run while faults are injected, and the
// cluster must recover within seconds afterwards. The processes run in real time, so a seed reproduces the
// faults but not the exact run.
import { setTimeout as pause } from 'node:timers/promises';
import { drawFaults, type FaultSchedule, RandomStream } from '@actor/core/testkit';
import type { Job, Outcome } from '../job.ts';
import { SubscriptionClients } from '../subscriptions/subscription-clients.ts';
import { TicketClients } from '../tickets/ticket-clients.ts';
import { hasTicketEvents } from '../tickets/ticket.ts';
import type { Row } from '../transfers/durable-model.ts';
import { restartsInTurn } from '../transfers/restarts.ts';
import { TransferClients } from '../transfers/transfer-clients.ts';
import { type Observation, situations } from '../transfers/transfer.ts';
import { BuyerClients } from './buyer-clients.ts';
import { consensusKinds, allKinds, Clients, ticketKinds } from './clients.ts';
import { simulateDuplicates } from './duplicate-run.ts';
import { type DatabaseFault, habits } from './faults.ts';
import { failedStatements, Group } from './group.ts';
import { Invariants } from './invariants.ts';
import { describeViolations, until, waitForAllKinds } from './verdict.ts';
import { clockErrorsOf, withOneWrongClock } from './wrong-clock.ts';

const writtenSql = 'select value from sim.written';
const startMaxMs = 60_000;
/**
 * The time allowed for recovery. An unresponsive connection is abandoned after 8 s, and a lease expires after
 * 5 s.
 */
const recoveryMaxMs = 20_000;
/** The fraction of collection items that the server rejects during the faults of a run with transfers. */
const rejectedItemRate = 0.01;
/** What runs with transfers must exercise. A caller usually times out before the node gives up on an unconfirmed write. */
const expectedOfTransfers = [
  ...situations.filter((situation) => situation !== 'calls whose write failed with outcome unknown'),
  ...['SQL rows', 'retained events'],
];

export async function simulatePostgres(job: Job): Promise<Outcome> {
  const { seed, size = {}, isTold } = job;
  if (size.duplicates === true) return simulateDuplicates(job);
  const { nodes = 3, clients: count = 6, faultsMs = 12_000, pgbouncer: hasPooler = false } = size;
  const names = Array.from({ length: nodes }, (_, at) => `node-${at + 1}`);
  const plan = planOf(job, names, faultsMs);
  const { hasSubscriptions, hasTransfers, fastShare, schedule, kinds } = plan;
  const errors = clockErrorsOf(schedule, names);
  const story: string[] = [];
  const startedMs = performance.now();
  const tell = (line: string): void =>
    void (isTold === true && story.push(`${Math.round(performance.now() - startedMs)} ${line}`));
  const random = new RandomStream(seed);
  const invariants = new Invariants();
  const expiry = hasSubscriptions ? errors : undefined;
  const broken = (why: string): void => invariants.broken(why);
  const readRows = async () => (await group.server.query('select * from sim.entry')) as readonly Row[];
  const transfers = new TransferClients({ nowMs: Date.now, broken, readRows });
  const buyers = new BuyerClients(broken);
  const observe = (observation: Observation): void => transfers.observe(observation);
  const workload = { subscriptions: expiry, hasTransfers, hasTicketEvents: hasTicketEvents(seed), fastShare };
  const group: Group = new Group({ names, random, invariants, tell, hasPooler, observe, ...workload });
  let calls = 0;
  try {
    await group.start();
    // A slow start indicates a busy machine, so allow recovery to take as long.
    const withinMs = Math.max(recoveryMaxMs, performance.now() - startedMs);
    tell('all nodes have started');
    const tickets = new TicketClients({ areKept: true, broken });
    const subscriptions = new SubscriptionClients({ ...errors, nowMs: Date.now, broken });
    const clients = new Clients({
      count,
      random,
      invariants,
      buyers,
      tickets,
      subscriptions,
      transfers,
      kinds,
      largeShare: random.chance(0.2) ? 0.2 : 0,
      nodes: () => group.nodes,
    });
    await runClients(clients, () => injectFaults(group, plan), withinMs, tell);
    ({ calls } = clients);
    await until(() => invariants.areAllRead, withinMs, 'the followers have not read all recorded events');
    // Reset the clocks, because a node with a wrong clock deletes nothing.
    group.resetClocks();
    await tickets.finish({ nodes: group.nodes, wallMs: Date.now, pause }, random.fork('tickets'));
    if (hasSubscriptions) await subscriptions.finish(group.nodes, pause);
    if (hasTransfers) await transfers.finish(group.nodes, pause);
    await buyers.finish(random.pick(group.nodes), (text) => group.server.query(text));
    invariants.check((await group.server.query(writtenSql)).map(({ value }) => Number(value)));
  } catch (error) {
    invariants.broken(error instanceof Error ? error.message : String(error));
  } finally {
    await group.end();
  }
  const [{ violations }, faults] = [invariants, schedule.faults.length];
  const virtualMs = Math.round(performance.now() - startedMs);
  return {
    job: { ...job, size: { ...size, nodes, clients: count, faultsMs }, schedule },
    traceHash: '',
    stats: { virtualMs, events: calls, messages: calls, faults },
    counts: { ...transfers.counts, ...buyers.counts, ...group.counts },
    expected: expectedOf(plan, buyers),
    failure: violations.length === 0 ? undefined : describeViolations(job, violations, faults),
    ...(isTold === true ? { story } : {}),
  };
}

/** Lets the clients run until the faults are over and the cluster has recovered. */
async function runClients(
  clients: Clients,
  inject: () => Promise<void>,
  withinMs: number,
  tell: (line: string) => void,
): Promise<void> {
  await waitForAllKinds(clients, 0, startMaxMs, 'after the start');
  tell('all kinds of call succeed');
  await inject();
  tell('all faults are over');
  await waitForAllKinds(clients, performance.now(), withinMs, 'after the last fault');
  tell('all kinds of call succeed again');
  await clients.stop();
  tell('the clients have stopped');
}

/**
 * Picks the kinds of call for a run. Half of the runs use only consensus, because a save flushes earlier commits too and would hide their loss in a crash.
 */
function drawKinds(seed: number): typeof allKinds {
  return new RandomStream(seed).fork('kinds').chance(0.5) ? consensusKinds : allKinds;
}

/** Returns the workload and faults of a run. The seed decides whatever the job leaves open. */
function planOf({ seed, size, schedule }: Job, nodes: readonly string[], faultsMs: number) {
  const isDrawn = ![size?.tickets, size?.transfers].includes(true);
  const hasSubscriptions = size?.subscriptions ?? (isDrawn && seed % 3 === 1);
  const hasTransfers = !hasSubscriptions && (size?.transfers ?? (isDrawn && [3, 5].includes(seed % 6)));
  const isRolling = hasTransfers && restartsInTurn(seed);
  const drawn = drawFaults(habits, { seed, nodes, fromMs: 500, untilMs: faultsMs });
  // A rolling deploy does its own restarts.
  const mild = { faults: drawn.faults.filter(({ kind }) => kind === 'mishaps' || kind === 'node-clock') };
  const own = hasSubscriptions ? withOneWrongClock(drawn, seed, nodes) : isRolling ? mild : drawn;
  const mixed = size?.tickets === true ? ticketKinds : drawKinds(seed);
  const kinds: typeof allKinds = hasSubscriptions
    ? ['subscription']
    : hasTransfers
      ? ['transfer', 'buy']
      : mixed;
  return {
    kinds,
    hasSubscriptions,
    hasTransfers,
    fastShare: size?.fastFailover !== true ? 0 : seed % 4 === 0 ? 0.7 : 1,
    isRolling,
    schedule: (schedule as FaultSchedule<DatabaseFault> | undefined) ?? own,
  };
}

type Plan = ReturnType<typeof planOf>;

/** Returns the counts that runs with this workload must raise. */
function expectedOf({ hasTransfers, kinds }: Plan, buyers: BuyerClients): readonly string[] {
  if (hasTransfers) return [...expectedOfTransfers, ...Object.keys(buyers.counts)];
  return kinds.includes('put') ? [failedStatements] : [];
}

/** Injects the faults on schedule, and resolves when they have ended and all nodes are running again. */
async function injectFaults(group: Group, { schedule, hasTransfers, isRolling }: Plan): Promise<void> {
  if (hasTransfers) await group.server.rejectItems(rejectedItemRate);
  const injected = schedule.faults.map(async (fault) => {
    await pause(fault.atMs);
    await group.injectFault(fault);
  });
  await Promise.all([...injected, isRolling && deployAndRollBack(group)]);
  await until(() => group.areAllRunning, startMaxMs, 'not all nodes have restarted');
  if (hasTransfers) await group.server.rejectItems(0);
}

/** Restarts the nodes one after another, twice. */
async function deployAndRollBack(group: Group): Promise<void> {
  for (const node of [...group.names, ...group.names]) {
    await pause(500);
    await group.injectFault({ kind: 'leave', node, atMs: 0, forMs: 1_000 });
    await until(() => group.areAllRunning, startMaxMs, `${node} has not restarted`);
  }
}
