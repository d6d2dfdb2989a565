// One PostgreSQL server with its data directory, as a primary or as a standby. The simulator uses it too.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, closeSync, openSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { pollUntil } from '../clock.ts';

/** The result of `findPostgres`. */
export interface Installation {
  readonly folder?: string;
  readonly libraries?: string;
  readonly user?: { readonly uid?: number; readonly gid?: number };
  readonly why?: string;
}

export interface ServerEnvironment {
  readonly binDir: string;
  readonly logFile: string;
  /** The options for a child process. Its `cwd` holds the sockets and data directories of all servers. */
  readonly options: Installation['user'] & { readonly cwd: string; readonly env: NodeJS.ProcessEnv };
}

/** Only processes crash, never the machine, so fsync is off. A crash still loses commits that weren't flushed. */
const settings = [
  ...['listen_addresses=', 'fsync=off', 'jit=off', 'shared_buffers=16MB', 'wal_writer_delay=10s'],
  ...['wal_keep_size=32MB', 'max_wal_size=64MB', 'wal_retrieve_retry_interval=200ms'],
];
const startTimeoutMs = 120_000;
const clientTimeoutMs = 600_000;

const finder = new URL('../../../servers/postgres.mjs', import.meta.url).href;
const { findPostgres } = (await import(finder)) as { readonly findPostgres: () => Installation };

/** Finds PostgreSQL, and gives `dir` to the user that runs it. */
export function serverEnvironment(dir: string, logFile: string): ServerEnvironment {
  const { folder, libraries = '', user, why } = findPostgres();
  if (folder === undefined) throw new TypeError(`This run needs PostgreSQL, but ${why}.`);
  if (user?.uid !== undefined && user.gid !== undefined) chownSync(dir, user.uid, user.gid);
  return {
    // A folder on the PATH may link to only some of the programs.
    binDir: dirname(realpathSync(join(folder, 'postgres'))),
    logFile,
    options: { ...user, cwd: dir, env: { PATH: process.env['PATH'], LD_LIBRARY_PATH: libraries } },
  };
}

export class PostgresProcess {
  readonly #environment: ServerEnvironment;
  readonly #dir: string;
  /** The number in the name of the Unix socket. The server opens no TCP port. */
  readonly #port: number;
  #child: ChildProcess | undefined;

  constructor(environment: ServerEnvironment, port: number) {
    this.#environment = environment;
    this.#dir = environment.options.cwd;
    this.#port = port;
  }

  get socket(): string {
    return join(this.#dir, `.s.PGSQL.${this.#port}`);
  }

  get #dataDir(): string {
    return join(this.#dir, `data-${this.#port}`);
  }

  urlOf(database: string): string {
    return `postgres:///${database}?host=${encodeURIComponent(this.#dir)}&port=${this.#port}&user=nemesis`;
  }

  async create(): Promise<void> {
    await this.#run('initdb', [
      '-U',
      'nemesis',
      '-A',
      'trust',
      '-E',
      'UTF8',
      '--locale=C',
      '--wal-segsize=1',
    ]);
  }

  /** Copies the primary's data, and configures this server as its standby. */
  async createAsStandbyOf(primary: PostgresProcess): Promise<void> {
    const source = ['-h', this.#dir, '-p', String(primary.#port), '-U', 'nemesis'];
    await this.#run('pg_basebackup', [...source, '--write-recovery-conf', '--checkpoint=fast']);
  }

  /** Resolves when the server accepts connections. */
  async start(moreSettings: readonly string[]): Promise<void> {
    const { binDir, logFile, options } = this.#environment;
    const all = [...settings, ...moreSettings].flatMap((setting) => ['-c', setting]);
    const args = ['-D', this.#dataDir, '-k', this.#dir, '-p', String(this.#port), ...all];
    const log = openSync(logFile, 'a');
    this.#child = spawn(join(binDir, 'postgres'), args, { ...options, stdio: ['ignore', log, log] });
    closeSync(log);
    await this.waitFor('select true as ok');
  }

  /** Stops the server. SIGINT is a fast shutdown, and SIGQUIT is a crash. */
  async stop(signal: 'SIGINT' | 'SIGQUIT'): Promise<void> {
    if (this.#child?.kill(signal)) await once(this.#child, 'exit');
  }

  async destroy(): Promise<void> {
    await this.stop('SIGQUIT');
    rmSync(this.#dataDir, { recursive: true, force: true });
  }

  /** Repeats a query until its first row has a true `ok`. Fails at once if the server exits by itself. */
  async waitFor(sql: string): Promise<void> {
    const failure = (what: string): Error =>
      new Error(`PostgreSQL ${what}:\n${readFileSync(this.#environment.logFile, 'utf8').slice(-4_000)}`);
    const isOk = async (): Promise<boolean> => {
      if (typeof this.#child?.exitCode === 'number' && !this.#child.killed) throw failure('exited');
      return (await this.query(sql).catch(() => []))[0]?.['ok'] === true;
    };
    if (!(await pollUntil(isOk, startTimeoutMs, 100))) throw failure(`did not confirm "${sql}"`);
  }

  async query(sql: string, database = 'postgres'): Promise<readonly pg.QueryResultRow[]> {
    const client = new pg.Client(this.urlOf(database));
    client.on('error', () => {});
    await client.connect();
    try {
      return (await client.query(sql)).rows;
    } finally {
      await client.end();
    }
  }

  /** Runs a client program, such as `pg_dump`. */
  async runClient(program: string, database: string, args: readonly string[]): Promise<void> {
    const { binDir, options } = this.#environment;
    const all = [`--dbname=${this.urlOf(database)}`, ...args];
    await promisify(execFile)(join(binDir, program), all, { ...options, timeout: clientTimeoutMs });
  }

  async #run(program: string, args: readonly string[]): Promise<void> {
    const { binDir, options } = this.#environment;
    await promisify(execFile)(join(binDir, program), ['-D', this.#dataDir, '--no-sync', ...args], options);
  }
}
