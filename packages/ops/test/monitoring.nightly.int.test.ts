// Tests the bundled alert rules and dashboard against a real Prometheus that scrapes three nodes.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ask, durable, memoryStateStore, protocol, silentLogger, tell } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { memoryStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { workflow, workflows } from '@actor/workflow';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { admin, prometheus } from '../src/index.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';

const finder = fileURLToPath(new URL('../../../tools/servers/prometheus.mjs', import.meta.url));
const found = JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as {
  readonly folder?: string;
  readonly why?: string;
};
if (found.folder === undefined && process.env['REQUIRE_PROMETHEUS'])
  throw new Error(`Prometheus is required but not available: ${found.why}.`);
if (found.folder === undefined)
  console.warn(`\n  !! The tests of metrics and alerts are SKIPPED: ${found.why}.\n`);

const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const alerts = file('../monitoring/alerts.yaml');
const dashboard = file('../monitoring/dashboard.json');

function promtool(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(join(found.folder ?? '', 'promtool'), args, {
    encoding: 'utf8',
  });
  return status === 0 ? 'fine' : stdout + stderr;
}

const Cart = protocol('cart', { add: ask<string, number>(), drop: tell() });
const cart = durable(Cart, {
  state: () => ({ count: 0 }),
  on: {
    add: (ctx) => (ctx.state.count += 1),
    drop: () => {
      throw new Error('dropped on purpose');
    },
  },
});

test('no alert or dashboard panel counts refusals as failed asks', () => {
  const text = readFileSync(alerts, 'utf8') + readFileSync(dashboard, 'utf8').replaceAll('\\"', '"');
  expect(new Set(text.match(/\bcode![=~]".*?"/g))).toEqual(new Set(['code!~"ok|ACTOR_REFUSED"']));
});

describe.runIf(found.folder !== undefined)('with Prometheus', () => {
  const folder = mkdtempSync(join(tmpdir(), 'prometheus-'));
  const nodes: ClusterManager[] = [];
  let server: ChildProcess;
  let url = '';

  async function query(text: string): Promise<
    readonly {
      readonly metric: Readonly<Record<string, string>>;
      readonly value: readonly [number, string];
    }[]
  > {
    const answer = await fetch(`${url}/api/v1/query?query=${encodeURIComponent(text)}`).catch(
      () => undefined,
    );
    const body = (await answer?.json().catch(() => undefined)) as
      | { readonly data?: { readonly result: [] } }
      | undefined;
    return body?.data?.result ?? [];
  }

  /** Resolves once every node has been scraped at least one second from now. */
  async function waitForScrape(): Promise<void> {
    const since = Date.now() / 1_000;
    const isNew = `count(timestamp(up{job="actor"} == 1) > ${since + 1})`;
    while ((await query(isNew))[0]?.value[1] !== '3')
      await new Promise((resolve) => setTimeout(resolve, 200));
  }

  const series = async (): Promise<readonly string[]> =>
    (await query('{job="actor"}')).map(({ metric }) => JSON.stringify(metric));

  beforeAll(async () => {
    const [port = 0, ...ports] = await freePorts(4);
    const targets: string[] = [];
    for (const [index, nodePort] of ports.entries()) {
      const metrics = prometheus();
      const node = new ClusterManager({
        clusterName: 'shop',
        nodeName: `node-${index}`,
        port: nodePort,
        metrics,
        logger: silentLogger,
        bootstrapExpect: 3,
        joinAddresses: ports.map((other) => `127.0.0.1:${other}`),
        transport: tcp({ secret: 'a secret that only this test uses' }),
        consensus: raft({ storage: memoryStorage() }),
      });
      node.entities(cart, { store: memoryStateStore(), stateLoss: 'accepted' });
      const job = workflow(protocol('job', { run: ask<void, void>() }), async () => {});
      workflows(node, job, { store: memoryStateStore(), stateLoss: 'accepted' });
      const endpoint = admin({ metrics, port: 0 });
      await node.open(endpoint);
      targets.push(new URL(endpoint.url ?? '').host);
      nodes.push(node);
    }
    await Promise.all(nodes.map((node) => node.start()));
    while (!nodes.every((node) => node.health().ready))
      await new Promise((resolve) => setTimeout(resolve, 50));
    writeFileSync(
      join(folder, 'prometheus.yml'),
      JSON.stringify({
        global: { scrape_interval: '1s' },
        rule_files: [alerts],
        scrape_configs: [{ job_name: 'actor', static_configs: [{ targets }] }],
      }),
    );
    url = `http://127.0.0.1:${port}`;
    server = spawn(
      join(found.folder ?? '', 'prometheus'),
      [
        `--config.file=${folder}/prometheus.yml`,
        `--storage.tsdb.path=${folder}/data`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    let log = '';
    await new Promise<void>((resolve, reject) => {
      server.stderr?.on('data', (data) => {
        log += data;
        if (log.includes('Server is ready to receive web requests')) resolve();
      });
      server.once('close', () => reject(new Error(`Prometheus exited:\n${log}`)));
    });
  });

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    if (server.exitCode === null) await new Promise((resolve) => server.once('exit', resolve).kill());
    rmSync(folder, { recursive: true });
  });

  test('the alert rules are valid and pass their promtool tests', () => {
    expect(promtool('check', 'rules', alerts)).toBe('fine');
    expect(promtool('test', 'rules', file('alerts.test.yaml'))).toBe('fine');
    expect(promtool('test', 'rules', file('slow-alerts.test.yaml'))).toBe('fine');
  });

  test('the nodes export every metric that the alerts and the dashboard query', async () => {
    const [node] = nodes;
    const one = node?.entities(Cart).get('one');
    await one?.ask.add('thing');
    one?.tell.drop();
    node?.ref(Cart, `${node.address}/nobody`).tell.drop();
    await waitForScrape();
    const served = new Set(
      (await query('count by (__name__) ({job="actor"})')).map(({ metric }) => metric['__name__'] ?? ''),
    );
    const queried =
      (readFileSync(alerts, 'utf8') + readFileSync(dashboard, 'utf8')).match(/\bactor_\w+/g) ?? [];
    expect([...new Set(queried)].filter((name) => !served.has(name))).toEqual([]);
  });

  test('activating 10,000 entities adds no metric series', async () => {
    const carts = nodes.map((node) => node.entities(Cart));
    // The test counts series, so it must not fail because a busy machine is slow to activate 500 entities.
    const patiently = { timeoutMs: 120_000 };
    const add = (from: number, count: number): Promise<unknown> =>
      Promise.all(
        Array.from({ length: count }, async (_, at) =>
          carts[at % 3]?.get(`cart-${from + at}`).ask.add('thing', patiently),
        ),
      );
    // Warm up, so that every node has hosted entities and sent asks.
    await add(0, 500);
    await waitForScrape();
    const before = new Set(await series());
    for (let from = 500; from < 10_500; from += 500) await add(from, 500);
    await waitForScrape();
    const added = (await series()).filter((one) => !before.has(one));
    // The first shard move or error adds a series for its reason or code, and when that happens depends on
    // the machine's load.
    expect(added.filter((one) => !/"(reason|kind)":|"code":"ACTOR_/.test(one))).toEqual([]);
    expect(added.filter((one) => one.includes('cart-'))).toEqual([]);
  });
});
