// The demo: three processes on this machine form a cluster and count. One is killed, one is cut off, one leaves, and the
// counters go on at the others.

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Count } from './contract.ts';
import { NodeProcess } from './node-process.ts';

const names = ['ann', 'ben', 'cleo', 'dan', 'eve', 'finn'] as const;
const times = 20;
const startedMs = performance.now();
const nodes = new Set<NodeProcess>();
const secret = randomBytes(32).toString('base64');
const data = await mkdtemp(join(tmpdir(), 'counter-demo-'));

function say(text: string, atMs = performance.now()): void {
  process.stdout.write(`${((atMs - startedMs) / 1_000).toFixed(2).padStart(7)} s  ${text}\n`);
}

function heading(text: string): void {
  process.stdout.write(`\n           ${text}\n`);
}

const told = ({ total, node, epoch }: Count): string => `total ${total}, by ${node} in epoch ${epoch}`;

async function startNode(name: string, port: number, seeds: readonly string[]): Promise<NodeProcess> {
  const node = new NodeProcess({ name, port, seeds, secret, dir: join(data, name) });
  // Added first, so that the process is killed if the demo fails while it starts.
  nodes.add(node);
  const { incarnation } = await node.running();
  say(`${name} runs at ${node.address}, incarnation ${incarnation}`);
  return node;
}

async function form(): Promise<void> {
  heading('Three processes, one secret, no server');
  const first = await startNode('node-1', 0, []);
  const seeds = [first.hostAndPort];
  const others = await Promise.all([startNode('node-2', 0, seeds), startNode('node-3', 0, seeds)]);
  await Promise.all([first, ...others].map((node) => node.untilMembers(3)));
  const { leader } = await first.until('a leader', (report) =>
    report.kind === 'leader' ? report : undefined,
  );
  say(`each of them sees 3 members; ${leader} leads`);
}

async function count(): Promise<void> {
  heading('Counters: each lives once, and a majority keeps what it has answered');
  const [first] = nodes;
  if (first === undefined) return;
  const sinceMs = performance.now();
  const counts = await Promise.all(names.map((name) => first.order('count', { name, times })));
  const tookMs = performance.now() - sinceMs;
  say(`${first.name} adds ${times} times 1 to each of ${names.length} counters, in ${tookMs.toFixed(0)} ms`);
  for (const [at, answer] of counts.entries()) say(`${names[at]}: ${told(answer)}`);
}

/** Asks until somebody answers. */
async function answer(from: NodeProcess, name: string): Promise<Count> {
  for (;;) {
    const read = await from.order('read', { name, timeoutMs: 250 }).catch(() => undefined);
    if (read !== undefined) return read;
  }
}

/** Where the counter lives, and another node. */
async function ownerOf(name: string): Promise<{ owner: NodeProcess; other: NodeProcess }> {
  const [first] = nodes;
  const { node } = await answer(first as NodeProcess, name);
  const owner = [...nodes].find((one) => one.name === node) as NodeProcess;
  return { owner, other: [...nodes].find((one) => one !== owner) as NodeProcess };
}

async function lose(name: string): Promise<NodeProcess> {
  const { owner, other } = await ownerOf(name);
  heading(`kill -9 ${owner.name}, where ${name} lives`);
  const killedMs = owner.kill();
  nodes.delete(owner);
  say(`${owner.name} is killed`, killedMs);
  const read = await answer(other, name);
  say(`${name}: ${told(read)}, ${(performance.now() - killedMs).toFixed(0)} ms after the kill`);
  return owner;
}

async function takeBack(lost: NodeProcess, name: string): Promise<void> {
  heading(`${lost.name} comes back at the same address, with its disk`);
  const seeds = [...nodes].map((node) => node.hostAndPort);
  const back = await startNode(lost.name, lost.port, seeds);
  say(`${back.name}, asked for ${name}: ${told(await answer(back, name))}`);
}

/** When it answered last. */
async function answersUntil(owner: NodeProcess, name: string): Promise<number> {
  let lastMs = performance.now();
  while (await owner.order('read', { name, timeoutMs: 100 }).catch(() => undefined)) {
    lastMs = performance.now();
    await pause(10);
  }
  return lastMs;
}

async function cutOff(name: string): Promise<void> {
  const { owner, other } = await ownerOf(name);
  heading(`A partition: nothing passes between ${owner.name}, where ${name} lives, and the two others`);
  const cutMs = performance.now();
  const after = (ms: number): string => `${(ms - cutMs).toFixed(0)} ms after the cut`;
  await Promise.all([...nodes].map((node) => node.order('cutOff', { node: owner.name })));
  say(`${owner.name} is alone, and goes on until its lease is over`, cutMs);
  const [lastMs, read] = await Promise.all([answersUntil(owner, name), answer(other, name)]);
  const nextMs = performance.now();
  say(`${owner.name} answers for ${name} no more, ${after(lastMs)}`, lastMs);
  say(`${name}: ${told(read)}, ${after(nextMs)}`, nextMs);
  await other.order('count', { name, times });
  heading('The partition heals');
  await Promise.all([...nodes].map((node) => node.order('cutOff', {})));
  say(`${owner.name}, asked for ${name}: ${told(await answer(owner, name))}`);
}

async function leave(name: string): Promise<void> {
  const { owner, other } = await ownerOf(name);
  heading(`${owner.name}, where ${name} lives, leaves on purpose`);
  const left = owner.order('leave', {}).then(() => nodes.delete(owner));
  let slowestMs = 0;
  let asks = 0;
  while (nodes.has(owner)) {
    const sinceMs = performance.now();
    await other.order('read', { name, timeoutMs: 5_000 });
    slowestMs = Math.max(slowestMs, performance.now() - sinceMs);
    asks += 1;
  }
  await left;
  say(`${name}: ${told(await answer(other, name))}`);
  say(`${asks} asks meanwhile, all answered, the slowest after ${slowestMs.toFixed(0)} ms`);
}

// What is under way fails then, and the folder goes.
for (const signal of ['SIGTERM', 'SIGINT'] as const)
  process.once(signal, () => nodes.forEach((node) => node.kill()));

try {
  await form();
  await count();
  await takeBack(await lose('ben'), 'ben');
  await cutOff('cleo');
  await leave('dan');
  heading('The end');
  await Promise.all([...nodes].map((node) => node.order('leave', {})));
  say('all nodes have left and ended');
} catch (error) {
  process.stderr.write(`\nThe demo failed: ${String(error)}\n`);
  process.exitCode = 1;
  for (const node of nodes) node.kill();
} finally {
  await rm(data, { recursive: true, force: true });
}
