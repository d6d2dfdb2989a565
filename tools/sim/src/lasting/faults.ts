// Draws the nodes and the severity of a fault of `pnpm sim lasting`, and injects it.
import type { LinkConditions, RandomStream } from '@actor/core/testkit';
import { drawBusyNodes } from './busy-nodes.ts';
import { type Deployment, healthyLink, type Node } from './deployment.ts';
import { drawFanOut } from './fan-out.ts';
import { drawFullStore } from './full-store.ts';
import type { Hiccups, Injection, Target } from './injection.ts';
import { drawLoad } from './loads.ts';
import { type FaultName, isLoad, type Plan } from './plan.ts';
import { drawSlowJoin } from './slow-join.ts';
import { drawStops } from './stops.ts';

export interface Fault extends Pick<Injection, 'check'> {
  readonly description: string;
  /** The nodes that may give up: the faulty ones, and the other end of a single faulty link. */
  readonly ends: readonly Node[];
  readonly hiccups: Hiccups | undefined;
  /** Injects the fault, and resolves when it has ended. */
  hold(): Promise<void>;
}

const delaysMs = [20, 100, 300, 750, 2_000, 5_000];
const lossRates = [0.01, 0.05, 0.2, 0.5];
const syncDelaysMs = [20, 100, 500, 1_500, 3_000, 10_000];

const faultsWithoutVictim: Partial<Record<FaultName, (target: Target) => Injection>> = {
  'slow-join': drawSlowJoin,
  'leaderless-stops': drawStops,
  'full-store': drawFullStore,
  'fan-out': drawFanOut,
};

export function drawFault(deployment: Deployment, plan: Plan, random: RandomStream): Fault {
  const draw = faultsWithoutVictim[plan.fault];
  if (draw !== undefined) {
    const { severity, hold, ...rest } = draw({ deployment, plan, random, victims: [] });
    const name = severity === undefined ? plan.fault : `${plan.fault} (${severity})`;
    return {
      ...rest,
      description: plan.hasDeploy ? `${name}, with a deploy` : name,
      ends: [],
      hiccups: undefined,
      hold: async () => void (await hold()),
    };
  }
  const { nodes } = deployment;
  const pickByRole = (among: readonly Node[], fixed?: string): Node => {
    const role = fixed ?? random.pick([...new Set(among.map((node) => deployment.roleOf(node)))]);
    const found = among.filter((node) => deployment.roleOf(node) === role);
    if (found.length === 0) throw new Error(`No node has the role ${role}.`);
    return random.pick(found);
  };
  const victims = plan.victim === 'all' ? nodes : [pickByRole(nodes, plan.victim)];
  const others = nodes.filter((node) => !victims.includes(node));
  const peers = plan.part === 'peer' ? [pickByRole(others)] : [];
  const target = { deployment, plan, random, victims };
  const { severity, hiccups, hold } = isLoad(plan.fault)
    ? drawLoad(target)
    : plan.part === 'processor'
      ? drawBusyNodes(target)
      : plan.part === 'log' || plan.part === 'replica'
        ? diskFault(target, plan.part)
        : plan.part === 'database'
          ? databaseFault(target)
          : linkFault(target, plan.part === 'peer' ? peers : others);
  const show = (node: Node): string => `${node.name} (${deployment.roleOf(node)})`;
  const where = plan.victim === 'all' ? 'all nodes' : [...victims, ...peers].map(show).join(', peer ');
  return {
    description: `${plan.fault}${severity === undefined ? '' : ` (${severity})`} on ${where}`,
    ends: [...victims, ...peers],
    hiccups,
    hold: async () => void (await hold()),
  };
}

/** Returns an injection that calls `begin`, and at the end the function that `begin` has returned. */
function steady({ deployment, plan }: Target, begin: () => () => void): Injection {
  return {
    async hold() {
      const end = begin();
      await deployment.sleep(plan.faultMs);
      end();
    },
  };
}

