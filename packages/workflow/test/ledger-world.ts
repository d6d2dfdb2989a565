// One node whose ledgers have a store that serves 10 calls a second. The other entity types have stores of their own.

import { ask, collection, durable, protocol } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { slowStore } from '../../cluster/test/shedding/slow-store.ts';
import { type Load, resultOf, runPhases, tally } from '../../testkit/test/overload-phases.ts';
import { jobOf } from './wallet-world.ts';
import { ids, World } from './world.ts';

const Lines = collection<number>('lines');
const messages = {
  add: ask(),
  get: ask(),
  open: ask(),
  find: ask(),
  wait: ask<number>(),
  book: ask<string>(),
};
const [Ledger, Profile] = [protocol('ledger', messages), protocol('profile', messages)];
export const timeoutMs = 5_000;

/** @param profileStoreMs - the latency of the profiles' store, which has no queue */
export async function startLedgers(profileStoreMs = 1) {
  const world = new World();
  let ledgerStoreMs = 0;
  const app = await world.start('a', (cluster) => {
    const runtime = cluster.system.runtime as SimulatedRuntime;
    const options = (latencyMs: () => number, connections?: number) =>
      ({ store: slowStore(runtime, latencyMs, connections), stateLoss: 'accepted', shards: 4 }) as const;
    const define = (type: typeof Ledger) =>
      durable(type, {
        state: () => ({ total: 0 }),
        on: {
          add: ({ state }) => void (state.total += 1),
          get() {},
          wait: async (_, ms) => pause(runtime, ms),
          open: (ctx) => ctx.collection(Lines).put('first', 1),
          find: async (ctx) => void (await ctx.collection(Lines).get('first')),
          book: async (ctx, id) => ctx.entities(Ledger).get(id).ask.find(undefined, { timeoutMs: 60_000 }),
        },
      });
    const job = jobOf((run, input) => {
      const [action, argument = ''] = input.split(' ');
      const profile = run.entities(Profile).get(run.id);
      if (action === 'wait') return profile.ask.wait(Number(argument));
      return action === 'nested' ? profile.ask.book(argument) : run.entities(Ledger).get(input).ask.add();
    });
    return {
      runtime,
      ledgers: cluster.entities(
        define(Ledger),
        options(() => ledgerStoreMs, 2),
      ),
      profiles: cluster.entities(
        define(Profile),
        options(() => profileStoreMs),
      ),
      jobs: world.host(
        'a',
        job,
        options(() => 1),
      ),
    };
  });
  await world.settle(Promise.all(ids(300).map((id) => app.ledgers.get(id).ask.open())));
  ledgerStoreMs = 200;
  const run = (id: string, input: string): Promise<unknown> => app.jobs.get(id).run(input, { timeoutMs });
  const book: Load['call'] = (id, at) => run(id, `${at % 300}`);
  /** Offers these loads for 40 s, between two loads of 2 a second. Resolves with the results of their last 20 s. */
  async function offer(normal: Load['call'], first: Load, ...others: Load[]): Promise<string[][]> {
    const offerBeside = ({ perSecond, call }: Load): Promise<string[]> =>
      Promise.all(
        ids(40 * perSecond, 'beside-').map((id, at) =>
          resultOf(world.sleep(2 * timeoutMs + (1_000 * at) / perSecond).then(() => call(id, at))),
        ),
      );
    const phases = {
      timeoutMs,
      normal: { perSecond: 2, call: normal },
      trouble: { ...first, forMs: 40_000 },
    };
    const all = Promise.all([runPhases(world.simulation, phases), ...others.map(offerBeside)]);
    return (await world.settle(all)).map((results) => results.slice(results.length / 2));
  }
  return { ...app, world, run, book, offer };
}

export const answeredCount = (results: string[] = []): number => tally(results)['ok'] ?? 0;
