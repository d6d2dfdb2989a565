// The workflow workload: every node starts, confirms and cancels trips, and starts cards in batches. At the
// end, each run must have completed all of its steps or undone them all.
import { isActorError } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import type { Violation } from '@actor/testkit/plugin';
import { WorkflowError } from '@actor/workflow';
import { CardSender } from '../trips/cards.ts';
import { EffectLog } from '../trips/effect-log.ts';
import { allSteps, type Cards, hostTrips, limit, type Trips } from '../trips/trip.ts';
import type { Program } from './ticket-run.ts';

/** The mean interval between the trips that one process starts. */
const tripMs = 1_000;
const batchMs = 4_000;
const longTimeout = { timeoutMs: 120_000 };

export function workflowRun(): Program {
  const ignoreExpectedError = (error: unknown): void => {
    const isLate =
      error instanceof WorkflowError && ['WORKFLOW_ENDED', 'WORKFLOW_CANCELLED'].includes(error.code);
    if (!isLate && !isActorError(error)) throw error;
  };
  const world = new EffectLog();
  const nodes = new Map<SimulatedProcess, { readonly trips: Trips; readonly cards: Cards }>();
  const sender = new CardSender(world);
  /** For each trip, what was acknowledged and whether a cancellation was attempted. */
  const known = new Map<string, { isStarted?: true; mayBeCancelled?: true; isCancelled?: boolean }>();

  async function startTrip({ random, runtime }: SimulatedProcess, trips: Trips): Promise<void> {
    const [trip, facts] = [trips.get(`trip-${known.size}`), {} as NonNullable<ReturnType<typeof known.get>>];
    known.set(trip.id, facts);
    await trip.start();
    facts.isStarted = true;
    if (random.chance(0.7)) await trip.tell.confirmed();
    if (random.chance(0.5)) return;
    await new Promise<void>((resolve) => runtime.after(random.exponential(700), resolve));
    facts.mayBeCancelled = true;
    facts.isCancelled = (await trip.cancel('no longer wanted')).state !== 'done';
  }

  async function verifyTrip(trips: Trips, id: string): Promise<void> {
    const [trip, facts] = [trips.get(id), known.get(id)];
    if (facts?.isStarted !== true && (await trip.status(longTimeout)).state === 'new') return;
    await trip.tell.confirmed(undefined, longTimeout).catch(ignoreExpectedError);
    await trip.result(longTimeout).catch(ignoreExpectedError);
    const status = await trip.status(longTimeout);
    const isRight =
      status.state === 'done'
        ? facts?.isCancelled !== true && world.stepsInEffect(id) === allSteps
        : status.state === 'cancelled' && facts?.mayBeCancelled === true && world.stepsInEffect(id) === '';
    if (!isRight)
      world.violations.push(
        `${id} has the status ${JSON.stringify(status)} after ${JSON.stringify(facts)}, with these steps in effect: ${world.stepsInEffect(id)}.`,
      );
  }

  return {
    async workload(process) {
      const { trips, cards } = hostTrips(process, world);
      nodes.set(process, { trips, cards });
      await process.started;
      process.every(tripMs, () => startTrip(process, trips).catch(ignoreExpectedError));
      process.every(batchMs, () => sender.send(process, cards).catch(ignoreExpectedError));
    },
    async check({ processes }) {
      const [node] = [...processes.values()].flatMap((process) => nodes.get(process) ?? []);
      if (node === undefined) throw new Error('No process is running at the end of the simulation.');
      await Promise.all([
        sender.check(node.cards),
        ...[...known.keys()].map((id) => verifyTrip(node.trips, id)),
      ]);
      if (world.peakConcurrency > limit.atOnce)
        world.violations.push(
          `${world.peakConcurrency} steps ran concurrently under a limit of ${limit.atOnce}.`,
        );
    },
    judged(result) {
      const found = world.violations.map((text): Violation => ({ promise: 'check', text }));
      return { ...result, ok: result.ok && found.length === 0, violations: [...found, ...result.violations] };
    },
  };
}
