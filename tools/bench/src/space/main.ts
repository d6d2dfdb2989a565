// Measures the bytes that a call leaves in each store until they expire. Each ask goes to another entity, which is
// the worst case, because the asks to one entity share the record that schedules their deletion.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, reliable, type StateStoreFactory } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { tcp } from '@actor/transport-tcp';
import { workflow, workflows } from '@actor/workflow';
import pg from 'pg';
import { cacheDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import { formatTable } from '../table.ts';

const callCount = 500;
const callerCount = 10;

const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});

const job = workflow(protocol('job', { run: ask<string>() }), async (run, id) => {
  for (const name of ['reserve', 'charge', 'ship']) await run.step(name, () => id);
});

/** Returns the bytes per call of each kind, on one node. */
async function measure(
  dir: string,
  store: StateStoreFactory,
  readBytes: (cluster: ClusterManager) => number | Promise<number>,
): Promise<string[]> {
  await using cluster = new ClusterManager({
    clusterName: 'space',
    nodeName: 'one',
    host: '127.0.0.1',
    port: 0,
    transport: tcp({ secret: 'the secret of a cluster that exists only in this benchmark' }),
    consensus: raft({ storage: fileStorage({ dir }), bootstrapExpect: 1 }),
    logLevel: 'error',
  });
  const counters = cluster.entities(counter, { store });
  const jobs = workflows(cluster, job, { store });
  await cluster.start();
  const ids = Array.from({ length: callCount }, () => crypto.randomUUID());
  const calls = [
    (id: string) => counters.get(id).ask.add(1, { timeoutMs: 60_000 }), // creates the states, which don't count
    (id: string) => reliable(counters.get(id)).ask.add(1),
    (id: string) => reliable(counters.get(id)).ask.add(1, { key: id }),
    (id: string) => jobs.get(id).run(id),
  ];
  const sizes: number[] = [];
  for (const call of calls) {
    for (let at = 0; at < callCount; at += callerCount)
      await Promise.all(ids.slice(at, at + callerCount).map((id) => call(id)));
    sizes.push(await readBytes(cluster));
  }
  return sizes.slice(1).map((bytes, at) => ((bytes - (sizes[at] ?? NaN)) / callCount).toFixed(0));
}

const readRaftBytes = (cluster: ClusterManager): number =>
  cluster.inspect().capacity?.find(({ limit }) => limit === 'store.totalMaxBytes')?.used ?? NaN;

/** Returns the size of the store's tables and indexes, without dead rows. */
async function readTableBytes(pool: pg.Pool): Promise<number> {
  await pool.query('vacuum full');
  const { rows } = await pool.query<{ sum: string }>(
    "select sum(pg_total_relation_size(relid)) from pg_stat_user_tables where schemaname = 'actor'",
  );
  return Number(rows[0]?.sum);
}

await mkdir(cacheDir, { recursive: true });
const dir = await mkdtemp(`${cacheDir}space-`);
const database = await Server.start(dir);
const pool = new pg.Pool({ connectionString: database.connectionString });
try {
  const onDisk = replicatedState({ storage: lmdbReplica({ dir: `${dir}/states` }) });
  const rows = [
    ['Raft on disk', ...(await measure(`${dir}/log-1`, onDisk, readRaftBytes))],
    ['Raft in memory', ...(await measure(`${dir}/log-2`, replicatedState(), readRaftBytes))],
    ['PostgreSQL', ...(await measure(`${dir}/log-3`, postgres({ pool }).state, () => readTableBytes(pool)))],
  ];
  console.log(formatTable(['bytes', 'reliable ask', 'with a key', 'run of three steps'], rows));
} finally {
  await pool.end();
  await database.stop();
  await rm(dir, { recursive: true });
}
