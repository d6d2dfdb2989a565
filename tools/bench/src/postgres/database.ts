// A dedicated PostgreSQL server, with a connection through which the benchmark observes it.
import pg from 'pg';
import { Server } from './server.ts';

export class Database {
  readonly #server: Server;
  readonly #client: pg.Client;

  private constructor(server: Server, client: pg.Client) {
    this.#server = server;
    this.#client = client;
  }

  static async start(dir: string): Promise<Database> {
    const server = await Server.start(dir);
    const client = new pg.Client({ connectionString: server.connectionString });
    await client.connect();
    return new Database(server, client);
  }

  get connectionString(): string {
    return this.#server.connectionString;
  }

  async rows(query: string): Promise<readonly Record<string, unknown>[]> {
    return (await this.#client.query<Record<string, unknown>>(query)).rows;
  }

  /** Returns true if `select from ${source}` finds no row. */
  async isEmpty(source: string): Promise<boolean> {
    return (await this.#client.query(`select from ${source} limit 1`)).rows.length === 0;
  }

  /** Returns the number of bytes that the server has appended to its write-ahead log. */
  async walBytes(): Promise<number> {
    const { rows } = await this.#client.query<{ bytes: string }>(
      `select pg_current_wal_insert_lsn() - '0/0' as bytes`,
    );
    return Number(rows[0]?.bytes);
  }

  async stop(): Promise<void> {
    await this.#client.end();
    await this.#server.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
