// Fills a backend with entities, reminders and workflow runs in every state, and copies its data while the nodes still run.
// The copy is what a crash would leave, with steps in progress and a lock held.

import { ok } from 'node:assert/strict';
import { message, reliable } from '@actor/core';
import type { RunState } from '@actor/workflow';
import { dayMs } from './application.ts';
import { copyData } from './copy-data.ts';
import { type AppNode, Deployment, withPurchases, withShop, withTheater, withTravel } from './deployment.ts';
import type { Fixture, Observed } from './fixture.ts';
import { type Backend, writtenMs } from './nodes.ts';
import { waitForThreeNodes, waitUntil } from './wait-until.ts';
import { assertPatches, writeBookings, writePatches } from './write-bookings.ts';
import { failReminder, longBackoffFailures, writeMeters } from './write-meters.ts';
import { writeFirstPurchasesVersion, writePurchases } from './write-purchases.ts';
import { writeFirstShopVersion, writeShop } from './write-shop.ts';
import { writeFirstTripsVersion, writeTrips } from './write-trips.ts';

const hourMs = 3_600_000;

/** Writes the data of application version 1, which runs on one node and shuts down gracefully. */
async function writeFirstVersion({ accounts, jobs, journal }: AppNode): Promise<void> {
  await journal.propose(Buffer.from('first'));
  await accounts.get('old').ask.open({ owner: 'bob' });
  await reliable(accounts.get('old')).tell.deposit(7);
  // The protocol doesn't have this message, so its name must not be checked by the compiler.
  const retired: string = 'retired';
  await accounts.remind('failed', 'retired', { afterMs: 60_000 }, message(retired));
  await jobs.get('versioned').start('versioned');
  await waitUntil('versioned', async () => (await jobs.get('versioned').status()).state === 'waiting');
}

async function writeEntities({ accounts, sensors }: AppNode): Promise<void> {
  await accounts.get('saved').ask.open({ owner: 'ada' });
  await accounts.get('events').ask.open({ owner: 'ada' });
  for (const amount of [10, 20])
    await reliable(accounts.get('events')).tell.deposit(amount, { key: `deposit-${amount}` });
  await reliable(accounts.get('only-events')).tell.deposit(5);
  await reliable(accounts.get('noted')).tell.note('hello', { key: 'note-1' });
  await accounts.get('ünï/cødé 🙂').ask.open({ owner: 'zoë' });
  await accounts.get('expiring').ask.open({ owner: 'eve', deleteInMs: 2 * dayMs });
  await accounts.get('deleted').ask.open({ owner: 'ada' });
  await reliable(accounts.get('deleted')).tell.deposit(9, { key: 'deposit-9' });
  await reliable(accounts.get('deleted')).tell.close();
  await sensors.get('sensor').ask.ping();

  await accounts.get('reminded').ask.open({ owner: 'bob', remindInMs: 2 * dayMs });
  const times = {
    once: { at: new Date(writtenMs + 2 * dayMs) },
    daily: { cron: '0 9 * * *', timezone: 'Europe/Berlin' },
    distant: { afterMs: 400 * dayMs },
  };
  for (const [name, time] of Object.entries(times))
    await accounts.remind('reminded', name, time, message('note', name));
  await accounts.remind('stateless', 'once', times.once, message('note', 'once'));
  await accounts.remind('flaky', 'mail', { afterMs: 0 }, message('flakyNote', 'mail'));
  await waitUntil(
    'a failed attempt',
    async () => ((await accounts.reminders('flaky'))[0]?.failures ?? 0) > 0,
  );
  await waitUntil(
    'a failed reminder',
    async () => (await accounts.reminders('failed'))[0]?.failure !== undefined,
  );
}

/** Starts a workflow run for each scenario, and returns the run ids. */
async function writeJobs({ jobs }: AppNode, hasCalled: (name: string) => Promise<void>): Promise<string[]> {
  const ids = ['versioned'];
  const waitForState = async (id: string, state: RunState): Promise<void> => {
    await waitUntil(`${id} is ${state}`, async () => (await jobs.get(id).status()).state === state);
    ids.push(id);
  };
  const start = async (id: string, state: RunState, input = id): Promise<void> => {
    await jobs.get(id).start(input);
    await waitForState(id, state);
  };
  for (const id of ['running', 'parallel', 'limit-holder', 'undoing']) await start(id, 'running');
  for (const name of ['running work', 'parallel fast', 'limit-holder print', 'undoing undo charge=charge'])
    await hasCalled(name);
  for (const id of ['queued', 'queued-urgent']) await start(id, 'queued');
  for (const id of ['sleeping', 'retrying']) await start(id, 'sleeping');
  for (const id of ['waiting', 'timing-out', 'asked', 'inbox', 'caught', 'parent', 'again'])
    await start(id, 'waiting');
  await waitForState('parent-child', 'waiting');
  for (const id of ['stuck', 'stuck-undoing']) await start(id, 'stuck');
  await start('stuck-unreported', 'stuck', 'stuck');
  await start('done', 'done');

  await jobs.get('asked').ask.quote(21, { key: 'quote-1' });
  await jobs.get('asked').tell.approve('ann', { key: 'approval-1' });
  await jobs.get('inbox').tell.approve('ann', { key: 'approval-1' });
  await jobs.get('new').tell.approve('early');
  await waitForState('new', 'new');
  await jobs.get('cancelled').start('waiting');
  await waitUntil('cancelled waits', async () => (await jobs.get('cancelled').status()).state === 'waiting');
  await jobs.get('cancelled').cancel('no longer needed');
  await waitForState('cancelled', 'cancelled');
  await jobs.get('delayed').start('delayed', { afterMs: 2 * dayMs });
  await waitForState('delayed', 'sleeping');
  await jobs.get('schedule').every({ cron: '0 9 * * *', timezone: 'Europe/Berlin' }, 'scheduled');
  await waitForState('schedule', 'scheduled');
  return ids;
}

