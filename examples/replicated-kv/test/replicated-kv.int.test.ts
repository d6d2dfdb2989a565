// The README, done as it says: its commands start the nodes, its curl lines ask them, and its comments are what must come back.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePorts, Program } from '../../../tools/program.ts';
import { ask, names, type Reply } from './store.int.ts';

const folder = fileURLToPath(new URL('..', import.meta.url));
const data = mkdtempSync(join(tmpdir(), 'replicated-kv-'));
const portsOfReadme = ['7001', '7002', '7003', '8001', '8002', '8003'];
let ports: readonly number[] = [];
let nodes: Program[] = [];

/** The lines of each block of commands, with ports that are free. */
const blocks = (): readonly (readonly string[])[] =>
  [...readFileSync(join(folder, 'README.md'), 'utf8').matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(
    ([, block = '']) =>
      block
        .trim()
        .replace(/\b[78]00[123]\b/g, (port) => String(ports[portsOfReadme.indexOf(port)]))
        .split('\n'),
  );

function start(node: number): Program {
  const [, main = '', ...args] = blocks()[0]?.[node]?.split(' ') ?? [];
  return new Program(join(folder, main), ...args, '--dir', join(data, String(node)));
}

const get = (node: number, path: string): Promise<Reply> => ask(ports[3 + node] ?? 0, path);
const put = (node: number, path: string, body: string): Promise<Reply> =>
  ask(ports[3 + node] ?? 0, path, { method: 'PUT', body });

beforeAll(async () => {
  ports = await freePorts(6);
  nodes = [0, 1, 2].map(start);
  await Promise.all(nodes.map((node) => node.says('leads')));
});
afterAll(() => {
  for (const node of nodes) node.process.kill('SIGKILL');
  rmSync(data, { recursive: true, force: true });
});

test.each([1, 2])('block %i of the README gets the answers that stand beside it', async (block) => {
  const lines = blocks()[block] ?? [];
  // Each curl tells the status where it is in nobody's way.
  writeFileSync(join(data, '.curlrc'), 'silent\nwrite-out = "%{stderr}%{http_code}\\n"\n');
  const env = { ...process.env, CURL_HOME: data };
  const { stdout, stderr } = await promisify(execFile)('sh', ['-c', lines.join('\n')], { env });
  const promised = lines.flatMap((line) => [...line.matchAll(/# (".*?")(?:, with status (\d+))?$/g)]);
  expect(promised.length).toBeGreaterThan(2);
  expect(stdout.trim().split('\n')).toEqual(promised.map(([, value]) => value));
  expect(stderr.trim().split('\n').slice(-promised.length)).toEqual(
    promised.map(([, , status = '200']) => status),
  );
});

test('a wrong request is told from a store that can not answer', async () => {
  expect(await get(0, 'keys/nothing')).toEqual({ status: 404, body: '' });
  expect(await get(0, 'keys/x?level=fresh')).toMatchObject({
    status: 400,
    body: { code: 'ACTOR_CONFIG_INVALID' },
  });
  expect(await get(0, 'keys/%zz')).toMatchObject({ status: 400 });
  expect(await put(0, 'keys/x', 'x'.repeat(1_000_001))).toMatchObject({
    status: 413,
    body: { outcome: 'none' },
  });
  expect(await put(0, 'keys/x?session=1&serial=1', 'x')).toMatchObject({
    status: 410,
    body: { outcome: 'unknown' },
  });
});

test('what was acknowledged outlives the leader, and is there on the node that comes back', async () => {
  // A node that has started late joins as an observer. Until it votes, the cluster can't lose one of the other two.
  await expect
    .poll(() => get(0, 'members'), { timeout: 60_000 })
    .toMatchObject({ body: names.map(() => ({ isVoter: true })) });
  await put(0, 'keys/kept', 'yes');
  const { leader } = (await get(0, 'status')).body as { readonly leader: (typeof names)[number] };
  const killed = names.indexOf(leader);
  const other = (killed + 1) % names.length;
  nodes[killed]?.process.kill('SIGKILL');
  expect(await get(other, 'keys/kept')).toEqual({ status: 200, body: 'yes' });
  expect(await put(other, 'keys/more', 'too')).toEqual({ status: 200, body: 'too' });
  const back = start(killed);
  nodes[killed] = back;
  await back.says('leads');
  expect(await get(killed, 'keys/more')).toEqual({ status: 200, body: 'too' });
});

test('a node that is asked to end does so, and a single one left changes nothing any more', async () => {
  expect(await Promise.all(nodes.slice(1).map((node) => node.end()))).toEqual([0, 0]);
  expect(await put(0, 'keys/alone', 'x')).toMatchObject({ status: 503 });
  expect(await get(0, 'keys/kept?level=stale')).toEqual({ status: 200, body: 'yes' });
  expect(await nodes[0]?.end()).toBe(0);
});
