// Tests changing settings through the CLI and the admin endpoint, and that no output reveals a secret.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import { ActorError, type Logger, silentLogger } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { run } from '../src/cli/run.ts';
import { admin } from '../src/index.ts';

const token = 'a token of sixteen bytes or more';
const [first, next] = ['the first secret of all nodes', 'the next secret of all nodes'];
const folder = mkdtempSync(join(tmpdir(), 'settings-'));
const lines: object[] = [];
const recordLine = (fields: object | string): void => void lines.push({ fields });
const logger: Logger = {
  trace: recordLine,
  debug: recordLine,
  info: recordLine,
  warn: recordLine,
  error: recordLine,
  child: () => logger,
};
let cluster: ClusterManager;
let url: string;

beforeAll(async () => {
  const config = { clusterName: 'shop', nodeName: 'a', preset: 'fast', logger } as const;
  cluster = new ClusterManager({
    ...config,
    transport: tcp({ secret: first }),
    consensus: raft({ storage: memoryStorage(), bootstrapSettleMs: 0 }),
  });
  const authenticate = ({ token: shown }: { token?: string | undefined }) =>
    shown === 'guest' && { subject: 'guest', may: ['see'] as const };
  const endpoint = admin({ port: 0, token, authenticate });
  await cluster.open(endpoint);
  await cluster.start();
  url = endpoint.url ?? '';
});
afterAll(async () => {
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

async function runCli(args: readonly string[], env: object = {}): Promise<{ code: number; text: string }> {
  let text = '';
  const write = (more: string): void => void (text += more);
  const shell = { screen: undefined, signal: new AbortController().signal, print: write, printError: write };
  const code = await run(args, { ...shell, env: { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: token, ...env } });
  return { code, text };
}

function writeValueFile(name: string, text: string): string {
  writeFileSync(join(folder, name), `${text}\n`);
  return `@${join(folder, name)}`;
}

const post = (path: string, body: string): Promise<Response> =>
  fetch(`${url}${path}`, { method: 'POST', body, headers: { authorization: `Bearer ${token}` } });

test('set reads secrets from files, and the log names the user and the settings but not their values', async () => {
  const secrets = `transport.secret=${writeValueFile('next', next)},${writeValueFile('first', first)}`;
  expect(await runCli(['set', 'a', secrets, 'askTimeoutMs=700', 'metadata={"zone":"b"}'])).toEqual({
    code: 0,
    text: 'a applied the new settings. They last until its process exits.\n',
  });
  expect(cluster.self().metadata).toEqual({ zone: 'b' });
  const config = {
    clusterName: 'shop',
    nodeName: 'b',
    logger: silentLogger,
    joinAddresses: [cluster.address],
  };
  await using other = new ClusterManager({
    ...config,
    transport: tcp({ secret: next }),
    consensus: raft({ storage: memoryStorage() }),
  });
  await other.start();
  expect(other.members()).toHaveLength(2);
  await other.leave();
  expect(lines).toContainEqual({
    fields: {
      subject: 'token',
      route: 'POST /settings',
      status: 200,
      changed: ['transport.secret', 'askTimeoutMs', 'metadata'],
    },
  });
  expect(lines).toContainEqual({ fields: { changed: ['transport.secret', 'askTimeoutMs'] } });
  expect(JSON.stringify([lines, await cluster.inspectAll()])).not.toContain('secret of all nodes');
});

test('set-cluster reports when all nodes have applied the change', async () => {
  expect(await runCli(['set-cluster', 'leaseMs=3000'])).toEqual({
    code: 0,
    text: 'All nodes applied the new settings.\n',
  });
  expect(cluster.inspect().settings).toMatchObject({ leaseMs: 3_000 });
  expect(lines).toContainEqual({
    fields: { subject: 'token', route: 'POST /cluster/settings', status: 200, changed: ['leaseMs'] },
  });
});

test('the upgrade command prints the version or the refusal, and status shows the version', async () => {
  const done = "The cluster has version 9. Nodes of a lower version can't join it.\n";
  expect(await runCli(['upgrade'])).toEqual({ code: 0, text: done });
  expect((await runCli(['status'])).text).toMatch(/responding, cluster version 9\s+NODE +STATE +APP VERSION/);
  using upgrade = vi.spyOn(cluster, 'upgrade');
  upgrade.mockResolvedValueOnce({ version: 8, hasConsensus: false });
  expect(await runCli(['upgrade'])).toEqual({
    code: 0,
    text: expect.stringMatching(/^There is nothing to upgrade/),
  });
  upgrade.mockRejectedValueOnce(new ActorError('ACTOR_PROTOCOL_MISMATCH', 'An earlier release runs at b.'));
  expect(await runCli(['upgrade'])).toEqual({
    code: 3,
    text: expect.stringContaining('An earlier release runs at b'),
  });
});

test('set-cluster lists the nodes that have not applied the change, and exits with code 1', async () => {
  const endpoint = admin({ port: 0, token });
  using _ = vi.spyOn(cluster, 'reconfigureCluster').mockResolvedValue({ version: 7, pending: ['b', 'c'] });
  await endpoint.start(cluster);
  const result = await runCli(['set-cluster', 'leaseMs=3000'], { ACTOR_OPS_URL: endpoint.url });
  await endpoint.stop();
  expect(result).toEqual({ code: 1, text: expect.stringContaining('have not applied them yet: b, c.') });
});

test.each([[['set', 'a', 'askTimeoutMs=1']], [['set-cluster', 'leaseMs=900']], [['upgrade']]])(
  'the command %j requires the `change` permission',
  async (args) => {
    expect(await runCli(args, { ACTOR_OPS_TOKEN: '' })).toEqual({
      code: 3,
      text: expect.stringContaining('requires a token'),
    });
    expect(await runCli(args, { ACTOR_OPS_TOKEN: 'guest' })).toEqual({
      code: 3,
      text: expect.stringContaining('rejected the request'),
    });
  },
);

test.each([
  [['set', 'a', `transport.secret=${next}`], 2, 'pass it in a file: transport.secret=@FILE'],
  [['set', `transport.secret=${next}`], 2, 'Missing node name'],
  [['set', 'a', next], 2, 'Setting 1 is not of the form NAME=VALUE'],
  [['set', 'a'], 2, 'Missing settings'],
  [['set', 'a', 'transport=1', 'transport.linksMax=2'], 2, 'given twice'],
  [['set', 'a', 'metadata.zone=b'], 2, 'replaced as a whole'],
  [['set', 'a', `transport.secret=@${join(folder, 'none')}`], 2, 'ENOENT'],
  [
    ['set', 'b', 'maxRetries=1'],
    3,
    "This is node a, not b. To configure a node, pass that node's own endpoint",
  ],
  [['set', 'a', 'port=1'], 3, 'a rolling restart changes it'],
  [['set', 'a', `transport.secret=${writeValueFile('short', 'all nodes')}`], 3, 'fewer than 16 bytes'],
  [['set-cluster', 'askTimeoutMs=1'], 3, 'is not a cluster-wide setting'],
])(
  'an invalid settings command names the problem without repeating any value (case %#)',
  async (args, code, message) => {
    const result = await runCli(args);
    expect(result).toEqual({ code, text: expect.stringContaining(message) });
    expect(result.text).not.toMatch(/secret of all|"all nodes"/);
  },
);

test('a request body that is invalid JSON or too large is rejected without being quoted', async () => {
  const broken = await post('/settings?node=a', `{"transport":{"secret":${next}}}`);
  expect([broken.status, await broken.text()]).toEqual([
    400,
    'The request body must be a JSON object with the settings to change.\n',
  ]);
  const large = await post('/settings?node=a', ' '.repeat(2 ** 20 + 1));
  expect([large.status, await large.text()]).toEqual([
    413,
    'The request body is larger than 1048576 bytes: it has 1048577.\n',
  ]);
});

test('a secret file that is not valid UTF-8 is rejected, because JSON would corrupt it', async () => {
  writeFileSync(join(folder, 'raw'), new Uint8Array(32).fill(0xfe));
  const secrets = `transport.secret=${writeValueFile('first', first)},@${join(folder, 'raw')}`;
  expect(await runCli(['set', 'a', secrets])).toEqual({
    code: 2,
    text: expect.stringContaining('is not valid UTF-8'),
  });
});
