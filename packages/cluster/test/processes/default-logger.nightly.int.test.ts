import { fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';

function startNode(options: object, stdout: 'pipe' | number = 'pipe') {
  const child = fork(new URL('./logging-node.mjs', import.meta.url), [JSON.stringify(options)], {
    stdio: ['ignore', stdout, 'inherit', 'ipc'],
    execArgv: [],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const output = new PassThrough();
  child.stdout?.pipe(output);
  return { child, output, exit: once(child, 'exit').then(([code, signal]: unknown[]) => signal ?? code) };
}

function openLog(flags: string) {
  const folder = mkdtempSync(join(tmpdir(), 'actor-log-'));
  const path = join(folder, 'log');
  writeFileSync(path, '');
  const descriptor = openSync(path, flags);
  onTestFinished(() => {
    closeSync(descriptor);
    rmSync(folder, { recursive: true });
  });
  return { descriptor, read: () => readFileSync(path, 'utf8') };
}

/** More lines than a pipe holds. */
const lines = 1_000;
const numbers = Array.from({ length: lines }, (_, line) => line);
const parse = (log: string): { line?: number; dropped?: number; msg: string }[] =>
  log
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

test.each([
  ['stop() resolves', {}, 'the node is stopped'],
  ['stop() resolves in simulated time', { isSimulated: true }, 'the node is stopped'],
  ['start() rejects', { fails: true }, 'the node has failed'],
])('a file has every line when %s', async (_, options, last) => {
  const log = openLog('w');
  expect(await startNode({ lines, ...options }, log.descriptor).exit).toBe('SIGKILL');
  const entries = parse(log.read());
  expect(entries.flatMap(({ line }) => line ?? [])).toEqual(numbers);
  expect(entries.at(-1)?.msg).toBe(last);
});

test.each([{ isCaptured: false }, { isCaptured: true }])(
  'a node runs while its pipe is full, and stop() waits for the reader: %o',
  async (options) => {
    const { child, output } = startNode({ lines, ...options });
    await once(child, 'message');
    const entries = parse(await text(output));
    expect(entries.flatMap(({ line }) => line ?? [])).toEqual(numbers);
    expect(entries.at(-1)?.msg).toBe('the node is stopped');
  },
);

test('stop() resolves at its deadline if the pipe is never read', async () => {
  expect(await startNode({ lines, deadlineMs: 100 }).exit).toBe('SIGKILL');
});

test('a node stops and its process exits if the pipe is closed', async () => {
  const { child, exit } = startNode({ lines, exits: true });
  child.stdout?.destroy();
  expect(await exit).toBe(0);
});

test('a node stops and its process exits if every write fails', async () => {
  expect(await startNode({ lines, exits: true }, openLog('r').descriptor).exit).toBe(0);
});

test('lines beyond the limit of the buffer are dropped and counted', async () => {
  const log = openLog('w');
  await startNode({ lines: 70_000 }, log.descriptor).exit;
  expect(parse(log.read()).find(({ dropped }) => dropped !== undefined)?.dropped).toBeGreaterThan(0);
});
