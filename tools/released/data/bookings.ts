// The halls of the fixtures, whose large states are logged as patches, the bookings that read their views and that
// clients control, and the mails that are enqueued.
// Stored runs are replayed against this code, so add new scenarios and leave the existing names and steps as they are.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, isRefusal, protocol, type StateStoreFactory, tell, view } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import { z } from 'zod';
import { type Environment, fail, never, noRetry, stepBody } from './application.ts';
import { Till, Vault } from './purchases.ts';

export const Hall = protocol('hall', {
  /** Replies with the number of buyers. */
  sell: ask(z.string(), z.number()),
  plan: view(undefined, z.string()),
  /** Rises with each sale, so a replay that read it again would get another value. */
  price: view(undefined, z.number()),
});
export const Booking = protocol('booking', {
  run: ask(z.string(), z.string()),
  approve: tell(),
  note: tell(z.string()),
  quote: ask(z.number(), z.number()),
});
const Mail = protocol('mail', { run: ask<string, string>(), approve: tell() });

/** Returns the seating plan after these sales. It is large enough for patches, and each sale changes only its middle. */
export const planOf = (buyers: readonly string[]): string =>
  `${'<'.repeat(2_000)}${buyers.join()}${'>'.repeat(2_000)}`;

const buyersOf = (plan: string): string[] => plan.split(/[<,>]/).filter(Boolean);

const hallEntity = ({ calls }: Environment) =>
  durable(Hall, {
    state: () => ({ plan: planOf([]) }),
    views: { plan: ({ state }) => state.plan, price: ({ state }) => 100 + buyersOf(state.plan).length },
    on: {
      sell({ state, entityId }, buyer) {
        calls.push({ name: `${entityId} sell ${buyer}` });
        const buyers = [...buyersOf(state.plan), buyer];
        state.plan = planOf(buyers);
        return buyers.length;
      },
    },
  });

type BookingRun = Run<typeof Booking.messages>;

/** Returns while one call is in flight, one awaits a retry in an hour, and one has only a retry left that fails. */
async function leaveCalls(run: BookingRun): Promise<string> {
  const addWithRetry = (name: string, delayMs: number) =>
    run
      .entities(Till)
      .get(`${run.id}/${name}`)
      .ask.add({ cents: 7, fault: 'throws' }, { name, retry: { max: 1, minMs: delayMs, maxMs: delayMs } });
  await Promise.race([
    run.entities(Vault).get(`${run.id}/in-flight`).ask.add({ cents: 7 }),
    addWithRetry('delayed', 3_600_000),
    addWithRetry('failed', 6_000),
    run.sleep('patience', 1_000),
  ]);
  return 'left';
}

/** Before version 3, the undo catches a refusal and then fails. In version 3, the till would accept the refund. */
async function failAfterRefusal(environment: Environment, run: BookingRun): Promise<never> {
  await run.step('collect', stepBody(environment, run.id, 'collect'), {
    ...noRetry,
    async undo(_, context) {
      try {
        await context.entities(Till).get(run.id).ask.add({ cents: -30, fault: 'refuses' });
      } catch (error) {
        if (!isRefusal(error, Till, 'closed')) throw error;
        await stepBody(environment, run.id, 'voucher', fail)(context);
      }
    },
  });
  throw run.cancel('sold out');
}

/** The input selects the scenario. Every run first completes the step `book`, which must never run again. */
async function runBooking(environment: Environment, run: BookingRun, input: string): Promise<string> {
  const body = (name: string, fault?: () => Promise<never>) => stepBody(environment, run.id, name, fault);

  await run.step('book', body('book'));
  switch (input) {
    case 'reading': {
      const price = await run.entities(Hall).get(run.id).read.price();
      await run.entities(Hall).get(run.id).ask.sell(`for ${price}`);
      await run.until('approve');
      return `${price},${await run.entities(Hall).get(run.id).read.price()}`;
    }
    case 'listening':
      for (const heard: unknown[] = []; ;) {
        const message = await run.until(['note', 'quote', 'approve']);
        if (message.name === 'approve') return heard.join();
        const count = heard.push(message.payload);
        if (message.name === 'quote') message.reply(count);
      }
    case 'parent':
      return run.child('seat', Booking, 'listening', { id: `${run.id}-child` });
    case 'stuck':
      return run.step('work', body('work', fail), noRetry);
    case 'leaving':
      return leaveCalls(run);
    case 'refused':
      return failAfterRefusal(environment, run);
    default:
      return `${input} for ${run.startedBy}`;
  }
}

/** The first word of the input selects the scenario. Only a run without a limit or a message can finish in its batch. */
function mailWorkflow(environment: Environment) {
  const faults: Record<string, () => Promise<never>> = { hanging: never, holding: never, failing: fail };
  return workflow(Mail, async (run, input) => {
    const [scenario = ''] = input.split(' ');
    const hasLimit = scenario === 'holding' || scenario === 'limited';
    await run.step('send', stepBody(environment, run.id, scenario, faults[scenario]), {
      ...noRetry,
      ...(hasLimit && { limit: { name: 'mail-server', atOnce: 1 } }),
    });
    if (scenario === 'waiting') await run.until('approve');
    return input;
  });
}

export function installBookings(cluster: ClusterManager, store: StateStoreFactory, environment: Environment) {
  const options = { store, stateLoss: 'accepted', shards: 2 } as const;
  const booking = workflow(Booking, (run, input) => runBooking(environment, run, input));
  return {
    halls: cluster.entities(hallEntity(environment), options),
    bookings: workflows(cluster, booking, options),
    mails: workflows(cluster, mailWorkflow(environment), options),
  };
}
