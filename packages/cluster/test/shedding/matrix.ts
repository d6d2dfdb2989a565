// One cell of the overload matrix: a node that can answer 20 asks a second gets a multiple of that.

import { ask, collection, durable, protocol } from '@actor/core';
import { expect } from 'vitest';
import { advanceClockDuringWork, rejected, runPhases, tally } from '../../../testkit/test/overload-phases.ts';
import { World } from '../world.ts';
import { slowStore } from './slow-store.ts';

export interface Cell {
  readonly handler: 'writes' | 'reads a collection' | 'writes alone';
  readonly entities: number;
  readonly factor: number;
  readonly seconds: number;
  /** False if the asks have to load their entities first. */
  readonly isLoaded?: boolean;
}

export const cellClaim =
  'a handler that $handler, on $entities entities, recovers from $factor times its capacity for $seconds s';

const User = protocol('user', { open: ask(), use: ask<string>() });
const Orders = collection<string>('orders');
const [capacityPerSecond, timeoutMs, onsetSeconds] = [20, 5_000, 15];

export async function checkCell({
  handler,
  entities,
  factor,
  seconds,
  isLoaded = true,
}: Cell): Promise<void> {
  const world = new World();
  const { simulation } = world;
  const runtime = world.runtime('a');
  advanceClockDuringWork(simulation, runtime);
  const cluster = world.make('a', { runtime, joinAddresses: [] });
  const handled = new Set<string>();
  let latencyMs = 0;
  const store = slowStore(runtime, () => latencyMs, entities === 1 ? 1 : 2);
  const options = { store, stateLoss: 'accepted', shards: 4, passivateAfterMs: 3_600_000 } as const;
  const state = () => ({ visits: 0 });
  const definitions = {
    writes: durable(User, {
      state,
      on: {
        open() {},
        use(ctx, id) {
          handled.add(id);
          // The asks of one entity share their writes, so only the processor limits them.
          if (entities === 1) runtime.work(1_000 / capacityPerSecond);
          ctx.state.visits += 1;
        },
      },
    }),
    'reads a collection': durable(User, {
      state,
      on: {
        open: (ctx) => ctx.collection(Orders).put('first', 'tea'),
        async use(ctx, id) {
          handled.add(id);
          await ctx.collection(Orders).get('first');
        },
      },
    }),
    // Each call of an async handler has its own write.
    'writes alone': durable(User, {
      state,
      on: {
        open() {},
        async use(ctx, id) {
          handled.add(id);
          ctx.state.visits += 1;
        },
      },
    }),
  };
  const users = cluster.entities(definitions[handler], options);
  await simulation.settle(cluster.start());
  const open = (_: unknown, at: number) => users.get(`${at}`).ask.open();
  await simulation.settle(Promise.all(Array.from({ length: isLoaded ? entities : 1 }, open)));
  latencyMs = entities === 1 ? 50 : 100;

  let count = 0;
  const call = (id: string) => users.get(`${(count += 1) % entities}`).ask.use(id, { timeoutMs });
  const perSecond = factor * capacityPerSecond;
  const results = await simulation.settle(
    runPhases(simulation, {
      timeoutMs,
      normal: { perSecond: (isLoaded ? 0.7 : 0.35) * capacityPerSecond, call },
      trouble: { perSecond, call, forMs: seconds * 1_000 },
      schedule: (ms, start) => runtime.input(ms, start),
    }),
    { withinMs: 600_000 },
  );
  expect(results.filter((one, at) => one.endsWith('none') && handled.has(`${at}`))).toEqual([]);
  if (seconds <= onsetSeconds || !isLoaded) return;
  const counts = tally(results.slice(onsetSeconds * perSecond));
  expect(Object.keys(counts).sort()).toEqual([rejected, 'ok']);
  expect(counts['ok']).toBeGreaterThan(0.8 * capacityPerSecond * (seconds - onsetSeconds));
}
