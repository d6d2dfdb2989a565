// Runs the built demo and checks its output. `npm test` builds it first.

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';

interface Run {
  readonly exitCode: number | null;
  readonly output: string;
}

function runDemo(): Promise<Run> {
  const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
  const child = spawn(process.execPath, [main], { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  const append = (chunk: Buffer): void => void (output += chunk.toString());
  child.stdout.on('data', append);
  child.stderr.on('data', append);
  return new Promise((resolve) => child.once('close', (exitCode) => resolve({ exitCode, output })));
}

let demo: Run;
beforeAll(async () => {
  demo = await runDemo();
});

const counted = String.raw`total (\d+), by (node-\d) in epoch (\d+)`;

/** Returns the capture groups of every match of the pattern in the output. */
const findAll = (pattern: string): readonly (readonly string[])[] =>
  [...demo.output.matchAll(new RegExp(pattern, 'g'))].map(([, ...groups]) => groups);

test('the demo prints every step in order and exits with code 0', () => {
  const steps = [
    'all nodes see 3 members; node-\\d is the leader',
    `finn: ${counted}`,
    'node-\\d was killed',
    `ben: ${counted}, \\d+ ms after the kill`,
    `asked for ben: ${counted}`,
    'node-\\d stopped serving cleo, \\d+ ms after the partition',
    `cleo: ${counted}, \\d+ ms after the partition`,
    `asked for cleo: ${counted}`,
    'all nodes are ready, and see 3 members again',
    `dan: ${counted}`,
    'asks during the handoff succeeded',
    'all nodes have left the cluster and exited',
  ];
  expect(demo.output).toMatch(new RegExp(steps.join('[^]*')));
  expect(demo.exitCode).toBe(0);
});

test.each(['ben', 'cleo', 'dan'])(
  'the counter %s keeps its total on another node, with a higher epoch',
  (name) => {
    const [[, , before] = []] = findAll(`${name}: ${counted}`);
    const [[lost, total, node, epoch] = []] = findAll(
      `(node-\\d), which hosts ${name}[^]*?${name}: ${counted}`,
    );
    expect(total).toBe('20');
    expect(node).not.toBe(lost);
    expect(Number(epoch)).toBeGreaterThan(Number(before));
  },
);

test('after the partition heals, the isolated node sees the increments that it missed', () => {
  expect(findAll(`asked for cleo: ${counted}`)[0]?.[0]).toBe('40');
});

test('the restarted node has the same address and a higher incarnation', () => {
  const [[killed] = []] = findAll('(node-\\d) was killed');
  const [before = [], after = [], ...more] = findAll(`${killed} runs at (\\S+), incarnation (\\d+)`);
  expect(more).toEqual([]);
  expect(after[0]).toBe(before[0]);
  expect(Number(after[1])).toBeGreaterThan(Number(before[1]));
});
