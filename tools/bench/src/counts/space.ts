// Measures what a call leaves in a store, and for how long. Each ask goes to another entity, which is the worst case.
import { randomUUID } from 'node:crypto';
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, reliable } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { pollUntil, untilQuiet } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import { sent } from '../postgres/statements.ts';
import { startSingleNode } from '../single-node.ts';
import { skippingRuntime } from '../workflow/skipping-runtime.ts';
import { inParallel } from '../workload.ts';

const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const job = workflow(
  protocol('job', { run: ask<{ id: string; steps: number }>() }),
  async (run, { id, steps }) => {
    for (const name of ['reserve', 'charge', 'ship'].slice(0, steps)) await run.step(name, () => id);
  },
);
const app = defineApp((cluster) => ({ counters: cluster.entities(counter), jobs: workflows(cluster, job) }));

type Call = (handles: ReturnType<typeof app>, id: string) => Promise<unknown>;

const calls: Readonly<Record<string, Call>> = {
  'a reliable ask': ({ counters }, id) => reliable(counters.get(id)).ask.add(1),
  'an ask with your key': ({ counters }, id) => reliable(counters.get(id)).ask.add(1, { key: randomUUID() }),
  'a run of three steps, with your id': ({ jobs }, id) => jobs.get(id).run({ id, steps: 3 }),
  'a job, by `enqueue`': async ({ jobs }, id) => jobs.get(await jobs.enqueue({ id, steps: 1 })).result(),
};

const stores = [
  ['postgres', 'PostgreSQL'],
  ['raft', 'Raft on disk'],
  ['raftInMemory', 'Raft in memory'],
] as const;

/** The ages at which the size is read. */
export const agesInDays: readonly number[] = [0, 2, 12];
const dayMs = 86_400_000;

/** Returns the size of the schema's tables and indexes, without dead rows. */
async function readSchemaBytes(database: Database, schema: string): Promise<number> {
  const ofTables = `from pg_class where relnamespace = '${schema}'::regnamespace and relkind = 'r'`;
  const [{ names } = {}] = await database.rows(
    `select string_agg(oid::regclass::text, ',') as names ${ofTables}`,
  );
  await database.rows(`vacuum full ${String(names)}`);
  return Number(
    (await database.rows(`select sum(pg_total_relation_size(oid)) as sum ${ofTables}`))[0]?.['sum'],
  );
}

interface Probe {
  readonly call: string;
  readonly store: string;
  readonly isReady: () => boolean;
  readonly countRuns: () => Promise<number>;
  readonly run: () => Promise<void>;
  readonly readBytes: () => Promise<number>;
}

async function readAll(probes: readonly Probe[]): Promise<number[]> {
  const sizes = [];
  for (const { readBytes } of probes) sizes.push(await readBytes());
  return sizes;
}

/** Returns the bytes that each of `count` calls has left at each age. Each call and store has its own node. */
export async function measureSpace(dir: string, count: number) {
  await using database = await Database.start(dir);
  const nodes: AsyncDisposable[] = [];
  await using _ = {
    [Symbol.asyncDispose]: async () =>
      void (await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()))),
  };
  const { runtime, skip } = skippingRuntime();
  let raftWrites = 0;

  async function startProbe(
    [call, perform]: [string, Call],
    [store, label]: (typeof stores)[number],
    name: string,
  ): Promise<Probe> {
    const node = await startSingleNode(app, {
      store,
      dir: `${dir}/${name}`,
      connectionString: database.connectionString,
      postgres: { schema: name },
      runtime,
      onRaftWrite: () => (raftWrites += 1),
    });
    nodes.push(node);
    const { cluster, handles } = node;
    const ids = Array.from({ length: count }, () => randomUUID());
    // The states of the entities don't count, and neither does the first page of each table.
    await inParallel(count, (at) => handles.counters.get(ids[at] ?? '').ask.add(1), 32);
    await perform(handles, randomUUID());
    return {
      call,
      store: label,
      isReady: () => cluster.health().ready,
      countRuns: () => handles.jobs.count(),
      run: () => inParallel(count, (at) => perform(handles, ids[at] ?? ''), 32),
      readBytes: async () =>
        store === 'postgres'
          ? readSchemaBytes(database, name)
          : (cluster.inspect().capacity?.find(({ limit }) => limit === 'store.totalMaxBytes')?.used ?? NaN),
    };
  }

  const probes = await Promise.all(
    Object.entries(calls).flatMap((call, at) =>
      stores.map((store, storeAt) => startProbe(call, store, `node_${at}_${storeAt}`)),
    ),
  );

  /** Reads the sizes once they have stopped shrinking. */
  async function readAfterCleanup(): Promise<number[]> {
    for (let earlier: number[] = []; ;) {
      // A long skip ends the leases, and a node deletes no run within a minute of regaining its shard.
      await pollUntil('the nodes to be ready', () => probes.every(({ isReady }) => isReady()));
      skip(120_000);
      await untilQuiet(() => sent.statements + raftWrites, 2_000, 100);
      const sizes = await readAll(probes);
      if (sizes.every((bytes, at) => bytes >= (earlier[at] ?? Infinity) - count)) return sizes;
      earlier = sizes;
    }
  }

  const before = await readAll(probes);
  const atFirst = [];
  for (const { run, readBytes } of probes) atFirst.push(await run().then(readBytes));
  const readings = [atFirst];
  for (const [at, days] of agesInDays.slice(1).entries()) {
    skip((days - (agesInDays[at] ?? 0)) * dayMs);
    readings.push(await readAfterCleanup());
  }
  for (const { call, store, countRuns } of probes)
    if ((await countRuns()) > 0) throw new Error(`${store} still has expired runs of "${call}".`);
  return probes.map(({ call, store }, at) => ({
    call,
    store,
    bytes: readings.map((sizes) => ((sizes[at] ?? NaN) - (before[at] ?? NaN)) / count),
  }));
}
