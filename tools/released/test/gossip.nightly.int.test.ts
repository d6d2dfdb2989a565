// Tests that nodes of the latest release and current nodes form one cluster with UDP gossip.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, expect, test } from 'vitest';
import { latestRelease, released } from '../programs.mjs';

interface Report {
  readonly event: string;
  readonly nodeId: string;
  /** The number of members that the node sees. */
  readonly count?: number;
  readonly address?: object;
}

const folder = mkdtempSync(join(tmpdir(), 'released-gossip-'));
afterAll(() => rmSync(folder, { recursive: true }));
const currentProgram = fileURLToPath(
  new URL('../../../packages/gossip/test/child-node.mjs', import.meta.url),
);
const running = new Set<NodeProcess>();
afterEach(() => running.forEach((node) => node.kill()));

class NodeProcess {
  readonly reports: Report[] = [];
  readonly #process: ChildProcess;

  constructor(program: string, nodeId: string, seed?: object) {
    const args = seed === undefined ? [nodeId] : [nodeId, JSON.stringify(seed)];
    this.#process = spawn(process.execPath, [program, ...args], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.#process.on('message', (report: Report) => this.reports.push(report));
    running.add(this);
  }

  async waitForReport(predicate: (report: Report) => boolean): Promise<Report> {
    for (;;) {
      const report = this.reports.find(predicate);
      if (report !== undefined) return report;
      await once(this.#process, 'message');
    }
  }

  kill(): void {
    running.delete(this);
    this.#process.kill('SIGKILL');
  }
}

test('released gossip nodes and current nodes discover each other and detect each other’s crashes', async () => {
  const releasedProgram = join(folder, 'node.mjs');
  writeFileSync(releasedProgram, released(latestRelease(), 'gossip-node.mjs.br'));
  const first = new NodeProcess(releasedProgram, 'old-1');
  const { address } = await first.waitForReport(({ event }) => event === 'started');
  const [second, third, fourth] = [
    new NodeProcess(currentProgram, 'new-1', address),
    new NodeProcess(releasedProgram, 'old-2', address),
    new NodeProcess(currentProgram, 'new-2', address),
  ];
  const all = [first, second, third, fourth];
  await Promise.all(all.map((node) => node.waitForReport(({ count }) => count === all.length)));
  for (const [lost, nodeId] of [
    [fourth, 'new-2'],
    [third, 'old-2'],
  ] as const) {
    lost.kill();
    const isDeathReport = (report: Report): boolean =>
      report.event === 'member-dead' && report.nodeId === nodeId;
    await Promise.all([...running].map((node) => node.waitForReport(isDeathReport)));
  }
  // Only the two killed nodes may have been declared dead.
  const dead = [first, second].flatMap(({ reports }) => reports.filter(({ event }) => /dead/.test(event)));
  expect(dead.map(({ nodeId }) => nodeId)).toEqual(['new-2', 'old-2', 'new-2', 'old-2']);
});
