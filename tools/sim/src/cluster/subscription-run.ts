// The workload for expiring entities with long handlers under load balancing. Each process runs one of two
// versions, so a run includes deploys and rollbacks across a `migrate` step. In most runs, one node's clock
// is far off for a while.
import { replicatedState } from '@actor/cluster';
import { isActorError, type StateStoreFactory } from '@actor/core';
import { type Fault, type FaultSchedule, RandomStream } from '@actor/core/testkit';
import type { SimulatedProcess } from '@actor/testkit';
import type { Violation } from '@actor/testkit/plugin';
import { type ClockChange, clockErrors } from '../subscriptions/clock-errors.ts';
import { SubscriptionClients, type SubscriptionNode } from '../subscriptions/subscription-clients.ts';
import { hostSubscriptions } from '../subscriptions/subscription.ts';
import type { Program } from './ticket-run.ts';

/** The mean interval between one process's calls. */
const callMs = 110;
const speeds = [1, 0.5, 2];
const dayMs = 86_400_000;
const graceful: readonly Fault['kind'][] = ['leave', 'clock-jump', 'clock-drift'];

/**
 * Replaces the schedule's clock jumps with one wrong clock that is corrected later. A quarter of the seeds
 * keep their original jumps.
 */
export function withOneWrongClock({ faults }: FaultSchedule, seed: number, nodes: number): FaultSchedule {
  const random = new RandomStream(seed).fork('wrong clock');
  const untilMs = Math.max(0, ...faults.map(({ atMs }) => atMs));
  const fromMs = faults[0]?.atMs ?? 0;
  if (random.chance(0.25)) return { faults };
  const node = `node-${1 + random.below(nodes)}`;
  const byMs = random.pick([60 * dayMs, dayMs, dayMs, -dayMs, 0]);
  const atMs = Math.floor(random.between(fromMs, (fromMs + untilMs) / 2));
  const jumps: readonly Fault[] = [
    { kind: 'clock-jump', node, byMs, atMs, forMs: 0 },
    { kind: 'clock-jump', node, byMs: -byMs, atMs: untilMs, forMs: 0 },
  ];
  const others = faults.filter(({ kind }) => kind !== 'clock-jump');
  return { faults: [...others, ...jumps].sort((a, b) => a.atMs - b.atMs) };
}

function clockChanges({ faults }: FaultSchedule): readonly ClockChange[] {
  return faults.flatMap((fault) => {
    if (fault.kind !== 'clock-drift') return fault.kind === 'clock-jump' ? fault : [];
    // A clock has one rate, so a drift lasts until any drift of its node starts or ends.
    const changesMs = faults
      .filter((other) => other.kind === 'clock-drift' && other.node === fault.node)
      .flatMap(({ atMs, forMs }) => [atMs, atMs + forMs]);
    const endMs = Math.min(fault.atMs + fault.forMs, ...changesMs.filter((ms) => ms > fault.atMs));
    return { node: fault.node, byMs: (fault.rate - 1) * (endMs - fault.atMs) };
  });
}

export function subscriptionRun(
  schedule: FaultSchedule,
  nodeCount: number,
  onDisk?: StateStoreFactory,
): Program {
  const store = onDisk ?? replicatedState();
  const violations: Violation[] = [];
  const broken = (text: string): void => void violations.push({ promise: 'check', text });
  const errors = clockErrors(clockChanges(schedule), nodeCount < 3);
  const areMovesGraceful = schedule.faults.every(({ kind }) => graceful.includes(kind));
  let nowMs = (): number => 0;
  const clients = new SubscriptionClients({ ...errors, nowMs: () => nowMs(), broken });
  const nodes = new Map<SimulatedProcess, SubscriptionNode>();
  return {
    outside(simulation) {
      const clock = simulation.runtime('true clock');
      nowMs = () => clock.wallMs();
    },
    async workload(process) {
      const { cluster, runtime, random } = process;
      const program = random.pick([1, 2] as const);
      runtime.setSpeed(random.pick(speeds));
      const callSubscription = hostSubscriptions(cluster, {
        program,
        store,
        runtime,
        nowMs,
        areMovesGraceful,
        earlyMaxMs: errors.earlyMaxMs,
        broken,
        compute: (ms) => runtime.work(ms),
      });
      const node = { program, callSubscription };
      nodes.set(process, node);
      await process.started;
      process.every(callMs, () =>
        clients.step(node, random).catch((error: unknown) => {
          if (!isActorError(error)) throw error;
        }),
      );
    },
    async check({ processes }) {
      const running = [...processes.values()];
      for (const { runtime } of running) runtime.jump(nowMs() - runtime.wallMs());
      const [{ runtime }] = running as [SimulatedProcess];
      await clients.finish(
        running.flatMap((process) => nodes.get(process) ?? []),
        (ms) => new Promise((resolve) => runtime.after(ms, resolve)),
      );
    },
    judged: (result) => ({
      ...result,
      ok: result.ok && violations.length === 0,
      violations: [...violations, ...result.violations],
    }),
  };
}
