// A PostgreSQL server for one run. It can be stopped, crashed and restarted, and its clock can be changed.
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import { Pooler } from '../../../nemesis/dist/cluster/pooler.js';
import { PostgresProcess, serverEnvironment } from '../../../nemesis/dist/cluster/postgres-process.js';
import { Scratch } from '../../../nemesis/dist/cluster/scratch.js';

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

const settings = ['max_connections=60', 'allow_system_table_mods=on'];
/** PgBouncer would reject the nodes' login parameters, with an error that the fault proxies don't forward. */
const poolerSettings = ['ignore_startup_parameters = options, statement_timeout'];

const terminateNodesSql = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type = 'client backend' and application_name <> 'other'`;

export class DatabaseServer {
  readonly #scratch = new Scratch();
  readonly #logFile = join(this.#scratch.databaseDir, 'servers.log');
  readonly #process: PostgresProcess;
  readonly #pooler: Pooler | undefined;
  #isRunning = false;

  constructor({ hasPooler = false } = {}) {
    const environment = serverEnvironment(this.#scratch.databaseDir, this.#logFile);
    this.#process = new PostgresProcess(environment, 5432);
    this.#pooler = hasPooler ? new Pooler(environment, this.#process) : undefined;
  }

  /** The path of the Unix socket for the nodes, which is PgBouncer's if the run has a pooler. */
  get socket(): string {
    return (this.#pooler ?? this.#process).socket;
  }

  /** Creates and starts the server, with the adjustable clock and the simulation's tables. */
  async create(): Promise<void> {
    await this.#process.create();
    await this.start();
    await this.query(setupSql);
    await this.#pooler?.start(this.#logFile, poolerSettings);
  }

  /** Starts the server if it is stopped, and resolves when it accepts connections. */
  async start(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    await this.#process.start(settings);
  }

  /** Stops the server. SIGINT is a fast shutdown, and SIGQUIT simulates a crash. */
  stop(signal: 'SIGINT' | 'SIGQUIT'): Promise<void> {
    this.#isRunning = false;
    return this.#process.stop(signal);
  }

  /**
   * Simulates other programs that exhaust the server's connections and occasionally terminate those of the
   * nodes.
   */
  async exhaustConnections(forMs: number): Promise<void> {
    const others: pg.Client[] = [];
    for (const endMs = performance.now() + forMs; performance.now() < endMs;) {
      const other = new pg.Client(`${this.#process.urlOf('postgres')}&application_name=other`);
      other.on('error', () => {});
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
  query(text: string): Promise<readonly pg.QueryResultRow[]> {
    return this.#process.query(text);
  }

  async remove(): Promise<void> {
    await this.#pooler?.stop();
    await this.stop('SIGQUIT');
    await this.#scratch.remove();
  }
}
