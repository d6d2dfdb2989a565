// Strict runs whose calls the engines of different releases have recorded differently. Each run has the till with its id.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, tell } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import type { ArchiveEnvironment } from './environment.ts';

const Till = protocol('till', {
  /** Replies with the number of entries. */
  add: ask<number, number, { closed: void }>(),
  entries: ask<void, number[]>(),
  /** Sends this many notes to the run. Three of them fill it. */
  sendNotes: ask<number>(),
});
const Checkout = protocol('checkout', { run: ask<string, unknown>(), go: tell(), note: tell<string>() });

/** The input selects the scenario. */
async function runCheckout(run: Run<typeof Checkout.messages>, input: string, version: number) {
  const till = run.entities(Till).get(run.id).ask;
  switch (input) {
    case 'undo':
      await till.add(1, {
        retry: { max: 0 },
        async undo(count, { entities }) {
          const { add } = entities(Till).get(run.id).ask;
          const next = await add(count + 1);
          await Promise.all([1, 2, 3].map((more) => add(next + more)));
          await add(6);
        },
      });
      throw run.cancel('sold out');
    case 'notes':
      for (let count = 0; count < 6; count += 1) await till.add(Number((await run.until('note')).payload));
      return 'read';
    case 'usage':
      while (run.usage < 0.005) await run.step('page', () => {});
      await till.add(1);
      await run.until('go');
      return till.add(2);
    default:
      await run.step(version === 1 ? 'open' : 'renamed', () => {});
      return run.until('go');
  }
}

export function hostCheckouts(cluster: ClusterManager, { version, perform }: ArchiveEnvironment) {
  const till = durable(Till, {
    state: () => ({ entries: [] as number[] }),
    on: {
      async add({ state, entityId }, entry) {
        await perform({ name: `${entityId} add ${entry}` });
        return state.entries.push(entry);
      },
      entries: ({ state }) => state.entries.toSorted((a, b) => a - b),
      sendNotes(ctx, count) {
        for (let entry = 1; entry <= count; entry += 1)
          ctx.outbox(Checkout, ctx.entityId).tell.note(`${entry}`.padEnd(40_000));
      },
    },
  });
  const checkout = workflow(Checkout, (run, input) => runCheckout(run, input, version));
  return {
    checkout,
    tills: cluster.entities(till, { shards: 2 }),
    checkouts: workflows(cluster, checkout, { shards: 2 }),
  };
}
