// Writes runs with labels and deadlines, an `onEnd` message at each stage of its way, undos that have met a refusal, and
// messages that wait for a full run. Each agency and kiosk has the id of the one run that it starts.

import type { RunState } from '@actor/workflow';
import type { TravelNode } from './deployment.ts';
import type { ObservedTravel } from './fixture.ts';
import { waitUntil } from './wait-until.ts';

type RunHandle = ReturnType<TravelNode['trips']['get']>;

/** Four more than fit into the 150 kB of unread messages that a run holds. */
const overflowingNotes = Array.from({ length: 18 }, (_, index) => `${index}`.padEnd(10_000));

const waitFor = (run: RunHandle, state: RunState, step?: string): Promise<void> =>
  waitUntil(`a run is ${state} at ${step}`, async () => {
    const status = await run.status();
    return status.state === state && (step === undefined || status.step === step);
  });

function waitForMessages({ cluster, storeName }: TravelNode, kind: string, id: string, count = 1) {
  return waitUntil(`${count} messages for ${kind}/${id}`, async () => {
    const { messages } = await cluster.askConsole('pendingMessages', { store: storeName('trip'), kind, id });
    return messages.length === count;
  });
}

export async function writeFirstTripsVersion(node: TravelNode): Promise<void> {
  const { trips, tours, cruises, agencies, kiosks } = node;
  await trips.get('since-1').start('since');
  await kiosks.get('end-queued').ask.start({ type: 'trip', id: 'end-queued', input: 'waiting' });
  await agencies.get('cancel-queued').ask.start({ type: 'cruise', id: 'cancel-queued', input: 'waiting' });
  // Its deadline passes before version 2 starts.
  await agencies.get('overdue').ask.start({ type: 'tour', id: 'overdue', input: 'refund-or-transfer' });
  const runs = [
    trips.get('since-1'),
    trips.get('end-queued'),
    cruises.get('cancel-queued'),
    tours.get('overdue'),
  ];
  for (const run of runs) await waitFor(run, 'waiting', 'approve');
  await cruises.get('cancel-queued').tell.note('unread');
}

async function writeLabels({ trips }: TravelNode): Promise<void> {
  await trips.get('acme-parent').start('parent', { label: 'acme', subject: 'ann' });
  await trips.get('acme-done').run('done', { label: 'acme' });
  await trips.get('other').start('waiting', { label: 'größer 🙂', subject: 'ann' });
  await trips.get('since-2').start('since');
  for (const id of ['acme-parent-child', 'other', 'since-2'])
    await waitFor(trips.get(id), 'waiting', 'approve');
}

/** Returns the id of a run of `startAll`. */
async function writeDeadlines({ tours, agencies }: TravelNode): Promise<string> {
  await agencies.get('due-waiting').ask.start({ type: 'tour', id: 'due-waiting', input: 'waiting' });
  await tours.get('due-stuck').start('stuck');
  await tours.get('due-again').start('again');
  const [batchRunId = ''] = await tours.startAll(['waiting'], { key: 'due' });
  await waitFor(tours.get('due-stuck'), 'stuck');
  for (const id of ['due-waiting', 'due-again', batchRunId])
    await waitFor(tours.get(id), 'waiting', 'approve');
  return batchRunId;
}

async function writeEnds(node: TravelNode): Promise<void> {
  const { trips, agencies } = node;
  const tags = { label: 'acme', subject: 'bob' };
  await agencies.get('end-open').ask.start({ type: 'trip', id: 'end-open', input: 'waiting', ...tags });
  await agencies.get('end-handled').ask.start({ type: 'trip', id: 'end-handled', input: 'done' });
  await agencies
    .get('start-queued')
    .ask.start({ type: 'cruise', id: 'start-queued', input: 'done', ...tags });
  await agencies.get('both-queued').ask.start({ type: 'cruise', id: 'both-queued', input: 'waiting' });
  for (const id of ['both-queued', 'cancel-queued'])
    await agencies.get(id).ask.cancel({ type: 'cruise', id });
  await trips.get('end-queued').tell.approve();
  await waitForMessages(node, 'kiosk', 'end-queued');
  await waitFor(trips.get('end-open'), 'waiting', 'approve');
  await waitUntil('an onEnd message', async () => (await agencies.get('end-handled').ask.ends()).length > 0);
}

async function writeUndos(node: TravelNode): Promise<void> {
  const { trips } = node;
  for (const id of ['refund', 'refund-or-transfer']) {
    await trips.get(id).start(id);
    await waitFor(trips.get(id), 'waiting', 'approve');
    await trips.get(id).cancel('called off');
  }
  await waitFor(trips.get('refund'), 'stuck');
  for (const id of ['refund-or-transfer', 'overdue']) await waitForMessages(node, 'vault', id);
}

async function writeFullRuns(node: TravelNode): Promise<void> {
  for (const [input, state] of [
    ['busy', 'running'],
    ['stuck', 'stuck'],
  ] as const) {
    const address = { type: 'trip', id: `full-${input}` } as const;
    const agency = node.agencies.get(address.id).ask;
    await agency.start({ ...address, input });
    await waitFor(node.trips.get(address.id), state, 'work');
    await agency.sendNotes({ ...address, notes: overflowingNotes });
    await waitForMessages(node, 'trip', address.id, 4);
  }
}

export async function writeTrips(
  node: TravelNode,
): Promise<Omit<ObservedTravel, 'backoff' | 'hasCountedKeys'>> {
  await writeLabels(node);
  const batchRunId = await writeDeadlines(node);
  await writeEnds(node);
  await writeUndos(node);
  await writeFullRuns(node);
  const observe = async (runs: TravelNode['trips'], ids: readonly string[]) => {
    const entryOf = async (id: string) =>
      [id, { status: await runs.get(id).status(), history: await runs.get(id).history() }] as const;
    return Object.fromEntries(await Promise.all(ids.map(entryOf)));
  };
  return {
    hasUncancelledFullRuns: true,
    trips: await observe(node.trips, [
      'acme-parent',
      'acme-done',
      'end-open',
      'since-1',
      'since-2',
      'refund',
    ]),
    tours: await observe(node.tours, ['due-waiting', 'due-stuck', 'due-again', batchRunId]),
  };
}
