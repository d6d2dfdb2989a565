// @module-tag long

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';

const main = fileURLToPath(new URL('../dist/cli/main.js', import.meta.url));
// Within the package, where the program finds its imports.
const folders = fileURLToPath(new URL('../.cache', import.meta.url));

/** Two nodes, whose drain would outlast the test. */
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

function dev(args: readonly string[], env: object = {}): void {
  child = spawn(process.execPath, [main, 'dev', ...args], { cwd: folder, env: { ...process.env, ...env } });
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (bytes) => child.emit('output', (output += bytes)));
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}

async function shows(...patterns: readonly RegExp[]): Promise<void> {
  while (!patterns.every((pattern) => pattern.test(output))) await once(child, 'output');
}

test('gives each node a page, and runs a change without a drain, at the same links', async () => {
  const say = (word: string) => write('word.mjs', `export const word = '${word}';`);
  const links = () => output.match(/(?<=Console of \w: )\S+/g) ?? [];
  write('main.mjs', program);
  say('first');
  dev(['--port', '0', 'main.mjs', '--json', 'x'], { NODE_ENV: 'production' });
  await shows(/first --json,x/, /Console of a.*\n/, /Console of b.*\n/);
  expect(output).toContain('dev is for development');
  const before = links();
  const nodes = before.map(
    async (link) => ((await (await fetch(new URL('cluster.json', link))).json()) as { by: string }).by,
  );
  expect(await Promise.all(nodes)).toEqual(['a', 'b']);
  expect(before[0]).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#key=[\w-]{24}$/);

  output = '';
  say('second');
  await shows(/a has stopped/, /second/, /Console of a.*\n/, /Console of b.*\n/);
  expect(links()[0]).toBe(before[0]);

  child.kill();
  expect(await once(child, 'close')).toEqual([0, null]);
});

test('runs each change, however it is saved, and shows each failure until a save mends it', async () => {
  write('main.mjs', `import './inner/word.mjs'; setInterval(() => {}, 1_000);`);
  write('inner/word.mjs', `console.log('word 0');`);
  dev(['--port', '0', 'main.mjs']);
  await shows(/word 0/);
  for (const number of [1, 2]) {
    write('inner/word.tmp', `console.log('word ${number}');`);
    renameSync(join(folder, 'inner/word.tmp'), join(folder, 'inner/word.mjs'));
    await shows(new RegExp(`word ${number}`));
  }
  write('inner/word.mjs', `\nconst = 1;`);
  await shows(/word\.mjs:2\n[^]*SyntaxError[^]*'main.mjs' has failed \(1\)/);
  rmSync(join(folder, 'inner'), { recursive: true });
  await shows(/ERR_MODULE_NOT_FOUND[^]*has failed/);
  write('inner/word.mjs', `import './new/word.mjs';`);
  await shows(/new.word\.mjs[^]*has failed/);
  write('inner/new/word.mjs', `console.log('word 3');`);
  await shows(/word 3/);
});

test('watches what the program imports from elsewhere, and what --watch-path names', async () => {
  write('src/main.mjs', `import '../lib/word.cjs'; console.log(process.argv.slice(2).join());`);
  write('lib/word.cjs', `console.log('word 0');`);
  write('texts/a.txt', '');
  dev(['--port', '0', '--watch-path', 'texts', 'src/main.mjs', '--watch', 'x']);
  await shows(/word 0\n--watch,x/, /has ended/);
  write('lib/word.cjs', `console.log('word 1');`);
  await shows(/word 1[^]*has ended/);
  output = '';
  write('texts/a.txt', 'more');
  await shows(/Restarting 'src.main.mjs': texts.a.txt has changed/, /word 1/);
});

test('watches the target of a linked .env, and what tsconfig.json extends', async () => {
  write('main.mjs', '');
  write('shared/env', '');
  symlinkSync('shared/env', join(folder, '.env'));
  write('tsconfig.json', '{ "extends": ["./shared/base"] } // a comment');
  write('shared/base.json', '{}');
  dev(['--port', '0', 'main.mjs']);
  await shows(/has ended/);
  for (const file of ['env', 'base.json']) {
    write(`shared/${file}`, '{ }');
    await shows(new RegExp(`${file} has changed[^]*has ended`));
  }
});

