// Runs the demo as a user does and reads what it prints. The build comes first: `npm test` and turbo see to that.
// @module-tag long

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
  const take = (chunk: Buffer): void => void (output += chunk.toString());
  child.stdout.on('data', take);
  child.stderr.on('data', take);
  return new Promise((resolve) => child.once('close', (exitCode) => resolve({ exitCode, output })));
}

let demo: Run;
beforeAll(async () => {
  demo = await runDemo();
});

const counted = String.raw`total (\d+), by (node-\d) in epoch (\d+)`;

/** What each match of the pattern has found. */
const found = (pattern: string): readonly (readonly string[])[] =>
  [...demo.output.matchAll(new RegExp(pattern, 'g'))].map(([, ...groups]) => groups);

test('the demo tells its whole story, in order, and ends well', () => {
  const chapters = [
    'each of them sees 3 members; node-\\d leads',
    `finn: ${counted}`,
    'node-\\d is killed',
    `ben: ${counted}, \\d+ ms after the kill`,
    `asked for ben: ${counted}`,
    'node-\\d answers for cleo no more, \\d+ ms after the cut',
    `cleo: ${counted}, \\d+ ms after the cut`,
    `asked for cleo: ${counted}`,
    `dan: ${counted}`,
    'asks meanwhile, all answered',
    'all nodes have left and ended',
  ];
  expect(demo.output).toMatch(new RegExp(chapters.join('[^]*')));
  expect(demo.exitCode).toBe(0);
});

test.each(['ben', 'cleo', 'dan'])('%s goes on with its count at another node, in a later epoch', (name) => {
  const [[, , before] = []] = found(`${name}: ${counted}`);
  const [[lost, total, node, epoch] = []] = found(`(node-\\d), where ${name} lives[^]*?${name}: ${counted}`);
  expect(total).toBe('20');
  expect(node).not.toBe(lost);
  expect(Number(epoch)).toBeGreaterThan(Number(before));
});

test('the node that was cut off learns what the others have counted meanwhile', () => {
  expect(found(`asked for cleo: ${counted}`)[0]?.[0]).toBe('40');
});

test('the node that comes back has its old address and a newer incarnation', () => {
  const [[killed] = []] = found('(node-\\d) is killed');
  const [before = [], after = [], ...more] = found(`${killed} runs at (\\S+), incarnation (\\d+)`);
  expect(more).toEqual([]);
  expect(after[0]).toBe(before[0]);
  expect(Number(after[1])).toBeGreaterThan(Number(before[1]));
});