function linkFault(target: Target, peers: readonly Node[]): Injection {
  const { deployment, plan, random, victims } = target;
  const { network } = deployment;
  const [near, far] = [victims.map(({ name }) => name), peers.map(({ name }) => name)];
  if (plan.fault === 'broken-peer') return steady(target, () => network.partition(near, far));
  if (plan.fault === 'no-send-peer') return steady(target, () => network.oneWay(near, far));
  if (plan.fault === 'no-receive-peer') return steady(target, () => network.oneWay(far, near));
  const set = (conditions: Partial<LinkConditions>): void => {
    for (const from of near)
      for (const to of far) {
        network.set(conditions, { from, to });
        network.set(conditions, { from: to, to: from });
      }
  };
  const degrade = (severity: string, conditions: Partial<LinkConditions>): Injection => ({
    severity,
    ...steady(target, () => {
      set(conditions);
      return () => set(healthyLink);
    }),
  });
  const [delayMinMs, lossRate] = [random.pick(delaysMs), random.pick(lossRates)];
  return plan.fault === 'slow-peer' || plan.fault === 'slow-peers'
    ? degrade(`${delayMinMs} ms each way`, { delayMinMs, delayMeanMs: delayMinMs / 15 })
    : degrade(`${lossRate * 100}% of frames`, { lossRate });
}

function databaseFault(target: Target): Injection {
  const { deployment, plan, random, victims } = target;
  const { faultyLinks, readOnlyNodes } = deployment.database;
  if (plan.fault === 'read-only-database')
    return steady(target, () => {
      for (const { name } of victims) readOnlyNodes.add(name);
      return () => readOnlyNodes.clear();
    });
  const travel = (request: () => number, response = request): Injection =>
    steady(target, () => {
      for (const { name } of victims)
        faultyLinks.set(name, () => ({ requestMs: request(), responseMs: response() }));
      return () => faultyLinks.clear();
    });
  const [never, atOnce] = [(): number => Infinity, (): number => 0];
  if (plan.fault === 'broken-database') return travel(never);
  if (plan.fault === 'no-send-database') return travel(never, atOnce);
  if (plan.fault === 'no-receive-database') return travel(atOnce, never);
  const [delayMs, lossRate] = [random.pick(delaysMs), random.pick(lossRates)];
  if (plan.fault === 'slow-database')
    return {
      severity: `${delayMs} ms each way`,
      ...travel(() => delayMs + random.exponential(delayMs / 15)),
    };
  // TCP sends a lost packet again after 200 ms, and doubles that time with each further loss.
  const retransmissionsMs = (): number => {
    let ms = 0;
    while (ms < 10_000 && random.chance(lossRate)) ms = 2 * ms + 200;
    return ms;
  };
  return { severity: `${lossRate * 100}% of packets`, ...travel(retransmissionsMs) };
}

function diskFault(target: Target, disk: 'log' | 'replica'): Injection {
  const { deployment, plan, random, victims } = target;
  const slow = (ms: number): void => victims.forEach(({ disks }) => disks[disk].faults.slow(ms));
  /** Makes every sync that starts within `forMs` wait until the end of that time. */
  const freeze = async (forMs: number): Promise<void> => {
    for (let leftMs = forMs; leftMs > 0; leftMs -= 100) {
      slow(leftMs);
      await deployment.sleep(100);
    }
    slow(0);
  };
  if (plan.fault === 'full-replica')
    return steady(target, () => {
      for (const { disks } of victims) disks.replica.faults.setFull(true);
      return () => victims.forEach(({ disks }) => disks.replica.faults.setFull(false));
    });
  if (plan.fault === `stalled-${disk}`) return { hold: () => freeze(plan.faultMs) };
  if (plan.fault === `slow-${disk}`) {
    const syncMs = random.pick(syncDelaysMs);
    const begin = (): (() => void) => {
      slow(syncMs);
      return () => slow(0);
    };
    return { severity: `${syncMs} ms per sync`, ...steady(target, begin) };
  }
  const [forMs, everyMs] = [random.pick([500, 2_500, 6_000]), random.pick([10_000, 30_000])];
  return {
    severity: `${forMs} ms every ${everyMs} ms`,
    hiccups: { forMs, everyMs },
    async hold() {
      for (let atMs = 0; atMs < plan.faultMs; atMs += everyMs)
        await Promise.all([freeze(forMs), deployment.sleep(everyMs)]);
    },
  };
}
