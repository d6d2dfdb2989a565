// One run in which a node is started twice, or restarts with a clock that is behind. After each step, exactly one
// process of that node must be left, and it must hold a lease. Meanwhile, clients check that every entity and
// lock has a single owner.
import { setTimeout as pause } from 'node:timers/promises';
import { RandomStream } from '@actor/core/testkit';
import type { Job, Outcome } from '../job.ts';
import { SubscriptionClients } from '../subscriptions/subscription-clients.ts';
import { TicketClients } from '../tickets/ticket-clients.ts';
import { TransferClients } from '../transfers/transfer-clients.ts';
import { Clients } from './clients.ts';
import { DuplicateGroup } from './duplicate-group.ts';
import { planSteps } from './duplicate-plan.ts';
import { Invariants } from './invariants.ts';
import { describeViolations, waitForAllKinds } from './verdict.ts';
import { clockErrorsOf } from './wrong-clock.ts';

/** A conflict takes at least four leases of up to 5 s to resolve, and starts again after each election. */
const recoveryMaxMs = 120_000;
/** The time after a recovery during which the survivor must not fail. */
const observationMs = 3_000;

export async function simulateDuplicates(job: Job): Promise<Outcome> {
  const { seed, size = {}, isTold } = job;
  // A node without peers can learn of a duplicate only from the database.
  const { nodes = seed % 2 === 0 ? 1 : 3 } = size;
  const story: string[] = [];
  const startedMs = performance.now();
  const tell = (line: string): void =>
    void story.push(`${Math.round(performance.now() - startedMs)} ${line}`);
  const random = new RandomStream(seed);
  const steps = planSteps(random.fork('steps'));
  const invariants = new Invariants();
  const group = new DuplicateGroup({ random, invariants, tell });
  const clients = createClients(group, random, invariants);
  const counts: Record<string, number> = {};
  try {
    await group.start(nodes);
    await waitForAllKinds(clients, 0, recoveryMaxMs, 'after the start');
    for (const step of steps) {
      tell(`step started: ${JSON.stringify(step)}`);
      await group.runStep(step);
      const when = `after a ${step.kind} with the fault "${step.fault}"`;
      await waitForOneSurvivor(group, when);
      await waitForAllKinds(clients, performance.now(), recoveryMaxMs, when);
      await pause(observationMs);
      await waitForOneSurvivor(group, when);
      counts[`${step.kind} steps`] = (counts[`${step.kind} steps`] ?? 0) + 1;
    }
    await clients.stop();
    const written = await group.server.query('select value from sim.written');
    invariants.check(written.map(({ value }) => Number(value)));
  } catch (error) {
    invariants.broken(error instanceof Error ? error.message : String(error));
  } finally {
    await group.end();
    await clients.stop();
  }
  const { violations } = invariants;
  const { calls } = clients;
  const virtualMs = Math.round(performance.now() - startedMs);
  return {
    job,
    traceHash: '',
    stats: { virtualMs, events: calls, messages: calls, faults: steps.length },
    counts,
    failure: violations.length === 0 ? undefined : describeViolations(job, violations, steps.length),
    ...(isTold === true ? { story } : {}),
  };
}

function createClients(group: DuplicateGroup, random: RandomStream, invariants: Invariants): Clients {
  const broken = (why: string): void => invariants.broken(why);
  return new Clients({
    count: 4,
    kinds: ['put', 'get', 'lock'],
    largeShare: 0,
    random,
    invariants,
    nodes: () => group.nodes,
    tickets: new TicketClients({ areKept: true, broken }),
    subscriptions: new SubscriptionClients({ ...clockErrorsOf({ faults: [] }, []), nowMs: Date.now, broken }),
    transfers: new TransferClients({ nowMs: Date.now, broken }),
  });
}

/** Waits until one process of the duplicated node is left and can acquire a lock, for which it needs a lease. */
async function waitForOneSurvivor(group: DuplicateGroup, when: string): Promise<void> {
  for (const endMs = performance.now() + recoveryMaxMs; performance.now() < endMs; await pause(100)) {
    const [survivor, other] = group.survivors;
    if (survivor === undefined) throw new Error(`every process of the node has stopped ${when}`);
    if (other !== undefined || !survivor.process.isRunning) continue;
    const locked = survivor.process.ask({ what: 'lock', key: 'survivor', forMs: 0 });
    if (await locked.then(() => true).catch(() => false)) return;
  }
  const problem = group.survivors.length > 1 ? 'two processes of the node run' : 'the survivor has no lease';
  throw new Error(`${problem} ${recoveryMaxMs} ms ${when}`);
}
