// Runs a real PostgreSQL server for tests, on a Unix socket in its own directory. tools/servers/postgres.mjs finds or
// fetches the binaries. Tests can stop and crash the server.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import pg from 'pg';

import { Bouncer, hasBouncer, isBouncerWanted } from './bouncer.int.ts';

const finder = fileURLToPath(new URL('../../../tools/servers/postgres.mjs', import.meta.url));
const found = JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as {
  readonly folder?: string;
  readonly libraries?: string;
  readonly user?: { readonly uid: number; readonly gid: number };
  readonly why?: string;
};
const { folder = '', libraries = '', user } = found;

/** Whether PostgreSQL is available. Tests that need it are reported as skipped otherwise. */
export const hasPostgres: boolean = found.folder !== undefined && (!isBouncerWanted || hasBouncer());
if (found.folder === undefined)
  console.warn(`\n  !! The tests against a real PostgreSQL are SKIPPED: ${found.why}.\n`);

/** Whether pg_dump and pg_restore are available. Some PostgreSQL packages lack them. */
export const hasDump: boolean =
  hasPostgres && ['pg_dump', 'pg_restore'].every((name) => existsSync(join(folder, name)));

/** Server settings for tests, which need neither durability nor JIT compilation. */
const settings = ['listen_addresses=', 'fsync=off', 'jit=off', 'max_connections=50'];

/**
 * Returns statements that copy a database, like restoring a backup to the same server. They first close
 * PgBouncer's connections.
 */
export const copyDatabaseSql = (from: string, to: string): readonly string[] => [
  `select pg_terminate_backend(pid) from pg_stat_activity where datname = '${from}'`,
  `create database ${to} template ${from}`,
];

export class PostgresServer {
  readonly dir = mkdtempSync(join(tmpdir(), 'actor-pg-'));
  readonly #bouncer: Bouncer | undefined;
  #process: ChildProcess | undefined;

  /** @param origin - A stopped server whose data directory is copied. */
  constructor(origin?: PostgresServer, { isBehindBouncer = isBouncerWanted } = {}) {
    this.#bouncer = isBehindBouncer ? new Bouncer(this.dir, user) : undefined;
    if (user !== undefined) chownSync(this.dir, user.uid, user.gid);
    if (origin !== undefined) {
      const { status, stderr } = spawnSync('cp', ['-a', origin.#data, this.#data], { encoding: 'utf8' });
      if (status !== 0) throw new Error(`failed to copy the data directory: ${stderr}`);
      return;
    }
    const how = ['-U', 'shop', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync'];
    this.#runProgram('initdb', '-D', this.#data, ...how);
  }

  get connectionString(): string {
    const dir = this.#bouncer?.socketDir ?? this.dir;
    return `postgres:///postgres?host=${encodeURIComponent(dir)}&user=shop`;
  }

  /** Starts the server, and resolves when it accepts connections. */
  async start(...more: readonly string[]): Promise<void> {
    const all = [...settings, `unix_socket_directories=${this.dir}`, ...more].flatMap((one) => ['-c', one]);
    const server = spawn(join(folder, 'postgres'), ['-D', this.#data, ...all], {
      ...this.#options,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = server;
    await this.#waitForOutput(server, 'ready to accept');
    await this.#bouncer?.start();
  }

  #waitForOutput(server: ChildProcess, what: string): Promise<void> {
    let output = '';
    return new Promise<void>((resolve, reject) => {
      server.stderr?.on('data', (data) => {
        output += data;
        if (output.includes(what)) resolve();
      });
      server.once('exit', () => reject(new Error(`PostgreSQL exited: ${output}`)));
    });
  }

  /** Starts the server in read-only mode, as a standby that has no primary. */
  async startAsStandby(...more: readonly string[]): Promise<void> {
    const file = join(this.#data, 'standby.signal');
    writeFileSync(file, '');
    if (user !== undefined) chownSync(file, user.uid, user.gid);
    await this.start(...more);
  }

  /** Replaces another server by starting as a standby on its socket and being promoted. */
  async takeOver(from: PostgresServer): Promise<void> {
    await this.startAsStandby(`unix_socket_directories=${from.dir}`);
    const server = this.#process;
    if (server === undefined) return;
    const isPromoted = this.#waitForOutput(server, 'ready to accept connections');
    this.#runProgram('pg_ctl', 'promote', '--no-wait', '-D', this.#data);
    await isPromoted;
  }

  /** Stops the server. SIGINT is a fast shutdown, and SIGQUIT simulates a crash. */
  async stop(signal: 'SIGINT' | 'SIGQUIT' = 'SIGINT'): Promise<void> {
    const server = this.#process;
    this.#process = undefined;
    if (server === undefined || server.exitCode !== null) return;
    server.kill(signal);
    await once(server, 'exit');
  }

  async remove(): Promise<void> {
    await Promise.all([this.stop(), this.#bouncer?.stop()]);
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** Runs statements in the database `postgres`, one after the other. */
  async execute(...statements: readonly string[]): Promise<void> {
    const client = new pg.Client({ connectionString: this.connectionString });
    await client.connect();
    try {
      for (const text of statements) await client.query(text);
    } finally {
      await client.end();
    }
  }

  /** Runs a PostgreSQL client program against this server. */
  run(program: string, ...given: readonly string[]): void {
    this.#runProgram(program, '-h', this.dir, '-U', 'shop', ...given);
  }

  #runProgram(program: string, ...given: readonly string[]): void {
    const { status, stderr } = spawnSync(join(folder, program), given, {
      ...this.#options,
      encoding: 'utf8',
    });
    if (status !== 0) throw new Error(`${program} failed: ${stderr}`);
  }

  get #data(): string {
    return join(this.dir, 'data');
  }

  get #options() {
    const { PATH } = process.env;
    return { ...user, cwd: this.dir, env: { PATH, LD_LIBRARY_PATH: libraries } };
  }
}
