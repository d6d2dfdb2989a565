// Runs the UDP transport of the page on plugins in three processes, with Raft and a durable entity.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'rolldown/utils';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../testing/free-port.mjs';
import { read, root } from '../../workspace.ts';
import { examples } from './examples.int.ts';

const page = 'docs/reference/plugins.md';
const scratch = join(root, 'tools/readme/test/udp');
const folder = join(scratch, '.cache');
const sample = examples(page, read(page)).find(({ module }) => module.endsWith('/udp-transport'))?.code ?? '';

const program = `
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, reliable, silentLogger } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { udpTransport } from './udp-transport.mjs';

const [port, ...ports] = process.argv.slice(2);
const counter = durable(protocol('counter', { add: ask() }), {
  state: () => ({ total: 0, note: '' }),
  on: { add: (ctx, note) => ((ctx.state.note = note), (ctx.state.total += 1)) },
});
const cluster = new ClusterManager({
  clusterName: 'shop', nodeName: port, host: '127.0.0.1', port: Number(port), logger: silentLogger,
  transport: udpTransport, joinAddresses: ports.map((one) => '127.0.0.1:' + one), bootstrapExpect: 3,
  consensus: raft({ storage: fileStorage({ dir: port }) }),
});
const counters = cluster.entities(counter, { store: replicatedState(), shards: 6 });
const commands = {
  add: (id) => reliable(counters.get(id)).ask.add('x'.repeat(20_000), { timeoutMs: 60_000 }),
  async ready() {
    while (!cluster.health().ready || cluster.members().length < 3) await new Promise((done) => setTimeout(done, 20));
  },
  leader: () => cluster.leader(),
  stop: () => cluster.stop(),
};
const started = cluster.start();
process.on('message', async ([name, argument]) => {
  await started;
  process.send({ result: await commands[name](argument) }, () => name === 'stop' && process.disconnect());
});
`;

function startNode(port: number, ports: readonly number[]) {
  const child = fork(join(folder, 'node.mjs'), [port, ...ports].map(String), { cwd: folder, execArgv: [] });
  const exited = once(child, 'exit').then(([code]: unknown[]) => code);
  const kill = (): Promise<unknown> => (child.kill('SIGKILL'), exited);
  onTestFinished(async () => void (await kill()));
  async function call(...command: readonly string[]): Promise<unknown> {
    child.send(command);
    const died = exited.then((code) => Promise.reject(new Error(`The node exited with ${String(code)}.`)));
    const [{ result }] = (await Promise.race([once(child, 'message'), died])) as [{ result: unknown }];
    return result;
  }
  return { port, call, kill, exited };
}

test('the UDP transport has at most 30 lines', () => {
  expect(sample).toContain('node:dgram');
  expect(sample.replace('export {};', '').trim().split('\n').length).toBeLessThanOrEqual(30);
});

test(
  "three processes keep every write through the leader's kill and return",
  { timeout: 180_000 },
  async () => {
    mkdirSync(folder, { recursive: true });
    onTestFinished(() => rmSync(scratch, { recursive: true }));
    writeFileSync(join(folder, 'udp-transport.mjs'), transformSync('udp-transport.ts', sample).code);
    writeFileSync(join(folder, 'node.mjs'), program);
    const ports = await freePorts(3);
    let nodes = ports.map((port) => startNode(port, ports));
    let total = 0;
    async function addOnEachNode(): Promise<void> {
      for (const node of nodes) {
        total += 1;
        for (const id of ['a', 'b', 'c', 'd', 'e', 'f']) expect(await node.call('add', id)).toBe(total);
      }
    }

    for (const node of nodes) await node.call('ready');
    await addOnEachNode();
    const leader = Number(await nodes[0]?.call('leader'));
    expect(ports).toContain(leader);
    await nodes.find(({ port }) => port === leader)?.kill();
    nodes = nodes.filter(({ port }) => port !== leader);
    await addOnEachNode();
    nodes.push(startNode(leader, ports));
    for (const node of nodes) await node.call('ready');
    await addOnEachNode();

    await Promise.all(nodes.map((node) => node.call('stop')));
    expect(await Promise.all(nodes.map(({ exited }) => exited))).toEqual([0, 0, 0]);
  },
);
