// The database of a run: a primary, and a synchronous standby if the run has failovers.
import { setTimeout as sleep } from 'node:timers/promises';
import { PostgresProcess, type ServerEnvironment } from './postgres-process.ts';

const terminateWaitingCommitsSql = `select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'`;

export class Database {
  readonly #environment: ServerEnvironment;
  readonly #hasStandby: boolean;
  readonly #settings: readonly string[];
  #serverCount = 0;
  #primary: PostgresProcess;
  #standby: PostgresProcess;

  constructor(environment: ServerEnvironment, hasStandby: boolean) {
    this.#environment = environment;
    this.#hasStandby = hasStandby;
    this.#settings = hasStandby ? ['synchronous_standby_names=*'] : [];
    this.#primary = this.#newServer();
    this.#standby = this.#newServer();
  }

  /** The socket of the current primary. */
  get socket(): string {
    return this.#primary.socket;
  }

  async start(): Promise<void> {
    await this.#primary.create();
    await this.#primary.start(this.#settings);
    if (this.#hasStandby) await this.#startStandby();
  }

  async restart(signal: 'SIGINT' | 'SIGQUIT', downMs: number): Promise<void> {
    await this.#primary.stop(signal);
    await sleep(downMs);
    await this.#primary.start(this.#settings);
  }

  /** Destroys the primary, promotes the standby, and gives it a new standby. */
  async failOver(downMs: number): Promise<void> {
    await this.#primary.destroy();
    await sleep(downMs);
    await this.#promote();
  }

  /**
   * Fails over to a standby that has been away. Meanwhile, the connections of waiting commits are ended, which makes
   * their writes visible on the primary although the standby never gets them.
   */
  async failOverToStaleStandby(awayMs: number): Promise<void> {
    await this.#standby.stop('SIGINT');
    for (let round = 0; round < 4; round += 1) {
      await sleep(awayMs / 4);
      await this.#primary.query(terminateWaitingCommitsSql);
    }
    await this.#primary.destroy();
    await this.#standby.start(this.#settings);
    await this.#promote();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#primary.stop('SIGQUIT'), this.#standby.stop('SIGQUIT')]);
  }

  async #promote(): Promise<void> {
    await this.#standby.query('select pg_promote(wait => false)');
    await this.#standby.waitFor('select not pg_is_in_recovery() as ok');
    this.#primary = this.#standby;
    this.#standby = this.#newServer();
    await this.#startStandby();
  }

  async #startStandby(): Promise<void> {
    await this.#standby.createAsStandbyOf(this.#primary);
    await this.#standby.start(this.#settings);
    await this.#primary.waitFor(`select true as ok from pg_stat_replication where sync_state = 'sync'`);
  }

  #newServer(): PostgresProcess {
    this.#serverCount += 1;
    return new PostgresProcess(this.#environment, this.#serverCount);
  }
}
