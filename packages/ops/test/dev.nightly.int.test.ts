import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';

const main = fileURLToPath(new URL('../dist/cli/main.js', import.meta.url));
// The test directories are inside the package, so that the application can resolve its imports.
const folders = fileURLToPath(new URL('../.cache', import.meta.url));

/** An application with two nodes, whose drain time is longer than the test timeout. */
const program = `
import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { stopOnSignal } from '@actor/ops';
import { memory, memoryFabric } from '@actor/transport-memory';
import { word } from './word.mjs';
for (const nodeName of ['a', 'b']) {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'shop', nodeName, logger: silentLogger, transport });
  stopOnSignal(cluster, { drainMs: 600_000, afterStop: () => console.log(nodeName, 'has stopped') });
  await cluster.start();
}
console.log(word, process.argv.slice(2).join());
`;

let folder: string;
let child: ChildProcess;
let output: string;
beforeEach(() => {
  mkdirSync(folders, { recursive: true });
  folder = mkdtempSync(join(folders, 'dev-'));
  output = '';
});
afterEach(async () => {
  if (child.exitCode === null && child.kill()) await once(child, 'close');
  rmSync(folder, { recursive: true });
});

function startDev(args: readonly string[], env: object = {}): void {
  startNode([main, 'dev', ...args], env);
}

function startNode(args: readonly string[], env: object = {}): void {
  child = spawn(process.execPath, args, { cwd: folder, env: { ...process.env, ...env } });
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (bytes) => child.emit('output', (output += bytes)));
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}

async function waitForOutput(...patterns: readonly RegExp[]): Promise<void> {
  while (!patterns.every((pattern) => pattern.test(output))) await once(child, 'output');
}

test('dev opens a console for each node, and restarts the application without draining and with the same console links', async () => {
  const writeWord = (word: string) => write('word.mjs', `export const word = '${word}';`);
  const links = () => output.match(/(?<=Console for \w: )\S+/g) ?? [];
  write('main.mjs', program);
  writeWord('first');
  startDev(['--port', '0', 'main.mjs', '--json', 'x'], { NODE_ENV: 'production' });
  await waitForOutput(/first --json,x/, /Console for a.*\n/, /Console for b.*\n/);
  expect(output).toContain('dev is for development');
  const before = links();
  const nodes = before.map(
    async (link) => ((await (await fetch(new URL('cluster.json', link))).json()) as { by: string }).by,
  );
  expect(await Promise.all(nodes)).toEqual(['a', 'b']);
  expect(before[0]).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#key=[\w-]{24}$/);

  output = '';
  writeWord('second');
  await waitForOutput(/a has stopped/, /second/, /Console for a.*\n/, /Console for b.*\n/);
  expect(links()[0]).toBe(before[0]);

  child.kill();
  expect(await once(child, 'close')).toEqual([0, null]);
});

test('dev restarts the application regardless of how a file is saved, and after a crash waits for the next change', async () => {
  write('main.mjs', `import './inner/word.mjs'; setInterval(() => {}, 1_000);`);
  write('inner/word.mjs', `console.log('word 0');`);
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/word 0/);
  for (const number of [1, 2]) {
    write('inner/word.tmp', `console.log('word ${number}');`);
    renameSync(join(folder, 'inner/word.tmp'), join(folder, 'inner/word.mjs'));
    await waitForOutput(new RegExp(`word ${number}`));
  }
  write('inner/word.mjs', `\nconst = 1;`);
  await waitForOutput(/word\.mjs:2\n[^]*SyntaxError[^]*'main.mjs' failed \(1\)/);
  rmSync(join(folder, 'inner'), { recursive: true });
  await waitForOutput(/ERR_MODULE_NOT_FOUND[^]*'main.mjs' failed/);
  write('inner/word.mjs', `import './new/word.mjs';`);
  await waitForOutput(/new.word\.mjs[^]*'main.mjs' failed/);
  write('inner/new/word.mjs', `console.log('word 3');`);
  await waitForOutput(/word 3/);
});

test("dev watches imports outside the entry file's directory, and the paths given with --watch-path", async () => {
  write('src/main.mjs', `import '../lib/word.cjs'; console.log(process.argv.slice(2).join());`);
  write('lib/word.cjs', `console.log('word 0');`);
  write('texts/a.txt', '');
  startDev(['--port', '0', '--watch-path', 'texts', 'src/main.mjs', '--watch', 'x']);
  await waitForOutput(/word 0\n--watch,x/, /exited\. Waiting/);
  write('lib/word.cjs', `console.log('word 1');`);
  await waitForOutput(/word 1[^]*exited\. Waiting/);
  output = '';
  write('texts/a.txt', 'more');
  await waitForOutput(/Restarting 'src.main.mjs': texts.a.txt changed/, /word 1/);
});

test('dev watches the target of a symlinked .env, and each tsconfig file', async () => {
  write('main.mjs', '');
  write('shared/env', '');
  symlinkSync('shared/env', join(folder, '.env'));
  write('shared/tsconfig.base.json', '{}');
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/exited\. Waiting/);
  for (const file of ['env', 'tsconfig.base.json']) {
    write(`shared/${file}`, '{ }');
    await waitForOutput(new RegExp(`${file} changed[^]*exited\\. Waiting`));
  }
});

