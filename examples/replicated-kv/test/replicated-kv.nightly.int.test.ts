// Runs the README: its commands start the nodes, its curl lines send requests, and its comments give the
// expected responses.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Program } from '../../../tools/program.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { ask, names, type Reply } from './store.int.ts';

const folder = fileURLToPath(new URL('..', import.meta.url));
const data = mkdtempSync(join(tmpdir(), 'replicated-kv-'));
const readmePorts = ['7001', '7002', '7003', '8001', '8002', '8003'];
let ports: readonly number[] = [];
let nodes: Program[] = [];

/** Returns the lines of each shell block in the README, with free ports substituted. */
const blocks = (): readonly (readonly string[])[] =>
  [...readFileSync(join(folder, 'README.md'), 'utf8').matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(
    ([, block = '']) =>
      block
        .trim()
        .replace(/\b[78]00[123]\b/g, (port) => String(ports[readmePorts.indexOf(port)]))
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
  await Promise.all(nodes.map((node) => node.says('is the leader')));
});
afterAll(() => {
  for (const node of nodes) node.process.kill('SIGKILL');
  rmSync(data, { recursive: true, force: true });
});

test.each([1, 2])('shell block %i of the README returns the responses in its comments', async (block) => {
  const lines = blocks()[block] ?? [];
  // Make curl write the status code to stderr, separately from the body.
  writeFileSync(join(data, '.curlrc'), 'silent\nwrite-out = "%{stderr}%{http_code}\\n"\n');
  const env = { ...process.env, CURL_HOME: data };
  const { stdout, stderr } = await promisify(execFile)('sh', ['-c', lines.join('\n')], { env });
  const expected = lines.flatMap((line) => [...line.matchAll(/# (".*?")(?:, with status (\d+))?$/g)]);
  expect(expected.length).toBeGreaterThan(2);
  expect(stdout.trim().split('\n')).toEqual(expected.map(([, value]) => value));
  expect(stderr.trim().split('\n').slice(-expected.length)).toEqual(
    expected.map(([, , status = '200']) => status),
  );
});

test('invalid requests get specific 4xx statuses rather than 503', async () => {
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

test('an acknowledged write survives a leader crash, and the restarted node catches up', async () => {
  // A node that starts late joins as an observer. Until it becomes a voter, the cluster can't lose either of
  // the other two.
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
  await back.says('is the leader');
  expect(await get(killed, 'keys/more')).toEqual({ status: 200, body: 'too' });
});

test('nodes exit with code 0 when stopped, and the last node rejects writes but serves stale reads', async () => {
  expect(await Promise.all(nodes.slice(1).map((node) => node.end()))).toEqual([0, 0]);
  expect(await put(0, 'keys/alone', 'x')).toMatchObject({ status: 503 });
  expect(await get(0, 'keys/kept?level=stale')).toEqual({ status: 200, body: 'yes' });
  expect(await nodes[0]?.end()).toBe(0);
});
