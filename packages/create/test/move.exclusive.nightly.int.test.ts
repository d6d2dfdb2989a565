// Moves a generated application with up to 100,000 carts and their running workflows from LMDB to a Raft cluster of
// three processes, and on to PostgreSQL, with the commands of the manual. It prints the time and memory of each command.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { toSortedJson } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { toCompactRecord } from '../../ops/test/transfer/compact-record.ts';
import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { buildImage, type Image, type Variables } from './containers.int.ts';
import { GeneratedApps, kill, type RunningApp } from './generated-apps.int.ts';
import { checkOut, get, patiently, post, postUntilAnswered, untilReady } from './shopping.int.ts';

const cartCount = Number(process.env['MOVED_CARTS'] ?? (isFullSizeOn('Sunday') ? 100_000 : 2_000));
const orderCount = cartCount / 20;
/** The id of each customer's order, by the customer's number. */
const orderIds: string[] = [];
const secret = 's'.repeat(32);
const maintenance = { ACTOR_MAINTENANCE: '1' };
const printPeakMemory = `--import=data:text/javascript,${encodeURIComponent('process.on("exit",()=>console.log("peak",process.resourceUsage().maxRSS))')}`;

const apps = new GeneratedApps({ embedded: ['workflow'], database: ['workflow', 'postgres'] });

async function forEachNumber(
  from: number,
  to: number,
  body: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = from;
  const work = async (): Promise<void> => {
    while (next < to) await body((next += 1) - 1);
  };
  await Promise.all(Array.from({ length: 32 }, work));
}

async function startNodes(
  image: Image,
  settings: readonly Variables[],
): Promise<[RunningApp, ...RunningApp[]]> {
  const common = { ADMIN_TOKEN: secret, CLUSTER_SECRET: secret };
  const nodes = await Promise.all(settings.map((one) => apps.start(image, { ...common, ...one })));
  await Promise.all(nodes.map(untilReady));
  return nodes as [RunningApp];
}

async function runOps(
  label: string,
  { env, program }: RunningApp,
  command: string,
  file: string,
): Promise<void> {
  const startMs = performance.now();
  const ops = apps.launch(
    {
      file: join(apps.installed, '.bin/actor-ops'),
      cwd: apps.scratch,
      env: {
        ACTOR_OPS_URL: `127.0.0.1:${env['ADMIN_PORT']}`,
        ACTOR_OPS_TOKEN: secret,
        NODE_OPTIONS: printPeakMemory,
      },
    },
    command,
    file,
  );
  const [code] = (await once(ops.process, 'close')) as [number];
  expect({ code, output: ops.output }).toMatchObject({
    code: 0,
    output: expect.not.stringContaining('Left out'),
  });
  const status =
    process.platform === 'linux' ? readFileSync(`/proc/${program.process.pid}/status`, 'utf8') : '';
  const megabytes = (kilobytes: string | undefined): string => (Number(kilobytes) / 1_024).toFixed(0);
  console.log(
    `${command} ${label}: ${((performance.now() - startMs) / 1_000).toFixed(1)} s, ` +
      `file ${megabytes(String(statSync(join(apps.scratch, file)).size / 1_024))} MB, ` +
      `peak memory of the command ${megabytes(/peak (\d+)/.exec(ops.output)?.[1])} MB, of the node ${megabytes(/VmHWM:\s*(\d+)/.exec(status)?.[1])} MB`,
  );
}

/** Counts the records of a file by kind and type, and hashes them regardless of their order. */
async function summarize(
  file: string,
  normalize = (line: string) => line,
): Promise<{ counts: Record<string, number>; hash: bigint }> {
  const summary = { counts: {} as Record<string, number>, hash: 0n };
  for await (const line of createInterface(createReadStream(join(apps.scratch, file)))) {
    const { record, type } = JSON.parse(line) as { record: string; type?: string };
    if (type === undefined) continue;
    summary.counts[`${record} ${type}`] = (summary.counts[`${record} ${type}`] ?? 0) + 1;
    summary.hash += createHash('sha256').update(normalize(line)).digest().readBigUInt64BE();
  }
  return summary;
}

/**
 * Imports a file in maintenance mode, and checks that the store then exports the same records.
 * @param becomesCompact - true if the file is from a cluster without a consensus, which has no compact forms
 */
