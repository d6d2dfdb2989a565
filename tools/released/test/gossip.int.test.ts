// G10 for gossip by datagrams: nodes of each release that is promised, and nodes of today, in one cluster.
// @module-tag long

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, expect, test } from 'vitest';
import { released, releases } from '../programs.mjs';

interface Report {
  readonly event: string;
  readonly nodeId: string;
  /** How many members the node sees. */
  readonly count?: number;
  readonly address?: object;
}

const folder = mkdtempSync(join(tmpdir(), 'released-gossip-'));
afterAll(() => rmSync(folder, { recursive: true }));
const present = fileURLToPath(new URL('../../../packages/gossip/test/child-node.mjs', import.meta.url));
const running = new Set<Node>();
afterEach(() => running.forEach((node) => node.kill()));

class Node {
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

  async says(isIt: (report: Report) => boolean): Promise<Report> {
    for (;;) {
      const report = this.reports.find(isIt);
      if (report !== undefined) return report;
      await once(this.#process, 'message');
    }
  }

  kill(): void {
    running.delete(this);
    this.#process.kill('SIGKILL');
  }
}

test.each(releases())(
  'nodes of release %s and of today find each other and notice each other’s loss',
  async (release) => {
    const previous = join(folder, `${release}.mjs`);
    writeFileSync(previous, released(release, 'gossip-node.mjs.br'));
    const first = new Node(previous, 'old-1');
    const { address } = await first.says(({ event }) => event === 'started');
    const [second, third, fourth] = [
      new Node(present, 'new-1', address),
      new Node(previous, 'old-2', address),
      new Node(present, 'new-2', address),
    ];
    const all = [first, second, third, fourth];
    await Promise.all(all.map((node) => node.says(({ count }) => count === all.length)));
    for (const [lost, nodeId] of [
      [fourth, 'new-2'],
      [third, 'old-2'],
    ] as const) {
      lost.kill();
      const isLoss = (report: Report): boolean => report.event === 'member-dead' && report.nodeId === nodeId;
      await Promise.all([...running].map((node) => node.says(isLoss)));
    }
    // Nobody else was taken for dead meanwhile.
    const dead = [first, second].flatMap(({ reports }) => reports.filter(({ event }) => /dead/.test(event)));
    expect(dead.map(({ nodeId }) => nodeId)).toEqual(['new-2', 'old-2', 'new-2', 'old-2']);
  },
);
