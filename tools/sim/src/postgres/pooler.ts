// PgBouncer in transaction mode, between the nodes' fault proxies and the server of one run.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const port = 6432;
const startTimeoutMs = 30_000;

// PgBouncer would reject the nodes' login parameters, with an error that the fault proxies don't forward.
const configIn = (dir: string): string => `
[databases]
* = host=${dir} port=5432
[pgbouncer]
listen_addr =
listen_port = ${port}
unix_socket_dir = ${dir}
pidfile = ${dir}/pgbouncer.pid
auth_type = trust
auth_file = ${dir}/roles.txt
pool_mode = transaction
server_login_retry = 1
ignore_startup_parameters = options, statement_timeout
`;

type Installation = Partial<Record<'folder' | 'libraries' | 'why', string>>;

export class Pooler {
  readonly socket: string;
  readonly #dir: string;
  #process: ChildProcess | undefined;

  /** @param dir - The directory of the server's socket. PgBouncer runs as its owner. */
  constructor(dir: string) {
    this.#dir = dir;
    this.socket = join(dir, `.s.PGSQL.${port}`);
  }

  async start(): Promise<void> {
    const finder = new URL('../../../servers/pgbouncer.mjs', import.meta.url).href;
    const { findPgBouncer } = (await import(finder)) as { readonly findPgBouncer: () => Installation };
    const { folder, libraries = '', why } = findPgBouncer();
    if (folder === undefined) throw new TypeError(`The simulation needs PgBouncer: ${why}`);
    const cwd = this.#dir;
    writeFileSync(join(cwd, 'roles.txt'), '"sim" ""\n');
    writeFileSync(join(cwd, 'pgbouncer.ini'), configIn(cwd));
    const { uid, gid } = statSync(cwd);
    const options = { cwd, uid, gid, env: { LD_LIBRARY_PATH: libraries }, stdio: 'ignore' } as const;
    this.#process = spawn(join(folder, 'pgbouncer'), ['pgbouncer.ini'], options);
    for (const untilMs = performance.now() + startTimeoutMs; !existsSync(this.socket); await pause(20))
      if (performance.now() > untilMs) throw new Error('PgBouncer did not start.');
  }

  async stop(): Promise<void> {
    if (this.#process?.kill('SIGQUIT')) await once(this.#process, 'exit');
  }
}
