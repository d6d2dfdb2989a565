// A PostgreSQL server for one run. It can be stopped, crashed and restarted, and its clock can be changed.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';

/** The result of `findPostgres`. */
interface PostgresInstallation {
  readonly folder?: string;
  readonly libraries?: string;
  readonly user?: { readonly uid?: number; readonly gid?: number };
  readonly why?: string;
}

/**
 * SQL that offsets the server's clock by a value from a table, because the system clock is shared with other
 * programs. It also creates the application's own tables.
 */
const setupSql = `
  alter function pg_catalog.clock_timestamp() rename to system_clock;
  alter function pg_catalog.now() rename to system_now;
  create schema sim;
  create table sim.clock (ahead interval not null);
  insert into sim.clock values ('0');
  create function pg_catalog.clock_timestamp() returns timestamptz language sql volatile
    as 'select pg_catalog.system_clock() + (select ahead from sim.clock)';
  create function pg_catalog.now() returns timestamptz language sql stable
    as 'select pg_catalog.system_now() + (select ahead from sim.clock)';
  create table sim.written (key text not null, value bigint not null);
  create table sim.entry (account text not null, kind text not null, transfer integer not null);
  create table sim.seat (buyer text not null, seat integer primary key);
  create table sim.sale (buyer text not null, id integer not null, position serial);
  create table sim.rejection (rate float not null);
  insert into sim.rejection values (0);
  create function sim.reject() returns trigger language plpgsql as $$ begin
    if random() < (select rate from sim.rejection) then raise 'This write is rejected on purpose.'; end if;
    return new;
  end $$`;

/**
 * The server settings. The machine never crashes, so fsync is off. A server crash loses commits that didn't
 * ask to be flushed.
 */
const settings = [
  ...['listen_addresses=', 'fsync=off', 'jit=off', 'max_connections=60', 'wal_writer_delay=10s'],
  'allow_system_table_mods=on',
];

const finder = new URL('../../../servers/postgres.mjs', import.meta.url).href;
const { findPostgres } = (await import(finder)) as { readonly findPostgres: () => PostgresInstallation };
const { folder = '', libraries = '', user, why } = findPostgres();

const terminateNodesSql = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type = 'client backend' and application_name <> 'other'`;

/**
 * A shell script that stops the server and removes its files when its stdin closes, even if the simulation is
 * killed.
 */
const cleanupScript = `read _; for file in data/postmaster.pid pgbouncer.pid; do [ -f "$1/$file" ] && kill -QUIT "$(head -n 1 "$1/$file")"; done; until rm -rf "$1"; do sleep 1; done`;

export class DatabaseServer {
  readonly dir: string = mkdtempSync(join(tmpdir(), 'actor-sim-'));
  readonly #guard = spawn('sh', ['-c', cleanupScript, 'guard', this.dir], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  #process: ChildProcess | undefined;

  /** @throws TypeError if PostgreSQL is not available. */
  constructor() {
    if (why !== undefined) throw new TypeError(`The simulation needs PostgreSQL: ${why}`);
    if (user?.uid !== undefined && user.gid !== undefined) chownSync(this.dir, user.uid, user.gid);
    const how = ['-U', 'sim', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync'];
    const { status, stderr } = spawnSync(join(folder, 'initdb'), ['-D', this.#data, ...how], {
      ...this.#options,
      encoding: 'utf8',
    });
    if (status !== 0) throw new Error(`initdb failed: ${stderr}`);
  }

  /** The path of the server's Unix socket. */
  get socket(): string {
    return join(this.dir, '.s.PGSQL.5432');
  }

  /** Starts the server, and resolves when it accepts connections. */
  async start(): Promise<void> {
    if (this.#process !== undefined) return;
    const all = [...settings, `unix_socket_directories=${this.dir}`].flatMap((one) => ['-c', one]);
    const server = spawn(join(folder, 'postgres'), ['-D', this.#data, ...all], {
      ...this.#options,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = server;
    let output = '';
    await new Promise<void>((resolve, reject) => {
      server.stderr.on('data', (data) => {
        output = `${output}${data}`.slice(-10_000);
        if (output.includes('ready to accept')) resolve();
      });
      server.once('exit', () => reject(new Error(`PostgreSQL exited: ${output}`)));
    });
  }

  /** Installs the adjustable clock and the simulation's tables. */
  async installFixtures(): Promise<void> {
    await this.query(setupSql);
  }

  /** Stops the server. SIGINT is a fast shutdown, and SIGQUIT simulates a crash. */
  async stop(signal: 'SIGINT' | 'SIGQUIT'): Promise<void> {
    const server = this.#process;
    this.#process = undefined;
    if (server === undefined || server.exitCode !== null) return;
    server.kill(signal);
    await once(server, 'exit');
  }

  /**
   * Simulates other programs that exhaust the server's connections and occasionally terminate those of the
   * nodes.
   */
  async exhaustConnections(forMs: number): Promise<void> {
    const others: pg.Client[] = [];
    for (const endMs = performance.now() + forMs; performance.now() < endMs;) {
      const other = this.#client('other');
      try {
        await other.connect();
        others.push(other);
        if (others.length % 10 === 0) await other.query(terminateNodesSql);
      } catch {
        await pause(50);
      }
    }
    await Promise.all(others.map((other) => other.end().catch(() => {})));
  }

  /** Moves the server's clock. This fails while the server is down or has no free connection. */
  async setClock(byMs: number): Promise<void> {
    await this.query(`update sim.clock set ahead = ahead + interval '${byMs} ms'`);
  }

  /** Makes the server reject this fraction of the collection items, and so the writes that contain them. */
  async rejectItems(rate: number): Promise<void> {
    await this.query(`update sim.rejection set rate = ${rate}`);
    if (rate === 0) return;
    for (const { schemaname } of await this.query(
      "select schemaname from pg_tables where tablename = 'entity_item'",
    ))
      await this.query(
        `create trigger reject before insert on ${String(schemaname)}.entity_item for each row execute function sim.reject()`,
      );
  }

  /** Runs one statement and returns its rows. */
  async query(text: string): Promise<readonly pg.QueryResultRow[]> {
    const client = this.#client('simulation');
    await client.connect();
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  }

  async remove(): Promise<void> {
    await this.stop('SIGQUIT');
    this.#guard.stdin.end();
    rmSync(this.dir, { recursive: true, force: true });
  }

  #client(name: string): pg.Client {
    const client = new pg.Client({
      host: this.dir,
      user: 'sim',
      database: 'postgres',
      application_name: name,
    });
    client.on('error', () => {});
    return client;
  }

  get #data(): string {
    return join(this.dir, 'data');
  }

  get #options() {
    const { PATH } = process.env;
    return { ...user, cwd: this.dir, env: { PATH, LD_LIBRARY_PATH: libraries } };
  }
}
