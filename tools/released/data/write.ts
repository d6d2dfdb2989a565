// Fills each backend with entities, reminders and workflow runs in every state, and copies its data while the nodes still run.
// The copy is what a crash would leave, with steps in progress and a lock held. `add-data.mjs` runs this file.

import { ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { brotliCompressSync, constants } from 'node:zlib';
import { message, reliable } from '@actor/core';
import type { RunState } from '@actor/workflow';
import { PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { dayMs } from './application.ts';
import {
  type AppNode,
  type Backend,
  backends,
  Deployment,
  withPurchases,
  withShop,
  withTheater,
  withTravel,
  writtenMs,
} from './deployment.ts';
import type { Fixture, Observed } from './fixture.ts';
import { waitUntil } from './wait-until.ts';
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
  const travel = { backoff, ...(await writeTrips(withTravel(node))) };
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

async function waitForThreeNodes({ cluster }: AppNode): Promise<void> {
  await waitUntil('three voters', () => cluster.inspect().groups.every(({ voters }) => voters.length === 3));
  // The new nodes need time to take over shards.
  await sleep(10_000);
}

/** Writes enough for a snapshot of the shard table with its lock, and for one of all states. */
async function forceSnapshots({ cluster, accounts }: AppNode): Promise<void> {
  for (let count = 0; count < 50; count += 1) await (await cluster.lock('padding')).release();
  await reliable(accounts.get('padding')).tell.note('x'.repeat(60_000));
  await accounts.delete('padding');
}

/** Returns the files of a directory in base64. Lock files are left out, because they name a process of this machine. */
function readFiles(dir: string): Record<string, string> {
  const paths = readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/lock|owner/i.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(paths.map((path) => [relative(dir, path), readFileSync(path, 'base64')]));
}

/** Returns plain SQL without the commands that only `psql` understands. */
const dump = (connectionString: string): string =>
  execFileSync('pg_dump', ['--inserts', '--no-owner', '--no-privileges', connectionString], {
    encoding: 'utf8',
    maxBuffer: Infinity,
  }).replaceAll(/^\\(un)?restrict .*$/gm, '');

async function write(backend: Backend, location: string): Promise<Fixture> {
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
  if (backend === 'raft-cluster') await waitForThreeNodes(node);
  const observed = await writeSecondVersion(node, second, location);
  if (backend === 'raft-cluster') await forceSnapshots(node);
  await writePatches(withTheater(node));
  // Background writes must finish before the data is copied.
  await sleep(1_000);
  const data = backend === 'postgres' ? { sql: dump(location) } : { files: readFiles(location) };
  const { state } = await withPurchases(node).purchases.get('call-failed').status();
  await second.stop();
  ok(state !== 'stuck', 'The run call-failed has used up its retries. Try again with less load.');
  if (backend.startsWith('raft'))
    assertPatches(data.files ?? {}, backend === 'raft-cluster' ? ['a', 'b', 'c'] : ['a']);
  return { observed, ...data };
}

export async function writeFixtures(folder: string): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'released-data-'));
  const server = new PostgresServer();
  try {
    await server.start();
    for (const backend of backends) {
      const file = join(folder, `data-${backend}.json.br`);
      // An existing fixture is never replaced.
      if (existsSync(file)) continue;
      const fixture = await write(
        backend,
        backend === 'postgres' ? server.connectionString : join(dir, backend),
      );
      const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
      writeFileSync(file, brotliCompressSync(JSON.stringify(fixture), { params }));
    }
  } finally {
    await server.remove();
    rmSync(dir, { recursive: true });
  }
}
