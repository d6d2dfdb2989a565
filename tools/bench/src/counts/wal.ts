// Measures the WAL of runs, without and with checkpoints. After a checkpoint, the first change of a page logs the whole
// page. That cost depends on how many runs are retained for each run between two checkpoints. By default that ratio is
// 288, because runs are retained for a day, and PostgreSQL takes a checkpoint every five minutes.
import { randomUUID } from 'node:crypto';
import { type App, defineApp } from '@actor/cluster';
import { ask, protocol, withHeaders } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { app as shop } from 'example-tickets/dist/app.js';
import { seatCount, showIds } from 'example-tickets/dist/protocol.js';
import { walletCents } from '../cost/shop.ts';
import { inDataDir } from '../on-disk.ts';
import { pollUntil, untilQuiet } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import { sent } from '../postgres/statements.ts';
import { startSingleNode } from '../single-node.ts';
import { showIdOf } from '../tickets/halls.ts';
import { inParallel, quantile } from '../workload.ts';

export interface WalLoad {
  readonly unit: string;
  readonly unitsPerRun: number;
  /** The number of runs before the first measured checkpoint. */
  readonly earlierRuns: number;
  readonly runsPerCheckpoint: number;
  readonly app: App<(runs: number) => Promise<void>>;
}

const rounds = 5;
const buyers = 16;

/** Returns an application that performs any number of runs, from 32 producers. */
const runsOf = (steps: number, hasOwnId: boolean): WalLoad['app'] =>
  defineApp((cluster) => {
    let unfinished = 0;
    const job = workflow(protocol('job', { run: ask<number, number>() }), async (run, from) => {
      let count = from;
      for (let step = 0; step < steps; step++) count = await run.step('work', () => count + 1);
      unfinished -= 1;
      return count;
    });
    const jobs = workflows(cluster, job);
    const start = (at: number) => (hasOwnId ? jobs.get(randomUUID()).start(at) : jobs.enqueue(at));
    const isRunning = async () =>
      (await jobs.find({ where: { state: 'running' }, limit: 1 })).items.length > 0;
    return async (runs) => {
      unfinished += runs;
      await inParallel(runs, start, 32);
      await pollUntil('the runs to end', async () => unfinished <= 0 && !(await isRunning()));
    };
  });

/** Each buyer has a wallet and a hall, as in `pnpm bench cost`. */
const purchases: WalLoad['app'] = (cluster, store) => {
  const { shows, wallets, purchases } = shop(cluster, store);
  let orders = 0;
  async function buy(): Promise<void> {
    const [buyer, number] = [orders % buyers, Math.floor(orders++ / buyers)];
    const [subject, showId] = [`user-${buyer}`, showIdOf(buyer + buyers * Math.floor(number / seatCount))];
    showIds.add(showId);
    if (number === 0) await wallets.get(subject).ask.refund(walletCents);
    const holdId = await withHeaders(shows.get(showId), { subject }).ask.hold([number % seatCount]);
    const result = await purchases.get(`${subject}/${randomUUID()}`).run({ showId, holdId }, { subject });
    if (result !== 'sold') throw new Error(`The purchase of ${subject} ended as "${result}".`);
  }
  return (runs) => inParallel(runs, buy, buyers);
};

const job = { unitsPerRun: 1, earlierRuns: 29_000, runsPerCheckpoint: 100 };
export const walLoads: readonly WalLoad[] = [
  { ...job, unit: 'a job, by `enqueue`', app: runsOf(1, false) },
  { ...job, unit: 'a job with a random id', app: runsOf(1, true) },
  {
    unit: 'a step, in runs of ten',
    unitsPerRun: 10,
    earlierRuns: 9_200,
    runsPerCheckpoint: 32,
    app: runsOf(10, true),
  },
  {
    unit: 'a hold and its purchase',
    unitsPerRun: 1,
    earlierRuns: 2_000,
    runsPerCheckpoint: 100,
    app: purchases,
  },
];

/** Returns the bytes for each unit, without and with checkpoints. Each load has a new server. */
export const measureWal = ({
  app,
  unitsPerRun,
  earlierRuns,
  runsPerCheckpoint,
}: WalLoad): Promise<number[]> =>
  inDataDir(async (dir) => {
    await using database = await Database.start(dir);
    // Only the benchmark starts a checkpoint, however long a busy machine takes.
    for (const setting of ['checkpoint_timeout = 86400', `max_wal_size = '8GB'`])
      await database.rows(`alter system set ${setting}`);
    await database.rows('select pg_reload_conf()');
    const { connectionString } = database;
    await using node = await startSingleNode(app, { store: 'postgres', dir, connectionString });
    async function medianBytes(runs: number, hasCheckpoint: boolean): Promise<number> {
      const samples = new Float64Array(rounds);
      for (const round of samples.keys()) {
        if (hasCheckpoint) await database.rows('checkpoint');
        const before = await database.walBytes();
        await node.handles(runs);
        await untilQuiet(() => sent.statements, 100, 1);
        samples[round] = ((await database.walBytes()) - before) / runs / unitsPerRun;
      }
      return quantile(samples.sort(), 0.5);
    }
    // The last fifth of the earlier runs gives the figure without checkpoints.
    await node.handles(Math.ceil(earlierRuns * 0.8));
    return [
      await medianBytes(Math.ceil((earlierRuns * 0.2) / rounds), false),
      await medianBytes(runsPerCheckpoint, true),
    ];
  });
