// The trip workflow reserves, books two legs as child workflows under one limit, waits for a confirmation,
// and pays. Every step can be undone.
import { replicatedState } from '@actor/cluster';
import { ask, protocol, tell } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import { type Run, workflow, type Workflows, workflows } from '@actor/workflow';
import type { StepExecution, EffectLog } from './effect-log.ts';

const Trip = protocol('trip', { run: ask<void, void>(), confirmed: tell() });
const Leg = protocol('leg', { run: ask<{ trip: string; name: string }, void>() });
const Card = protocol('card', { run: ask<string, string>() });
export type Trips = Workflows<(typeof Trip)['messages']>;
export type Cards = Workflows<(typeof Card)['messages']>;

export const limit = { name: 'desk', atOnce: 2 };
const legs = ['back', 'out'];
export const allSteps = [...legs, 'pay', 'reserve'].join();

/**
 * Returns true for a card with a second step, which has to leave its batch. Other cards finish within their
 * batch.
 */
export const isPosted = (card: string): boolean => card.startsWith('posted');

export function hostTrips(
  process: SimulatedProcess,
  world: EffectLog,
): { readonly trips: Trips; readonly cards: Cards } {
  const { cluster, runtime, random, heldMs } = process;
  const step = (run: Run, act: Omit<StepExecution, 'key'>, isLimited = false): Promise<void> =>
    run.step(
      act.name,
      async ({ key, signal }) => {
        world.recordStart({ ...act, key });
        const [leave, heldBefore] = [world.startSpan(), heldMs()];
        await new Promise<void>((resolve) => runtime.after(random.between(20, 300), resolve));
        // A step that was aborted, or whose process was paused, may have lost its permit.
        if (isLimited && !signal.aborted && heldMs() === heldBefore) leave();
      },
      { undo: () => world.recordUndo(act.trip, act.name), limit: isLimited ? limit : undefined },
    );
  const leg = workflow(Leg, (run, act) => step(run, { ...act, stage: 2 }, true));
  const trip = workflow(Trip, async (run) => {
    const { id } = run;
    await step(run, { trip: id, name: 'reserve', stage: 1 });
    await Promise.all(
      legs.map((name) =>
        run.child(name, Leg, { trip: id, name }, { undo: () => world.recordUndo(id, name) }),
      ),
    );
    await run.until('confirmed');
    await step(run, { trip: id, name: 'pay', stage: 3 });
  });
  const card = workflow(Card, async (run, name) => {
    await step(run, { trip: run.id, name: 'write', stage: 1 });
    if (isPosted(name)) await step(run, { trip: run.id, name: 'post', stage: 2 });
    return name;
  });
  // Retain runs forever, because clocks can jump by days.
  const options = { store: replicatedState(), keepMs: Infinity, shards: 16 };
  workflows(cluster, leg, options);
  return {
    trips: workflows(cluster, trip, options),
    cards: workflows(cluster, card, { ...options, stepsMax: 1 }),
  };
}
