// `dev FILE`: runs a program, and again after each change. This process outlives the restarts, so it keeps what has to stay: the key of the
// console, and its port. It does not use `node --watch`, which waits 200 ms and then starts from nothing.

import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, relative, resolve as absolute } from 'node:path';
import { systemRuntime } from '@actor/core';
import { devKillAfterMs, devPortsMax } from '../development.ts';
import { readDevArguments } from './dev-arguments.ts';
import { Standby } from './dev-standby.ts';
import { Watcher } from './dev-watcher.ts';
import { exitCode, Failure, type Shell } from './shell.ts';

const keyBytes = 18;
/** An editor may save in several steps, and several files at once. */
const saveMs = 50;
const parentCheckMs = 500;
const settingsFiles = ['.env', 'package.json', 'package-lock.json', 'pnpm-lock.yaml', 'yarn.lock'];

export async function dev(args: readonly string[], shell: Shell): Promise<number> {
  const command = readDevArguments(args, shell.env['NODE_OPTIONS']);
  if (shell.env['NODE_ENV'] === 'production')
    shell.say(
      'NODE_ENV is "production", but dev is for development: its console shows and calls everything.\n',
    );
  const env = {
    // From Node 22 on, a restart then compiles only what has changed. The folder is Node's own default.
    NODE_COMPILE_CACHE: join(tmpdir(), 'node-compile-cache'),
    ...shell.env,
    ACTOR_DEV_KEY: Buffer.from(systemRuntime().randomBytes(keyBytes)).toString('base64url'),
    ACTOR_DEV_PORT: `${await firstFree(command.port)}`,
    ACTOR_DEV_LOADER: command.loader,
  };
  shell.signal.throwIfAborted();

  if (shell.env['npm_lifecycle_event'] !== undefined) endWithParent();
  // A second Ctrl-C must not end this process before it has killed a program that hangs.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => {});

  let wake: ((changed: string) => void) | undefined;
  const watcher = new Watcher(
    (path) => wake?.(relative('.', path)),
    (text) => shell.say(text),
  );
  const settings = [...settingsFiles, ...tsconfigFiles(), ...command.envFiles];
  watcher.addSources(command.program);
  for (const path of command.watchPaths) watcher.addPath(path);
  for (const path of settings) watcher.addFile(path);
  const standby = new Standby(
    {
      forNode: command.forNode,
      env,
      settings: [...settings, 'node_modules'],
      loaded: (path) => watcher.addFile(path),
    },
    command.allowsStandby,
  );
  shell.signal.addEventListener('abort', () => {
    watcher.close();
    void standby.close();
    wake?.('');
  });

  const name = `'${command.program}'`;
  while (!shell.signal.aborted) {
    const program = await standby.take();
    if (shell.signal.aborted) break;
    // The program reads its files only now, so it sees each earlier change.
    const woken = new Promise<string>((resolve) => (wake = resolve));
    program.run();
    const end = await Promise.race([program.ended, woken.then(() => undefined)]);
    if (end !== undefined && !shell.signal.aborted)
      shell.say(
        `${name} has ${end === 0 ? 'ended' : `failed (${end})`}. It runs again when you save a file.\n`,
      );
    const changed = await woken;
    if (!shell.signal.aborted) shell.say(`Restarting ${name}: ${changed} has changed.\n`);
    const [isInTime] = await Promise.all([
      program.stop(),
      new Promise((resolve) => setTimeout(resolve, saveMs)),
    ]);
    if (!isInTime) shell.say(`${name} did not end within ${devKillAfterMs} ms of SIGTERM, and was killed.\n`);
  }
  return exitCode.fine;
}

/** `tsconfig.json` and the files that it extends. tsx reads them when it starts, so in the standby. */
function tsconfigFiles(): Set<string> {
  const files = new Set([absolute('tsconfig.json')]);
  for (const file of files)
    try {
      // The file may have comments, so it is no JSON.
      const bases = /"extends"\s*:\s*("[^"]*"|\[[^\]]*\])/.exec(readFileSync(file, 'utf8'))?.[1];
      for (const base of bases?.match(/"[^"]*"/g) ?? [])
        files.add(createRequire(file).resolve(base.slice(1, -1)));
    } catch {
      // It is missing. Whoever needs it says so.
    }
  return files;
}

/** A package manager passes SIGTERM to the shell of its script, and a shell may end without passing it on. */
function endWithParent(): void {
  const parent = process.ppid;
  const check = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(check);
    process.kill(process.pid, 'SIGTERM');
  }, parentCheckMs).unref();
}

/** Found once, so that a page finds its node again after a restart, whatever other programs have ended meanwhile. */
async function firstFree(from: number): Promise<number> {
  for (let port = from; port < Math.min(from + devPortsMax, 65_536); port += 1) {
    const server = createServer();
    const free = await new Promise<number | undefined>((resolve) => {
      server.once('error', () => resolve(undefined));
      server.listen(port, '127.0.0.1', () => {
        const taken = (server.address() as AddressInfo).port;
        server.close(() => resolve(taken));
      });
    });
    if (free !== undefined) return free;
  }
  throw new Failure(`No port is free from ${from} on: name another one with --port.`, exitCode.mistake);
}
