// Judges the availability in one run of `pnpm sim lasting`, from its calls and its samples of the nodes' health.
import type { Health } from '@actor/cluster';
import type { Fault } from './faults.ts';
import type { Problem } from './injection.ts';
import { type FaultName, isLoad, type Plan } from './plan.ts';
import type { Call, Workload } from './workload.ts';

/** The time after the start of a fault within which the cluster must have adapted. */
const adaptMs = 30_000;
/** The time after the end of a fault within which the cluster must have recovered. */
export const recoveryMs = 60_000;
const readinessChangesMax = 4;
const shortHiccupMs = 2_500;
/** The time after the start of a short hiccup within which the node must be ready again. */
const hiccupCostMs = 20_000;
const brokenLinks: readonly FaultName[] = ['broken-peer', 'no-send-peer', 'no-receive-peer'];
/** The faults under which no probe succeeds, so that a node never has evidence of its recovery. */
const totalFaults: readonly FaultName[] = [
  ...brokenLinks,
  'broken-database',
  'no-send-database',
  'no-receive-database',
  'read-only-database',
  'stalled-replica',
  'full-replica',
];

export interface Sample {
  readonly atMs: number;
  readonly nodes: readonly (Health & { readonly name: string })[];
}

interface History extends Pick<Workload, 'calls' | 'lockAborts'> {
  readonly startMs: number;
  readonly faultMs: number;
  readonly fault: Pick<Fault, 'hiccups'> & { readonly ends: readonly { readonly name: string }[] };
  readonly plan: Plan;
  readonly samples: readonly Sample[];
}

/** Records a problem, unless `found` is empty. */
type Report = (check: string, found: readonly { readonly atMs: number }[], text: string) => void;

/** Formats a time relative to the start of the fault. */
export const showTime = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

export function judge(history: History): readonly Problem[] {
  const { startMs, faultMs, fault, plan, samples, calls, lockAborts } = history;
  const problems: Problem[] = [];
  const between = <T extends { readonly atMs: number }>(all: readonly T[], fromMs: number, toMs = Infinity) =>
    all.filter(({ atMs }) => atMs >= startMs + fromMs && atMs < startMs + toMs);
  const report: Report = (check, found, text) => {
    const [first, last] = [found[0], found.at(-1)];
    if (first === undefined || last === undefined) return;
    const when = `from ${showTime(first.atMs - startMs)} to ${showTime(last.atMs - startMs)}`;
    problems.push({ check, text: `${when}, ${text}`, atMs: first.atMs });
  };
  const { requireSuccess, requireReady } = createChecks(report);

  const recoveredMs = faultMs + recoveryMs;
  requireSuccess('calls before the fault', between(calls, -Infinity, -5_000));
  requireSuccess('calls after recovery', between(calls, recoveredMs));
  requireReady('ready after recovery', between(samples, recoveredMs));
  // An isolated leader may give up, and its calls may fail. The stops check their own outcome.
  if (plan.part === 'leader') return problems;
  // Every node reports its full disk.
  if (plan.fault === 'full-replica' && plan.victim === 'all') return problems;
  if (plan.fault === 'slow-join') requireSuccess('calls during a join', between(calls, 0, recoveredMs));
  if (plan.fault === 'fan-out') requireSuccess('calls beside a fan-out', between(calls, 0, recoveredMs));
  if (plan.fault === 'full-store')
    requireSuccess('calls once there is space', between(calls, faultMs, recoveredMs));
  // A paused deploy is judged from the return of its crashed node.
  const fromMs = plan.fault === 'paused-deploy' ? faultMs - plan.faultMs : 0;
  if (plan.fault === 'saturating-handlers')
    report('a busy node keeps its lease', lockAborts, 'locks were aborted');
  else if (plan.part === 'processor')
    requireSuccess('calls during a deploy', between(calls, fromMs, recoveredMs));
  if (plan.victim === 'all' || ['copy', 'processor', 'limit'].includes(plan.part) || isLoad(plan.fault)) {
    requireReady('nobody gives up', between(samples, fromMs, recoveredMs));
    return problems;
  }

  const adapted = between(samples, adaptMs, recoveredMs);
  const throughReady = between(calls, adaptMs, recoveredMs).filter(({ wasReady }) => wasReady);
  requireSuccess('calls through ready nodes', throughReady);
  const depleted = adapted.filter((sample) => 2 * unready(sample).length > sample.nodes.length);
  report('half are ready', depleted, 'most nodes were not ready');
  const ends = fault.ends.map(({ name }) => name);
  requireReady('bystanders stay ready', adapted, ends);
  if (plan.nodes === 2) judgePair(plan.fault, between(samples, adaptMs, faultMs), report);

  const during = between(samples, 0, faultMs);
  const { hiccups } = fault;
  if (hiccups === undefined) {
    for (const [at, { name }] of during[0]?.nodes.entries() ?? []) {
      const changes = during.filter(
        ({ nodes }, index) => nodes[at]?.ready !== (during[index - 1]?.nodes[at]?.ready ?? true),
      );
      if (changes.length > readinessChangesMax)
        report('no flapping', changes, `the readiness of ${name} changed ${changes.length} times`);
    }
  } else if (hiccups.forMs <= shortHiccupMs) {
    const rested = during.filter(({ atMs }) => (atMs - startMs) % hiccups.everyMs >= hiccupCostMs);
    requireReady('ready between hiccups', rested);
    if (between(calls, -5_000, hiccups.everyMs).every(({ error }) => error === undefined))
      report('one hiccup aborts no lock', between(lockAborts, 0, hiccups.everyMs), 'locks were aborted');
  }
  return problems;
}

