// Runs counters on a cluster of three local processes. One node is killed, one is partitioned and one leaves,
// and each time the counters continue on the other nodes.

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Count } from './contract.ts';
import { NodeProcess } from './node-process.ts';
import { isSettled } from './settled.ts';

const names = ['ann', 'ben', 'cleo', 'dan', 'eve', 'finn'] as const;
const times = 20;
const settleTimeoutMs = 120_000;
const startedMs = performance.now();
const nodes = new Set<NodeProcess>();
const secret = randomBytes(32).toString('base64');
const data = await mkdtemp(join(tmpdir(), 'counter-demo-'));

function log(text: string, atMs = performance.now()): void {
  process.stdout.write(`${((atMs - startedMs) / 1_000).toFixed(2).padStart(7)} s  ${text}\n`);
}

function heading(text: string): void {
  process.stdout.write(`\n           ${text}\n`);
}

const formatCount = ({ total, node, epoch }: Count): string => `total ${total}, by ${node} in epoch ${epoch}`;

async function startNode(name: string, port: number, seeds: readonly string[]): Promise<NodeProcess> {
  const node = new NodeProcess({ name, port, seeds, secret, dir: join(data, name) });
  // Register the node before waiting, so that its process is killed if the demo fails during startup.
  nodes.add(node);
  const { incarnation } = await node.running();
  log(`${name} runs at ${node.address}, incarnation ${incarnation}`);
  return node;
}

/** This can take a minute on a busy machine, because gossip quarantines a node that has rejoined and then stalls. */
async function waitUntilSettled(): Promise<void> {
  const untilMs = performance.now() + settleTimeoutMs;
  for (;;) {
    const states = await Promise.all([...nodes].map((node) => node.send('state', {})));
    if (isSettled(states)) return;
    if (performance.now() > untilMs) throw new Error(`The cluster did not settle: ${JSON.stringify(states)}`);
    await pause(50);
  }
}

async function formCluster(): Promise<void> {
  heading('Three processes form a cluster with a shared secret and no external server');
  const first = await startNode('node-1', 0, []);
  const seeds = [first.hostAndPort];
  const others = await Promise.all([startNode('node-2', 0, seeds), startNode('node-3', 0, seeds)]);
  await Promise.all([first, ...others].map((node) => node.waitForMembers(3)));
  const { leader } = await first.waitForReport('a leader', (report) =>
    report.kind === 'leader' ? report : undefined,
  );
  log(`all nodes see 3 members; ${leader} is the leader`);
}

async function incrementCounters(): Promise<void> {
  heading('Each counter runs on one node, and a majority stores every update');
  const [first] = nodes;
  if (first === undefined) return;
  const sinceMs = performance.now();
  const counts = await Promise.all(names.map((name) => first.send('count', { name, times })));
  const tookMs = performance.now() - sinceMs;
  log(`${first.name} incremented ${names.length} counters ${times} times each in ${tookMs.toFixed(0)} ms`);
  for (const [at, answer] of counts.entries()) log(`${names[at]}: ${formatCount(answer)}`);
}

/** Reads a counter through the given node, retrying until it succeeds. */
async function readCounter(from: NodeProcess, name: string): Promise<Count> {
  for (;;) {
    const read = await from.send('read', { name, timeoutMs: 250 }).catch(() => undefined);
    if (read !== undefined) return read;
  }
}

/** Returns the node that hosts the counter, and one other node. */
async function ownerOf(name: string): Promise<{ owner: NodeProcess; other: NodeProcess }> {
  const [first] = nodes;
  const { node } = await readCounter(first as NodeProcess, name);
  const owner = [...nodes].find((one) => one.name === node) as NodeProcess;
  return { owner, other: [...nodes].find((one) => one !== owner) as NodeProcess };
}

async function killOwner(name: string): Promise<NodeProcess> {
  const { owner, other } = await ownerOf(name);
  heading(`kill -9 ${owner.name}, which hosts ${name}`);
  const killedMs = owner.kill();
  nodes.delete(owner);
  log(`${owner.name} was killed`, killedMs);
  const read = await readCounter(other, name);
  log(`${name}: ${formatCount(read)}, ${(performance.now() - killedMs).toFixed(0)} ms after the kill`);
  return owner;
}

async function restartNode(lost: NodeProcess, name: string): Promise<void> {
  heading(`${lost.name} restarts with the same address and data directory`);
  const seeds = [...nodes].map((node) => node.hostAndPort);
  const back = await startNode(lost.name, lost.port, seeds);
  log(`${back.name}, asked for ${name}: ${formatCount(await readCounter(back, name))}`);
}

/** Polls the counter through its owner until a read fails. Returns the time of the last successful read. */
async function lastSuccessfulReadMs(owner: NodeProcess, name: string): Promise<number> {
  let lastMs = performance.now();
  while (await owner.send('read', { name, timeoutMs: 100 }).catch(() => undefined)) {
    lastMs = performance.now();
    await pause(10);
  }
  return lastMs;
}

async function partitionOwner(name: string): Promise<void> {
  const { owner, other } = await ownerOf(name);
  heading(`A network partition isolates ${owner.name}, which hosts ${name}, from the other two nodes`);
  const cutMs = performance.now();
  const after = (ms: number): string => `${(ms - cutMs).toFixed(0)} ms after the partition`;
  await Promise.all([...nodes].map((node) => node.send('cutOff', { node: owner.name })));
  log(`${owner.name} is isolated, and keeps serving until its lease expires`, cutMs);
  const [lastMs, read] = await Promise.all([lastSuccessfulReadMs(owner, name), readCounter(other, name)]);
  const nextMs = performance.now();
  log(`${owner.name} stopped serving ${name}, ${after(lastMs)}`, lastMs);
  log(`${name}: ${formatCount(read)}, ${after(nextMs)}`, nextMs);
  await other.send('count', { name, times });
  heading('The partition heals');
  await Promise.all([...nodes].map((node) => node.send('cutOff', {})));
  log(`${owner.name}, asked for ${name}: ${formatCount(await readCounter(owner, name))}`);
  await waitUntilSettled();
  log('all nodes are ready, and see 3 members again');
}

async function stopOwner(name: string): Promise<void> {
  const { owner, other } = await ownerOf(name);
  heading(`${owner.name}, which hosts ${name}, leaves gracefully`);
  const left = owner.send('leave', {}).then(() => nodes.delete(owner));
  let slowestMs = 0;
  let asks = 0;
  while (nodes.has(owner)) {
    const sinceMs = performance.now();
    await other.send('read', { name, timeoutMs: 60_000 });
    slowestMs = Math.max(slowestMs, performance.now() - sinceMs);
    asks += 1;
  }
  await left;
  log(`${name}: ${formatCount(await readCounter(other, name))}`);
  log(`all ${asks} asks during the handoff succeeded; the slowest took ${slowestMs.toFixed(0)} ms`);
}

// Killing the nodes makes the pending step fail, and the `finally` block then removes the data directory.
for (const signal of ['SIGTERM', 'SIGINT'] as const)
  process.once(signal, () => nodes.forEach((node) => node.kill()));

try {
  await formCluster();
  await incrementCounters();
  await restartNode(await killOwner('ben'), 'ben');
  await partitionOwner('cleo');
  await stopOwner('dan');
  heading('Shutting down');
  await Promise.all([...nodes].map((node) => node.send('leave', {})));
  log('all nodes have left the cluster and exited');
} catch (error) {
  process.stderr.write(`\nThe demo failed: ${String(error)}\n`);
  process.exitCode = 1;
  for (const node of nodes) node.kill();
} finally {
  await rm(data, { recursive: true, force: true });
}