test('runs with settings that were saved while the process started', async () => {
  write('my.env', 'WORD=old');
  write(
    'save.cjs',
    `if (process.env.WORD === 'old') require('node:fs').writeFileSync('my.env', 'WORD=newer');`,
  );
  write('main.mjs', `console.log('word', process.env.WORD);`);
  dev(['--port', '0', '--env-file=my.env', '--require=./save.cjs', 'main.mjs']);
  await shows(/has ended/);
  expect(output).toContain('word newer');
});

test('adds no message to those of a fork or a thread', async () => {
  write('fork.mjs', `process.send('fork', () => process.disconnect());`);
  write('thread.mjs', `(await import('node:worker_threads')).parentPort.postMessage('thread');`);
  write(
    'main.mjs',
    `(await import('node:child_process')).fork('fork.mjs').on('message', (message) => console.log(message));
    new (await import('node:worker_threads')).Worker('./thread.mjs').on('message', (message) => console.log(message));`,
  );
  dev(['--port', '0', 'main.mjs']);
  await shows(/^fork$/m, /^thread$/m);
  expect(output).not.toContain('watch:');
});

test('outlasts a program that is slow to end, also after a second Ctrl-C', async () => {
  write(
    'main.mjs',
    `process.on('SIGTERM', () => console.log('stops')); process.stdin.resume(); console.log('runs');`,
  );
  dev(['--port', '0', 'main.mjs']);
  await shows(/runs/);
  child.kill('SIGINT');
  await shows(/stops/);
  child.kill('SIGINT');
  child.stdin?.end();
  expect(await once(child, 'close')).toEqual([0, null]);
});

test('ends with the shell of an npm script', async () => {
  write('main.mjs', `console.log('runs'); setInterval(() => {}, 1_000);`);
  const env = { ...process.env, npm_lifecycle_event: 'dev' };
  child = spawn('sh', ['-c', '"$0" "$1" dev --port 0 main.mjs; true', process.execPath, main], {
    cwd: folder,
    env,
  });
  await once(child.stdout!, 'data');
  child.kill();
  // The output closes with the last process that has it.
  expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
});

// Only Linux lists the children of a process in a file.
describe.runIf(existsSync(`/proc/self/task/${process.pid}/children`))('the standby', () => {
  const children = () =>
    readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').match(/\d+/g) ?? [];
  const install = (version: number) =>
    write(
      'node_modules/tool/index.mjs',
      `console.log('tool ${version} with', process.env.WORD, 'in', process.pid);`,
    );
  const save = (word: string) =>
    write(
      'main.mjs',
      `import './first.mjs'; import 'tool/index.mjs'; setInterval(() => {}, 1_000); // ${word}`,
    );
  /** Its process id. */
  const standby = (): Promise<string> =>
    vi.waitUntil(() => children().find((id) => !output.includes(` in ${id}\n`)), { timeout: 50_000 });

  beforeEach(async () => {
    install(1);
    write('first.mjs', `process.env.WORD += '!';`);
    write('my.env', 'WORD=old');
    save('first');
    dev(['--port', '0', '--env-file', 'my.env', 'main.mjs']);
    await shows(/tool 1 with old! in \d+\n/);
  });

  test('runs the next change, and no package before its turn', async () => {
    const id = await standby();
    save('second');
    await shows(new RegExp(`in ${id}\n`));
    expect(output).toMatch(/^tool 1 with old! in \d+\nRestarting 'main.mjs'.*\ntool 1 with old! in \d+\n$/);
  });

  test('is dropped when a package or the environment has changed', async () => {
    const id = await standby();
    install(2);
    save('second');
    await shows(/tool 2 with old! in \d+\n/);
    expect(output).not.toContain(`in ${id}\n`);
    await standby();
    write('my.env', 'WORD=new');
    await shows(/tool 2 with new!/);
  });

  test.each(['SIGINT', 'SIGKILL'] as const)('ends with the program when dev gets %s', async (signal) => {
    await standby();
    child.kill(signal);
    // They share the output, which closes with the last of them.
    expect(await once(child, 'close')).toEqual(signal === 'SIGINT' ? [0, null] : [null, signal]);
  });
});

test.each([
  [[], 'Name the program: dev main.ts.'],
  [['--port', 'many', 'main.mjs'], '--port must be a whole number from 0 to 65535, not "many".'],
])('says what is wrong with %j', async (args, why) => {
  dev(args);
  expect(await once(child, 'close')).toEqual([2, null]);
  expect(output).toContain(why);
});
