// Searches real storage for the data that the manual lists as encrypted, and for the data that it lists as readable.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterConfig, ClusterManager, defineApp, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  message,
  protocol,
  reliable,
  silentLogger,
  type StateStoreFactory,
  tell,
  withHeaders,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';
import { encrypted, secret } from './wrapper.int.ts';

const hidden =
  'state event reply outbox item input schedule step call message progress result errortail'.split(' ');
const readable =
  'id type collection key field stepname user label error reminder payload header failure'.split(' ');
const marked = (name: string): string => `xx${name}xx`;

const Notes = collection<string>(marked('collection'));
const Absent = protocol('absent', { note: tell<string>() });
const Chart = protocol(marked('type'), {
  open: ask<void, string>(),
  note: ask<string>(),
  later: tell<string>(),
});
const chart = durable(Chart, {
  state: () => [marked('state')],
  apply: (state, text: string) => void state.push(text),
  on: {
    open(ctx) {
      // This many events make the entity save its state.
      for (let count = 0; count < 200; count += 1) ctx.record('');
      ctx.collection(Notes).put(marked('key'), marked('item'));
      ctx.outbox(Absent, 'one').tell.note(marked('outbox'));
      ctx.remind(marked('reminder'), { afterMs: 0 }, message('later', marked('payload')));
      return marked('reply');
    },
    note: (ctx, text) => ctx.record(`${marked('event')} ${text}`),
    later() {
      throw new Error(marked('failure'));
    },
  },
});
const visit = workflow(
  protocol('visit', { run: ask<string, string>(), sign: tell<string>() }),
  async (run, input) => {
    const error = new Error(marked('error').padEnd(200, '.') + marked('errortail'));
    if (input === 'fail')
      await run.step(marked('stepname'), () => Promise.reject(error), { retry: { max: 0 } });
    await run.step('look', () => marked('step'));
    run.progress(marked('progress'));
    await run.entities(Chart).get(marked('id')).ask.note(marked('call'));
    await run.until('sign');
    return marked('result');
  },
);
const app = defineApp((cluster) => ({
  charts: cluster.entities(chart, {
    index: { fields: () => ({ ward: marked('field') }), lists: [['ward']] },
  }),
  visits: workflows(cluster, visit),
}));

/** Writes each kind of data, and finishes a run after a restart. */
async function writeData(backend: () => Pick<ClusterConfig, 'consensus'> & { store: StateStoreFactory }) {
  async function onNode(body: (handles: ReturnType<typeof app>) => Promise<void>) {
    const { consensus, store } = backend();
    const transport = memory({ fabric: memoryFabric() });
    await using cluster = new ClusterManager({
      clusterName: 'clinic',
      nodeName: 'a',
      transport,
      consensus,
      logger: silentLogger,
    });
    const handles = app(cluster, store);
    await cluster.start();
    await body(handles);
  }
  await onNode(async ({ charts, visits }) => {
    await reliable(withHeaders(charts.get(marked('id')), { note: marked('header') })).ask.open();
    await expect.poll(async () => (await charts.reminders(marked('id')))[0]?.failures).toBeGreaterThan(0);
    await visits.get('a').start(marked('input'), { subject: marked('user'), label: marked('label') });
    await expect(visits.get('b').run('fail')).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    await visits.get('c').every({ cron: '0 0 29 2 *' }, marked('schedule'));
  });
  await onNode(async ({ visits }) => {
    await visits.get('a').tell.sign(marked('message'));
    expect(await visits.get('a').result()).toBe(marked('result'));
    expect(await visits.count({ where: { state: 'stuck' } })).toBe(1);
  });
}

const findIn = (dump: string): string[] =>
  [...hidden, ...readable].filter((name) => dump.includes(marked(name)));

describe.each([
  ['without the wrapper, all data', (store: StateStoreFactory) => store, [...hidden, ...readable]],
  [
    'with the wrapper, only the listed data',
    (store: StateStoreFactory) => encrypted(store, secret),
    readable,
  ],
])('%s is readable', (_, wrap, expected) => {
  test('in the files of Raft', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'encrypted-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    await writeData(() => ({
      consensus: raft({ storage: fileStorage({ dir }) }),
      store: wrap(replicatedState()),
    }));
    const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
    expect(findIn(files.map((one) => readFileSync(join(one.parentPath, one.name), 'latin1')).join())).toEqual(
      expected,
    );
  });

  test.runIf(hasPostgres)('in the tables of PostgreSQL', async () => {
    const server = new PostgresServer();
    await server.start();
    onTestFinished(() => server.remove());
    const { connectionString } = server;
    await writeData(() => {
      const db = postgres({ connectionString, schema: 'clinic' });
      return { consensus: db.consensus, store: wrap(db.state) };
    });
    // A pool's end() resolves before its connections have closed, so stopping the server would break them.
    const client = new pg.Client({ connectionString });
    await client.connect();
    onTestFinished(() => client.end());
    const select = async (sql: string) =>
      (await client.query<{ text: string }>(sql)).rows.map(({ text }) => text);
    const tables = await select("select tablename as text from pg_tables where schemaname = 'clinic'");
    const rows = await select(
      tables.map((name) => `select t::text as text from clinic."${name}" t`).join(' union all '),
    );
    const dump = rows
      .join()
      .replaceAll(/\\x([0-9a-f]+)/g, (__, hex: string) => Buffer.from(hex, 'hex').toString('latin1'));
    expect(findIn(dump)).toEqual(expected);
  });
});