function createChecks(report: Report) {
  const requireSuccess = (check: string, made: readonly Call[]): void => {
    const failed = made.filter(({ error }) => error !== undefined);
    const [codes, nodes] = [
      tally(failed.map(({ error }) => error?.code)),
      tally(failed.map(({ node }) => node)),
    ];
    const first = `The first, to ${failed[0]?.target}: ${failed[0]?.error?.message}`;
    report(
      check,
      failed,
      `${failed.length} of ${made.length} calls failed with ${codes} through ${nodes}. ${first}`,
    );
  };
  const requireReady = (check: string, taken: readonly Sample[], exempt: readonly string[] = []): void => {
    const unreadyIn = (sample: Sample): string[] => unready(sample).filter((name) => !exempt.includes(name));
    const found = taken.filter((sample) => unreadyIn(sample).length > 0);
    report(
      check,
      found,
      `not ready in ${found.length} samples: ${[...new Set(found.flatMap(unreadyIn))].join(', ')}`,
    );
  };
  return { requireSuccess, requireReady };
}

/** Judges a cluster of two nodes by its samples from when it must have adapted until the fault ends. */
function judgePair(fault: FaultName, samples: readonly Sample[], report: Report): void {
  if (brokenLinks.includes(fault)) {
    const undecided = samples.filter((sample) => unready(sample).length !== 1);
    report(
      'exactly one gives up',
      undecided,
      `both nodes or neither were ready in ${undecided.length} samples`,
    );
  }
  if (totalFaults.includes(fault)) {
    const returns = samples.filter(({ nodes }, index) =>
      nodes.some(({ ready }, at) => ready && samples[index - 1]?.nodes[at]?.ready === false),
    );
    report('a broken node stays away', returns, `a node got ready again ${returns.length} times`);
  }
}

const unready = ({ nodes }: Sample): string[] => nodes.flatMap(({ name, ready }) => (ready ? [] : name));

function tally(values: readonly (string | undefined)[]): string {
  const countOf = (value: string | undefined): number => values.filter((one) => one === value).length;
  return [...new Set(values)].map((value) => `${value} (${countOf(value)})`).join(', ');
}
