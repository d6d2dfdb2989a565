// The workflows of the fixtures that have labels and deadlines, and the entities that start them with `onEnd`.
// Stored runs are replayed against this code, so add new scenarios and leave the existing names and steps as they are.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, isRefusal, protocol, type RunEnded, type StateStoreFactory, tell } from '@actor/core';
import { type Run, workflow, workflows } from '@actor/workflow';
import { dayMs, type Environment, fail, never, noRetry, stepBody } from './application.ts';
import { Till, Vault } from './purchases.ts';

const tripMessages = { run: ask<string, string>(), approve: tell(), note: tell<string>() };
const types = {
  trip: protocol('trip', tripMessages),
  /** Only tours have a deadline. Version 3 sets none, so only a stored one can cancel a run. */
  tour: protocol('tour', tripMessages),
  /** Version 2 doesn't host cruises, so the requests for them wait in the outbox. */
  cruise: protocol('cruise', tripMessages),
};
const tourDeadlinesMs = { 1: 600_000, 2: 2 * dayMs, 3: undefined };

interface RunAddress {
  readonly type: keyof typeof types;
  readonly id: string;
}

const agencyMessages = {
  start: ask<RunAddress & { input: string; label?: string; subject?: string }, void>(),
  sendNotes: ask<RunAddress & { notes: string[] }, void>(),
  cancel: ask<RunAddress, void>(),
  ended: tell<RunEnded<string>>(),
  ends: ask<void, RunEnded<string>[]>(),
};
const Agency = protocol('agency', agencyMessages);
/** Version 2 doesn't host kiosks, so their `onEnd` messages wait in the outbox. */
const Kiosk = protocol('kiosk', agencyMessages);

function agencyEntity(type: typeof Agency, { calls }: Environment) {
  return durable(type, {
    state: () => ({ ends: [] as RunEnded<string>[] }),
    on: {
      start: (ctx, { type: name, id, input, ...tags }) =>
        ctx.outbox(types[name], id).start(input, { ...tags, onEnd: 'ended' }),
      sendNotes(ctx, { type: name, id, notes }) {
        for (const note of notes) ctx.outbox(types[name], id).tell.note(note);
      },
      cancel: (ctx, { type: name, id }) => ctx.outbox(types[name], id).cancel('called off'),
      ended(ctx, end) {
        calls.push({ name: `${end.id} onEnd` });
        ctx.state.ends.push(end);
      },
      ends: (ctx) => ctx.state.ends,
    },
  });
}

type TripRun = Run<typeof tripMessages>;

/** Before version 3, the till refuses the refund and no node hosts the vault. In version 3, the till would accept it. */
function pay(environment: Environment, run: TripRun, hasFallback: boolean): Promise<string> {
  return run.step('pay', stepBody(environment, run.id, 'pay'), {
    ...noRetry,
    async undo(_, { entities }) {
      try {
        await entities(Till).get(run.id).ask.add({ cents: -30, fault: 'refuses' });
      } catch (error) {
        if (!hasFallback || !isRefusal(error, Till, 'closed')) throw error;
        await entities(Vault).get(run.id).ask.add({ cents: -30 });
      }
    },
  });
}

/** The input selects the scenario. Every run first completes the step `book`, which must never run again. */
async function runTrip(environment: Environment, run: TripRun, input: string): Promise<string> {
  const body = (name: string, fault?: () => Promise<never>) => stepBody(environment, run.id, name, fault);

  await run.step('book', body('book'), { undo: (_, context) => body('undo book')(context) });
  switch (input) {
    case 'waiting':
      await run.until('approve');
      return 'approved';
    case 'parent':
      return run.child('leg', types.trip, 'waiting', { id: `${run.id}-child` });
    case 'again':
      return run.again('waiting');
    case 'since': {
      const isInsured = environment.version > 1 && run.since(2);
      const path = isInsured ? await run.step('insure', body('insure')) : 'uninsured';
      await run.step('pack', body('pack'));
      await run.until('approve');
      return path;
    }
    case 'refund':
    case 'refund-or-transfer':
      await pay(environment, run, input === 'refund-or-transfer');
      await run.until('approve');
      return 'approved';
    // These runs read no note before version 3, and never end by themselves.
    case 'busy':
    case 'stuck':
      await run.step('work', body('work', input === 'busy' ? never : fail), noRetry);
      for (;;) {
        const { payload } = await run.until('note');
        await run.step('read', body(`read ${payload.trim()}`));
      }
    default:
      return input;
  }
}

export function installTrips(cluster: ClusterManager, store: StateStoreFactory, environment: Environment) {
  const { version } = environment;
  const options = { store, stateLoss: 'accepted', shards: 2 } as const;
  const hostRuns = (type: typeof types.trip, deadlineMs?: number) =>
    workflows(
      cluster,
      workflow(type, (run, input) => runTrip(environment, run, input), { version, deadlineMs }),
      options,
    );
  const hostAgencies = (type: typeof Agency) => cluster.entities(agencyEntity(type, environment), options);
  return {
    trips: hostRuns(types.trip),
    tours: hostRuns(types.tour, tourDeadlinesMs[version]),
    cruises: version === 2 ? workflows(cluster, types.cruise) : hostRuns(types.cruise),
    agencies: hostAgencies(Agency),
    kiosks: version === 2 ? cluster.entities(Kiosk) : hostAgencies(Kiosk),
  };
}