async function moveInto(
  label: string,
  start: (env: Variables) => ReturnType<typeof startNodes>,
  file: string,
  becomesCompact = false,
): Promise<void> {
  const nodes = await start(maintenance);
  await runOps(`into ${label}`, nodes[0], 'import', file);
  await runOps(`from ${label}`, nodes[0], 'export', `copy-of-${file}`);
  await kill(nodes);
  const summary = await summarize(file, (line) =>
    becomesCompact ? toSortedJson(toCompactRecord(line, 'order')) : line,
  );
  console.log(summary.counts);
  expect(summary.counts['entity cart']).toBe(cartCount);
  const copy = await summarize(`copy-of-${file}`, (line) =>
    becomesCompact ? toSortedJson(JSON.parse(line)) : line,
  );
  expect(copy).toEqual(summary);
}

async function exportFrom(
  label: string,
  start: (env: Variables) => ReturnType<typeof startNodes>,
  file: string,
): Promise<void> {
  const nodes = await start(maintenance);
  await runOps(`from ${label}`, nodes[0], 'export', file);
  await kill(nodes);
}

async function ship({ url }: RunningApp, from: number, to: number): Promise<void> {
  await forEachNumber(from, to, async (number) => {
    const order = `${url}/orders/${orderIds[number]}`;
    await expect.poll(() => get(order), patiently).toMatchObject({ state: 'waiting' });
    await expect.poll(() => post(`${order}/shipped`), patiently).toEqual([202, undefined]);
    await expect.poll(() => get(order), { ...patiently, interval: 20 }).toMatchObject({ state: 'done' });
  });
}

test(
  `${cartCount} entities and running workflows move from LMDB to Raft to PostgreSQL, and nothing is lost`,
  { timeout: 3_600_000 },
  async ({ skip }) => {
    skip(apps.databaseUrl === undefined);
    const [embedded, database] = ['embedded', 'database'].map((name) => {
      apps.runScript(name, 'build');
      return buildImage(apps.folderOf(name), apps.installed);
    }) as [Image, Image];
    const ports = (await freePorts(3)).map(String);
    const NODES = ports.map((port) => `127.0.0.1:${port}`).join();
    const onLmdb = (env: Variables) => startNodes(embedded, [{ STANDALONE: 'true', ...env }]);
    const onRaft = (env: Variables) =>
      startNodes(
        embedded,
        ports.map((NODE_PORT, at) => ({
          NODES,
          NODE_PORT,
          NODE_NAME: `node-${at}`,
          DATA_DIR: `data-${at}`,
          ...env,
        })),
      );
    const onPostgres = (env: Variables) => startNodes(database, [env]);

    const [first] = await onLmdb({});
    await forEachNumber(0, cartCount, async (number) => {
      const item = { product: `product-${number % 10}` };
      expect(await postUntilAnswered(`${first.url}/carts/customer-${number}`, item)).toMatchObject([
        200,
        [{}],
      ]);
    });
    await forEachNumber(0, orderCount, async (number) => {
      orderIds[number] = await checkOut(`${first.url}/carts/customer-${number}`);
    });
    // The last checkouts still have messages and steps in flight.
    await kill([first]);

    await exportFrom('LMDB', onLmdb, 'lmdb.jsonl');
    await moveInto('Raft', onRaft, 'lmdb.jsonl', true);
    const raftNodes = await onRaft({});
    await ship(raftNodes[0], 0, orderCount / 5);
    await kill(raftNodes);

    await exportFrom('Raft, after it has run', onRaft, 'raft.jsonl');
    await moveInto('PostgreSQL', onPostgres, 'raft.jsonl');
    const [last] = await onPostgres({});
    await ship(last, orderCount / 5, orderCount);
    await forEachNumber(0, orderCount, async (number) => {
      const orderId = orderIds[number];
      expect(await get(`${last.url}/orders/${orderId}`)).toMatchObject({
        result: `${orderId} is on its way`,
      });
      expect(await postUntilAnswered(`${last.url}/carts/customer-${number}/checkout`)).toMatchObject([
        422,
        { details: { lastReceipt: { orderId } } },
      ]);
    });
    for (let product = 0; product < 10; product += 1)
      await expect
        .poll(() => get(`${last.url}/products/product-${product}`), patiently)
        .toEqual({ sold: orderCount / 10 });
    await kill([last]);
  },
);
