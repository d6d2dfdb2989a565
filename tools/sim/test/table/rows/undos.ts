// Runs with calls and undos: a trip is either charged and booked, or neither.
import assert from 'node:assert/strict';
import { ask, durable, protocol } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { describeCall, timesOutside } from '../model.ts';
import { Provider } from '../provider.ts';
import type { Call, Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

interface Dependencies {
  readonly charges: Provider;
  readonly refunds: Provider;
  readonly work: () => Promise<void>;
}

const Hotel = protocol('hotel', {
  book: ask<{ text: string; rooms: number }>(),
  read: ask<void, Record<string, number>>(),
});
const hotel = durable(Hotel, {
  state: (_: Dependencies): Record<string, number> => ({}),
  on: {
    async book({ state, args }, { text, rooms }) {
      await args.work();
      state[text] = (state[text] ?? 0) + rooms;
    },
    read: (ctx) => ctx.state,
  },
});

const trip = workflow(
  protocol('trip', { run: ask<{ user: string; text: string; fails: boolean }>() }),
  async (run, { user, text, fails }, { charges, refunds, work }: Dependencies) => {
    const charge = ({ key }: { key: string }): Promise<void> => {
      charges.request(key, text);
      return work();
    };
    await run.step('charge', charge, {
      undo(_, { key, undoKey }) {
        if (charges.has(key)) refunds.request(undoKey, text);
        return work();
      },
    });
    await run
      .entities(Hotel)
      .get(user)
      .ask.book(
        { text, rooms: 1 },
        {
          undo: (_, { entities }) => entities(Hotel).get(user).ask.book({ text, rooms: -1 }),
        },
      );
    await run.sleep('confirmation', 1_000);
    if (fails) throw run.cancel('no flight');
  },
);

const fails = ({ number }: Call): boolean => number % 2 === 1;

export const undos: Row = {
  feature: 'undos',
  restoreRefusal: /have advanced since the export/,
  create(world) {
    const [charges, refunds] = [new Provider(world), new Provider(world)];
    return {
      entityOf: ({ id }) => ({ type: 'trip', id }),
      hostEarlier: () => ({}),
      host(cluster) {
        const args = () => ({ charges, refunds, work: () => sleepOn(cluster, 1_000 / world.scale) });
        const hotels = cluster.entities(hotel, { args });
        const trips = workflows(cluster, trip, { args });
        return {
          call: (call) =>
            trips
              .get(call.id)
              .start({ user: call.user, text: call.text, fails: fails(call) }, { subject: call.user }),
          remove: (call) => removeRun(trips, call),
          async erase(user) {
            await eraseRuns(user, trips);
            await hotels.delete(user);
          },
          async check(user, calls) {
            await assertRunsEnded(user, trips);
            charges.check(calls);
            const rooms = await hotels.get(user).ask.read();
            for (const call of calls) {
              // A run that the backup lacks can't refund its charge.
              if (call.reset?.by === 'backup' && call.outcome !== 'stored') continue;
              const paid = charges.timesOf(call).length - refunds.timesOf(call).length;
              const [min, max] = fails(call) ? [0, 0] : timesOutside(call);
              assert(paid >= min && paid <= max, `${describeCall(call)} is paid ${paid} times`);
              const booked = rooms[call.text] ?? 0;
              if (call.reset?.by !== 'erasure')
                assert(booked === paid, `${describeCall(call)} has booked ${booked} rooms and paid ${paid}`);
            }
          },
        };
      },
    };
  },
};