async function writeBatches({ tasks }: AppNode): Promise<Observed['batches']> {
  const batches = {
    finished: await tasks.startAll(['one', 'two'], { key: 'finished' }),
    open: await tasks.startAll(['quick', 'failing', 'hanging'], { key: 'open' }),
    delayed: await tasks.startAll(['later'], { key: 'delayed', afterMs: 2 * dayMs }),
  };
  const expected = 'done,done,done,stuck,running,sleeping';
  const runs = Object.values(batches).flatMap((ids) => ids.map((id) => tasks.get(id)));
  await waitUntil(
    expected,
    async () =>
      (await Promise.all(runs.map((run) => run.status()))).map(({ state }) => state).join() === expected,
  );
  return batches;
}

async function writeSecondVersion(node: AppNode, { calls }: Deployment, location: string): Promise<Observed> {
  const { cluster, accounts, jobs, journal, db } = node;
  await cluster.upgrade({ timeoutMs: 30_000 });
  await cluster.reconfigureCluster({ electionTimeoutMs: 900 }, { timeoutMs: 30_000 });
  // The long line is more than `snapshotAfterBytes`, so the group has a snapshot and an entry after it.
  for (const line of ['long'.padEnd(5_000), 'last']) await journal.propose(Buffer.from(line));
  const { token: lockToken } = await cluster.lock('audit');
  const backoff = await writeMeters(withTravel(node));
  await writeEntities(node);
  await db?.once('invoice-1', async () => ({ number: 1 }), { keepMs: 36_500 * dayMs });
  // Reading events gives them positions. The event of `late` has none yet.
  if (db !== undefined) await accounts.events({ after: 0 }).next();
  await reliable(accounts.get('late')).tell.deposit(1);
  const hasCalled = (call: string) => waitUntil(call, () => calls.some(({ name }) => name === call));
  const ids = await writeJobs(node, hasCalled);
  const batches = await writeBatches(node);
  const shop = await writeShop(withShop(node), location, hasCalled);
  const travel = { backoff, hasCountedKeys: true, ...(await writeTrips(withTravel(node))) } as const;
  const theater = await writeBookings(withTheater(node));
  // One of these runs uses up its retries in half a minute, so they come last.
  const purchases = await writePurchases(withPurchases(node), hasCalled);

  const readByKey = async <T>(keys: readonly string[], read: (key: string) => Promise<T>) =>
    Object.fromEntries(await Promise.all(keys.map(async (key) => [key, await read(key)] as const)));
  return {
    calls: [...calls],
    lockToken,
    batches,
    shop,
    purchases,
    travel,
    theater,
    epoch: await accounts.get('saved').ask.epoch(),
    reminders: await readByKey(['reminded', 'stateless', 'failed'], (id) => accounts.reminders(id)),
    jobs: await readByKey(ids, async (id) => ({
      status: await jobs.get(id).status(),
      history: await jobs.get(id).history(),
    })),
  };
}

/** Writes enough for a snapshot of the shard table with its lock, and for one of all states. */
async function forceSnapshots({ cluster, accounts }: AppNode): Promise<void> {
  for (let count = 0; count < 50; count += 1) await (await cluster.lock('padding')).release();
  await reliable(accounts.get('padding')).tell.note('x'.repeat(60_000));
  await accounts.delete('padding');
}

export async function writeBank(backend: Backend, location: string): Promise<Fixture> {
  const deploy = (version: 1 | 2, startMs: number) =>
    new Deployment({
      backend,
      location,
      version,
      startMs,
      hasShop: true,
      hasPurchases: true,
      hasTravel: true,
      hasTheater: true,
    });

  // Each restart skips one backoff of a failing reminder. The two deployments below add a failure each.
  let failures = 0;
  while (failures < longBackoffFailures - 2) {
    const earlier = deploy(1, writtenMs - (longBackoffFailures - failures) * hourMs);
    failures = await failReminder(withTravel(await earlier.start('a')), failures);
    await earlier.stop();
  }

  const first = deploy(1, writtenMs - hourMs);
  const firstNode = await first.start('a');
  await failReminder(withTravel(firstNode), failures);
  await writeFirstVersion(firstNode);
  await writeFirstShopVersion(withShop(firstNode));
  await writeFirstPurchasesVersion(withPurchases(firstNode));
  await writeFirstTripsVersion(withTravel(firstNode));
  await first.stop();

  const second = deploy(2, writtenMs);
  const node = await second.startAll();
  if (backend === 'raft-cluster') await waitForThreeNodes(node.cluster);
  const observed = await writeSecondVersion(node, second, location);
  if (backend === 'raft-cluster') await forceSnapshots(node);
  await writePatches(withTheater(node));
  const data = await copyData(backend, location);
  const { state } = await withPurchases(node).purchases.get('call-failed').status();
  await second.stop();
  ok(state !== 'stuck', 'The run call-failed has used up its retries. Try again with less load.');
  if (backend.startsWith('raft'))
    assertPatches(data.files ?? {}, backend === 'raft-cluster' ? ['a', 'b', 'c'] : ['a']);
  return { observed, ...data };
}
