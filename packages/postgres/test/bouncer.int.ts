// Runs PgBouncer in transaction mode in front of the test server, so that each transaction may use a different
// connection. BEHIND=pgbouncer makes that the default for every test server.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

interface Found {
  readonly folder?: string;
  readonly libraries?: string;
  readonly why?: string;
}

export const isBouncerWanted = process.env['BEHIND'] === 'pgbouncer';
const finder = fileURLToPath(new URL('../../../tools/servers/pgbouncer.mjs', import.meta.url));
let found: Found | undefined;

/** Looks for PgBouncer on first use, because the search may download it. */
function find(): Found {
  found ??= JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as Found;
  return found;
}

/** Returns whether PgBouncer is available, and warns if it isn't. */
export function hasBouncer(): boolean {
  const { folder, why } = find();
  if (folder === undefined) console.warn(`\n  !! The tests behind PgBouncer are SKIPPED: ${why}.\n`);
  return folder !== undefined;
}

/** PgBouncer rejects a role that is not in its auth file, so this lists every role with which a test logs in. */
const loginRoles = ['shop', 'clerk', 'guest', 'keeper', 'visitor', 'writer', 'legacy', 'abroad'];

export class Bouncer {
  readonly #dir: string;
  readonly #user: { readonly uid: number; readonly gid: number } | undefined;
  #process: ChildProcess | undefined;

  /** @param dir - The directory of the server's socket. */
  constructor(dir: string, user: { readonly uid: number; readonly gid: number } | undefined) {
    this.#dir = dir;
    this.#user = user;
  }

  /** The directory of PgBouncer's socket. */
  get socketDir(): string {
    return join(this.#dir, 'bouncer');
  }

  async start(): Promise<void> {
    if (this.#process !== undefined) return;
    mkdirSync(this.socketDir);
    const config = join(this.socketDir, 'pgbouncer.ini');
    const roles = join(this.socketDir, 'roles.txt');
    writeFileSync(config, this.#config);
    writeFileSync(roles, loginRoles.map((role) => `"${role}" ""\n`).join(''));
    if (this.#user !== undefined)
      for (const path of [this.socketDir, config, roles]) chownSync(path, this.#user.uid, this.#user.gid);
    const { folder, libraries } = find();
    const bouncer = spawn(join(folder ?? '', 'pgbouncer'), [config], {
      ...this.#user,
      cwd: this.socketDir,
      env: { LD_LIBRARY_PATH: libraries },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = bouncer;
    let stderr = '';
    await new Promise<void>((resolve, reject) => {
      bouncer.stderr.on('data', (data) => {
        stderr += data;
        if (stderr.includes('process up')) resolve();
      });
      bouncer.once('exit', () => reject(new Error(`PgBouncer exited: ${stderr}`)));
    });
  }

  async stop(): Promise<void> {
    const bouncer = this.#process;
    if (bouncer === undefined || bouncer.exitCode !== null) return;
    bouncer.kill('SIGQUIT');
    await once(bouncer, 'exit');
  }

  get #config(): string {
    return `
[databases]
* = host=${this.#dir}
[pgbouncer]
listen_addr =
listen_port = 5432
unix_socket_dir = ${this.socketDir}
auth_type = trust
auth_file = ${this.socketDir}/roles.txt
pool_mode = transaction
default_pool_size = 10
server_login_retry = 0.1
query_wait_timeout = 1
`;
  }
}
