// Bills customers on three processes and a real PostgreSQL, through a kill, a database crash and a rolling deploy.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { startMocks } from '../src/demo/mocks.ts';

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const finder = spawnSync(process.execPath, [path('../../../tools/servers/postgres.mjs')], {
  encoding: 'utf8',
});
const token = randomBytes(32).toString('hex');
const tenants = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const customersPerFault = 40;

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 240_000, interval: 20 });

async function startDatabase() {
  const server = spawn(process.execPath, [path('../../../tools/postgres-server.mjs')]);
  onTestFinished(async () => void (await once(server, 'exit', void server.stdin.end())));
  const lines = createInterface(server.stdout);
  const [line] = (await once(lines, 'line')) as [string];
  const { connectionString } = JSON.parse(line) as { connectionString: string };
  return {
    connectionString,
    async crash() {
      server.stdin.write(`${JSON.stringify({ downMs: 3_000, isCrash: true })}\n`);
      await once(lines, 'line');
    },
    async query(text: string): Promise<unknown[]> {
      const client = new pg.Client({ connectionString });
      await client.connect();
      const { rows } = await client.query<object>(text);
      await client.end();
      return rows;
    },
  };
}

/** The edits of the second version: a field in each webhook, and a step before each charge. */
const edits = [
  ['tenant.js', '...event, sequence,', '...event, sequence, apiVersion: 2,'],
  ['collect.js', 'const card =', "if (run.since(2)) await run.step('audit', () => {});\n const card ="],
  ['collect.js', /^}\);/m, '}, { version: 2 });'],
] as const;

/** Returns the folder of the second version, from which the example's dependencies resolve. */
async function buildSecondVersion(): Promise<string> {
  const folder = await mkdtemp(path('../dist/version-2-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const name of await readdir(path('../dist')))
    if (name.endsWith('.js')) await cp(path(`../dist/${name}`), `${folder}/${name}`);
  for (const [name, from, to] of edits) {
    const code = await readFile(`${folder}/${name}`, 'utf8');
    expect(code).toMatch(from);
    await writeFile(`${folder}/${name}`, code.replace(from, to));
  }
  return folder;
}

async function startCluster(beforeReply: () => Promise<void>) {
  const database = await startDatabase();
  const folders = [path('../dist'), await buildSecondVersion()];
  const ports = await freePorts(9);
  const urls = [0, 1, 2].map((at) => `http://127.0.0.1:${ports[at]}`);
  const mocks = await startMocks(urls, beforeReply);
  const nodes: ChildProcess[] = [];
  onTestFinished(() => {
    for (const node of nodes) node.kill('SIGKILL');
    mocks.stop();
  });
  async function start(at: number, version: number): Promise<void> {
    const env = {
      ...mocks.env,
      NODE_ENV: 'development',
      APP_VERSION: `${version}`,
      DATABASE_URL: database.connectionString,
      API_TOKEN: token,
      CLUSTER_SECRET: token,
      PORT: `${ports[at]}`,
      ADMIN_PORT: `${ports[3 + at]}`,
      NODE_PORT: `${ports[6 + at]}`,
    };
    nodes[at] = spawn(process.execPath, [`${folders[version - 1]}/main.js`], {
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const readStatus = () =>
      fetch(`http://127.0.0.1:${env.ADMIN_PORT}/health/ready`).then(({ status }) => status);
    await eventually(readStatus).toBe(200);
  }
  async function restart(at: number, signal: NodeJS.Signals, version: number): Promise<void> {
    const node = nodes.at(at)!;
    const exited = once(node, 'exit');
    node.kill(signal);
    await exited;
    await start(at, version);
  }
  let calls = 0;
  /** Repeats a request, on each node in turn, until it succeeds. */
  async function send(method: string, route: string, body: object): Promise<void> {
    const headers = { authorization: `Bearer ${token}`, 'idempotency-key': route };
    const request = { method, headers, body: JSON.stringify(body) };
    await eventually(async () => (await fetch(urls[calls++ % 3] + route, request)).ok).toBe(true);
  }
  await Promise.all([0, 1, 2].map((at) => start(at, 1)));
  return { database, mocks, urls, restart, send };
}

test.skipIf(finder.stdout.includes('"why"'))(
  'each invoice is charged once, and each endpoint gets every webhook in order',
  async () => {
    let replyGate = Promise.resolve();
    const { database, mocks, urls, restart, send } = await startCluster(() => replyGate);
    for (const tenant of tenants)
      await send('PUT', `/tenants/${tenant}/endpoints/main`, mocks.endpoint(tenant));
    const faults = {
      kill: () => restart(0, 'SIGKILL', 1),
      crash: () => database.crash(),
      async deploy() {
        for (const at of [0, 1, 2]) await restart(at, 'SIGTERM', 2);
      },
      // The runs of this round begin on the second version.
      later: () => restart(1, 'SIGKILL', 2),
    };
    const invoices: string[] = [];
    // Each customer causes three webhooks.
    const webhooksPerTenant = () => (3 * invoices.length) / tenants.length;
    const sequencesAt = (name: string) =>
      mocks.webhooks
        .filter(({ endpoint }) => endpoint === name)
        .map(({ sequence }) => sequence)
        // A delivery that a fault has interrupted is repeated before the next one.
        .filter((sequence, at, all) => sequence !== all[at - 1]);
    const countTo = (length: number) => Array.from({ length }, (_, at) => at + 1);

    for (const [name, inject] of Object.entries(faults)) {
      const trialEnd = new Date(Date.now() + 5_000);
      const subscribed = countTo(customersPerFault).map(async (at) => {
        invoices.push(`${name}${at}-1`);
        const [tenant, card] = [tenants[at % tenants.length], at % 5 === 0 ? 'pm_bank' : 'pm_visa'];
        await send('PUT', `/subscriptions/${name}${at}`, { tenant, cents: 900, card, trialEnd });
      });
      // The mocks hold their replies, so that the fault hits charges and webhooks that have taken effect.
      let reply = (): void => {};
      replyGate = new Promise((resolve) => (reply = resolve));
      await eventually(() => mocks.payments.size).toBeGreaterThan(invoices.length - 10);

      await Promise.all([inject(), pause(1_000).then(reply), ...subscribed]);

      for (const tenant of tenants)
        await eventually(() => new Set(sequencesAt(tenant)).size).toBe(webhooksPerTenant());
    }

    expect([...mocks.payments.values()].some(({ requests }) => requests > 1)).toBe(true);
    expect([...mocks.payments.values()].map(({ invoice }) => invoice).sort()).toEqual(invoices.sort());
    expect(await database.query('select status, count(*)::int from public.invoice group by 1')).toEqual([
      { status: 'paid', count: invoices.length },
    ]);
    for (const tenant of tenants) expect(sequencesAt(tenant)).toEqual(countTo(webhooksPerTenant()));

    expect(mocks.webhooks[0]).not.toHaveProperty('apiVersion');
    expect(mocks.webhooks.at(-1)).toHaveProperty('apiVersion', 2);

    await send('PUT', '/tenants/a/endpoints/second', mocks.endpoint('second'));
    await send('POST', '/tenants/a/endpoints/second/replays', { after: 0 });
    await eventually(() => sequencesAt('second')).toEqual(sequencesAt('a'));

    const unsigned = await fetch(`${urls[0]}/stripe`, { method: 'POST', body: '{}' });
    const anonymous = await fetch(`${urls[0]}/subscriptions/kill1`, { method: 'DELETE' });
    expect([unsigned.status, anonymous.status]).toEqual([400, 401]);
  },
  900_000,
);
