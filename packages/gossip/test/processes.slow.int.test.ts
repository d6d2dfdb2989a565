// Tests real processes on one machine that gossip over UDP. For more processes, run
// `NODES=30 pnpm test:slow packages/gossip/test/processes`.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import type { NodeAddress } from '@actor/core';

interface Report {
  readonly event: string;
  readonly nodeId: string;
  readonly count?: number;
  readonly address?: NodeAddress;
}

const main = fileURLToPath(new URL('child-node.mjs', import.meta.url));
const size = Number(process.env['NODES'] ?? 8);
const nodes: Child[] = [];
afterAll(() => nodes.forEach((node) => node.process.kill('SIGKILL')));

class Child {
  readonly nodeId: string;
  readonly process: ChildProcess;
  readonly reports: (Report & { readonly atMs: number })[] = [];

  constructor(nodeId: string, seed?: NodeAddress) {
    this.nodeId = nodeId;
    const args = seed === undefined ? [nodeId] : [nodeId, JSON.stringify(seed)];
    this.process = spawn(process.execPath, [main, ...args], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.process.on('message', (report: Report) => this.reports.push({ ...report, atMs: performance.now() }));
    nodes.push(this);
  }

  async until(isSo: () => boolean): Promise<void> {
    while (!isSo()) await once(this.process, 'message');
  }

  /** Waits for the process to report an event after `afterMs`, and returns the time of the report. */
  async heard(event: string, nodeId: string, afterMs = 0): Promise<number> {
    const find = (): (Report & { readonly atMs: number }) | undefined =>
      this.reports.find((each) => each.event === event && each.nodeId === nodeId && each.atMs > afterMs);
    await this.until(() => find() !== undefined);
    return find()?.atMs ?? 0;
  }
}

test(`among ${size} processes, killed ones are declared dead by all, and ones paused for a second by none`, async () => {
  const first = new Child('n0');
  await first.until(() => first.reports.length > 0);
  const seed = first.reports[0]?.address;
  for (let index = 1; index < size; index += 1) new Child(`n${index}`, seed);
  await Promise.all(nodes.map((node) => node.until(() => node.reports.at(-1)?.count === size)));

  const [stopped, killed] = [nodes.slice(1, 1 + size / 4), nodes.slice(-size / 4)];
  for (const node of stopped) node.process.kill('SIGSTOP');
  await new Promise((resolve) => setTimeout(resolve, 1_000));
  for (const node of stopped) node.process.kill('SIGCONT');

  const fromMs = performance.now();
  for (const node of killed) node.process.kill('SIGKILL');
  const survivors = nodes.filter((node) => !killed.includes(node));
  const times = await Promise.all(
    survivors.flatMap((node) =>
      killed.map(async ({ nodeId }) => (await node.heard('member-dead', nodeId)) - fromMs),
    ),
  );
  const sorted = times.toSorted((a, b) => a - b);
  const at = (share: number): string =>
    `${Math.round(sorted[Math.floor((sorted.length - 1) * share)] ?? 0)} ms`;
  const alive = new Set(survivors.map(({ nodeId }) => nodeId));
  const wrong = survivors.flatMap(({ reports }) =>
    reports.filter(({ event, nodeId }) => /dead/.test(event) && alive.has(nodeId)),
  );
  console.log(
    `failure detection time: first ${at(0)}, median ${at(0.5)}, last ${at(1)}; ${wrong.length} false positives`,
  );
  expect(wrong).toEqual([]);
});