test('dev picks up an env file that was saved while the process was starting', async () => {
  write('my.env', 'WORD=old');
  write(
    'save.cjs',
    `if (process.env.WORD === 'old') require('node:fs').writeFileSync('my.env', 'WORD=newer');`,
  );
  write('main.mjs', `console.log('word', process.env.WORD);`);
  startDev(['--port', '0', '--env-file=my.env', '--require=./save.cjs', 'main.mjs']);
  await waitForOutput(/word newer[^]*exited\. Waiting/);
  expect(output).toContain('my.env changed');
});

test('dev waits for a slow application to exit, even after a second Ctrl-C', async () => {
  write(
    'main.mjs',
    `process.on('SIGTERM', () => console.log('stops')); process.stdin.resume(); console.log('runs');`,
  );
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/runs/);
  child.kill('SIGINT');
  await waitForOutput(/stops/);
  child.kill('SIGINT');
  child.stdin?.end();
  expect(await once(child, 'close')).toEqual([0, null]);
});

test('dev lets the cleanup of an application finish, even where every signal kills a process, as on Windows', async () => {
  write(
    'windows.cjs',
    `const { prototype } = require('node:child_process').ChildProcess;
    const { kill } = prototype;
    prototype.kill = function () { return kill.call(this, 'SIGKILL'); };`,
  );
  const slowCleanup = `setTimeout(() => console.log(nodeName, 'has stopped'), 500)`;
  write('main.mjs', program.replace(`console.log(nodeName, 'has stopped')`, slowCleanup));
  write('word.mjs', `export const word = 'first';`);
  const args = ['--require=./windows.cjs', main, 'dev', '--port', '0', 'main.mjs'];
  startNode(args);
  await waitForOutput(/first/);
  write('word.mjs', `export const word = 'second';`);
  await waitForOutput(/second/);
  expect(output).toMatch(/has stopped\n[^]*has stopped\n[^]*second/);
});

test('dev ends an application without a signal handler once its node has stopped, without waiting to kill it', async () => {
  write('main.mjs', `${program.replace(/stopOnSignal\(.*/, '')} setInterval(() => {}, 1_000);`);
  write('word.mjs', `export const word = 'first';`);
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/first/);
  child.kill();
  await once(child, 'close');
  expect(output).not.toContain('was killed');
});

/** Runs an application with two nodes, in which `code` replaces `stopOnSignal`. Returns its process id. */
async function startWithOwnShutdown(code: string): Promise<number> {
  write('main.mjs', `${program.replace(/stopOnSignal\(.*/, '')} ${code}; console.log('pid', process.pid);`);
  write('word.mjs', `export const word = 'first';`);
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/pid \d+\n/);
  return Number(/pid (\d+)/.exec(output)?.[1]);
}

test.each([[['SIGTERM']], [['SIGINT', 'SIGTERM']]])(
  'Ctrl-C runs the cleanup of an application that listens for %j once, and to its end',
  async (signals) => {
    const pid = await startWithOwnShutdown(`
      const cleanUp = () => { console.log('begins'); setTimeout(() => console.log('ends'), 400); };
      for (const signal of ${JSON.stringify(signals)}) process.on(signal, cleanUp)`);
    // A terminal sends the signal to both processes.
    process.kill(pid, 'SIGINT');
    child.kill('SIGINT');
    await once(child, 'close');
    expect(output.match(/begins|ends/g)).toEqual(['begins', 'ends']);
  },
);

test('dev does not have to kill an application whose library exits only if no other signal listener exists', async () => {
  // The package signal-exit, on which many others depend, behaves like this.
  await startWithOwnShutdown(`
    process.on('SIGTERM', () => process.listenerCount('SIGTERM') === 1 && process.exit());
    setInterval(() => {}, 1_000)`);
  child.kill();
  await once(child, 'close');
  expect(output).not.toContain('was killed');
});

test('dev exits when the shell of its npm script exits', async () => {
  write('main.mjs', `console.log('runs'); setInterval(() => {}, 1_000);`);
  const env = { ...process.env, npm_lifecycle_event: 'dev' };
  child = spawn('sh', ['-c', '"$0" "$1" dev --port 0 main.mjs; true', process.execPath, main], {
    cwd: folder,
    env,
  });
  await new Promise((resolve) => child.stdout?.once('data', resolve));
  child.kill();
  // The `close` event fires only when the last process that shares the output has exited.
  expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
});

test.each(['SIGINT', 'SIGKILL'] as const)('the application exits when dev receives %s', async (signal) => {
  write('main.mjs', `console.log('runs'); setInterval(() => {}, 1_000);`);
  startDev(['--port', '0', 'main.mjs']);
  await waitForOutput(/runs/);
  child.kill(signal);
  // The processes share the output, so `close` fires only when the last one has exited.
  expect(await once(child, 'close')).toEqual(signal === 'SIGINT' ? [0, null] : [null, signal]);
});

test.each([
  [[], 'Missing entry file. Usage: dev main.ts.'],
  [['--port', 'many', 'main.mjs'], '--port must be an integer from 0 to 65535, not "many".'],
])('dev with the arguments %j prints a usage error and exits with code 2', async (args, message) => {
  startDev(args);
  expect(await once(child, 'close')).toEqual([2, null]);
  expect(output).toContain(message);
});
