// Generates applications with the packed command, and runs them. The applications share one install, but each
// sees only its own dependencies.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, afterEach, beforeAll, vi } from 'vitest';
import { Program, type StartOptions } from '../../../tools/program.ts';
import { run } from '../../../tools/release/packing.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { root } from '../../../tools/workspace.ts';
import type { Feature } from '../src/arguments.ts';
import { type Image, linkPackages, readManifest, type Variables } from './containers.int.ts';
import { generate, installTarballs } from './installs.int.ts';

export interface RunningApp {
  readonly program: Program;
  readonly url: string;
  readonly env: Variables;
}

export const kill = (nodes: readonly RunningApp[]): Promise<unknown> =>
  Promise.all(nodes.map(({ program }) => program.end('SIGKILL')));

export class GeneratedApps {
  readonly scratch: string = mkdtempSync(join(tmpdir(), 'actor-programs-'));
  readonly installed: string = join(this.scratch, 'install/node_modules');
  /** The connection string of the test database, or undefined if PostgreSQL is not installed. */
  databaseUrl: string | undefined;
  readonly #programs: Program[] = [];
  #postgres: ChildProcess | undefined;

  /** Registers the hooks that generate the variants before the file's tests, and clean up after them. */
  constructor(
    variants: Readonly<Record<string, readonly Feature[]>>,
    install: (scratch: string) => void = installTarballs,
  ) {
    // The setup installs packages from a registry.
    vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });
    beforeAll(async () => {
      const server = spawn(process.execPath, [join(root, 'tools/postgres-server.mjs')]);
      this.#postgres = server;
      const started = once(createInterface(server.stdout), 'line');
      install(this.scratch);
      this.#generate(variants);
      const [line] = (await started) as [string];
      const { connectionString, error } = JSON.parse(line) as Partial<Record<string, string>>;
      if (error !== undefined) throw new Error(error);
      this.databaseUrl = connectionString;
    });
    afterEach(() => Promise.all(this.#programs.splice(0).map((program) => program.end())));
    afterAll(async () => {
      this.#postgres?.stdin?.end();
      if (this.#postgres?.exitCode === null) await once(this.#postgres, 'exit');
      rmSync(this.scratch, { recursive: true, force: true });
    });
  }

  folderOf(name: string): string {
    return join(this.scratch, name);
  }

  /** Switches to a new database, in which no killed node of an earlier test still holds a lease. */
  useNewDatabase(name: string): void {
    if (this.databaseUrl === undefined) return;
    const script = `const client = new (require('pg').Client)(process.argv[1]);
      client.connect().then(() => client.query('create database ${name}')).finally(() => client.end());`;
    run(this.folderOf('install'), process.execPath, '-e', script, this.databaseUrl);
    this.databaseUrl = this.databaseUrl.replace(/\w+\?/, `${name}?`);
  }

  /** Starts a process that is stopped after the test. It inherits no settings. */
  launch({ env, ...options }: StartOptions, ...args: readonly string[]): Program {
    const baseEnv = { PATH: process.env['PATH'], DATABASE_URL: this.databaseUrl };
    const program = new Program({ ...options, env: { ...baseEnv, ...env } }, ...args);
    this.#programs.push(program);
    return program;
  }

  /** Starts an application on free loopback ports, and waits until it listens. */
  async start(image: Image, changes: Variables = {}, ...args: readonly string[]): Promise<RunningApp> {
    const [PORT = '', ADMIN_PORT = '', NODE_PORT = ''] = (await freePorts(3)).map(String);
    const loopback = { HTTP_HOST: '127.0.0.1', NODE_HOST: '127.0.0.1' };
    const env = { ...image.env, PORT, ADMIN_PORT, NODE_PORT, ...changes, ...loopback };
    const program = this.launch({ ...image, env }, ...args);
    const url = `http://127.0.0.1:${env.PORT}`;
    await program.says(`is listening on ${url}`);
    return { program, url, env };
  }

  /** Runs a package script without a shell, so that it can't rely on what cmd.exe lacks. */
  runScript(name: string, script: string, ...args: readonly string[]): string {
    const folder = this.folderOf(name);
    const path = `PATH=${join(folder, 'node_modules/.bin')}:${process.env['PATH']}`;
    const commands = readManifest(folder).scripts[script]?.split(' && ') ?? [];
    return commands.map((command) => run(folder, 'env', path, ...command.split(' '), ...args)).join('');
  }

  /** Leaves the application with the packages of a production install. */
  removeDevDependencies(name: string): void {
    const folder = this.folderOf(name);
    for (const entry of Object.keys(readManifest(folder).devDependencies))
      unlinkSync(join(folder, 'node_modules', entry));
  }

  #generate(variants: Readonly<Record<string, readonly Feature[]>>): void {
    for (const [name, features] of Object.entries(variants)) {
      generate(this.scratch, name, features);
      const { dependencies, devDependencies } = readManifest(this.folderOf(name));
      const names = ['.bin', ...Object.keys({ ...dependencies, ...devDependencies })];
      linkPackages(this.folderOf(name), names, this.installed);
    }
  }
}
