// PgBouncer in transaction mode. It reaches the database through a proxy, which follows a failover.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, closeSync, existsSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pollUntil } from '../clock.ts';
import type { Database } from './database.ts';
import type { Installation, ServerEnvironment } from './postgres-process.ts';
import { Proxy } from './proxy.ts';

/** The numbers in the names of the Unix sockets. Those of the servers count from 1. */
const ports = { pooler: 60_001, primary: 60_002 };
const startTimeoutMs = 30_000;

const configIn = (dir: string): string => `
[databases]
* = host=${dir} port=${ports.primary}
[pgbouncer]
listen_addr =
listen_port = ${ports.pooler}
unix_socket_dir = ${dir}
pidfile = ${dir}/pgbouncer.pid
auth_type = trust
auth_file = ${dir}/roles.txt
pool_mode = transaction
server_login_retry = 1
`;

export class Pooler {
  readonly socket: string;
  readonly #options: ServerEnvironment['options'];
  readonly #proxy: Proxy;
  #child: ChildProcess | undefined;

  constructor({ options }: ServerEnvironment, database: Pick<Database, 'socket'>) {
    this.socket = join(options.cwd, `.s.PGSQL.${ports.pooler}`);
    this.#options = options;
    this.#proxy = new Proxy(() => ({ path: database.socket }));
  }

  async start(logFile: string, moreSettings: readonly string[] = []): Promise<void> {
    const finder = new URL('../../../servers/pgbouncer.mjs', import.meta.url).href;
    const { findPgBouncer } = (await import(finder)) as { readonly findPgBouncer: () => Installation };
    const { folder, libraries = '', why } = findPgBouncer();
    if (folder === undefined) throw new TypeError(`This run needs PgBouncer, but ${why}.`);
    const dir = this.#options.cwd;
    const primary = join(dir, `.s.PGSQL.${ports.primary}`);
    await this.#proxy.listen(primary);
    // PgBouncer may run as another user, who owns the directory.
    chmodSync(primary, 0o777);
    writeFileSync(join(dir, 'roles.txt'), '"nemesis" ""\n');
    writeFileSync(join(dir, 'pgbouncer.ini'), [configIn(dir), ...moreSettings, ''].join('\n'));
    const log = openSync(logFile, 'a');
    this.#child = spawn(join(folder, 'pgbouncer'), ['pgbouncer.ini'], {
      ...this.#options,
      env: { LD_LIBRARY_PATH: libraries },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    if (!(await pollUntil(() => existsSync(this.socket), startTimeoutMs, 20)))
      throw new Error(`PgBouncer did not start. See ${logFile}.`);
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGQUIT')) await once(this.#child, 'exit');
    this.#proxy.close();
  }
}
