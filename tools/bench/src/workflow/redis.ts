// Runs a dedicated Redis server that syncs every write to disk before it replies, as PostgreSQL does.
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { startServer } from '../server-process.ts';

const finder = fileURLToPath(new URL('../../../servers/redis.mjs', import.meta.url));

export class RedisServer {
  readonly socketPath: string;
  readonly #process: ChildProcess;
  readonly #client: Redis;

  private constructor(process: ChildProcess, socketPath: string) {
    this.#process = process;
    this.socketPath = socketPath;
    this.#client = new Redis({ path: socketPath });
  }

  static async start(dir: string): Promise<RedisServer> {
    const { stdout } = spawnSync(process.execPath, [finder], { encoding: 'utf8' });
    const { folder, libraries = '', why } = JSON.parse(stdout) as Partial<Record<string, string>>;
    if (folder === undefined) throw new Error(`Redis is not available: ${why}.`);
    // The path of a Unix socket is limited to about 100 bytes, which `dir` may exceed.
    const socketDir = mkdtempSync(`${tmpdir()}/actor-redis-`);
    process.once('exit', () => rmSync(socketDir, { recursive: true, force: true }));
    const socketPath = `${socketDir}/redis.sock`;
    const args = [
      ...['--port', '0', '--unixsocket', socketPath, '--dir', dir, '--save', ''],
      ...['--appendonly', 'yes', '--appendfsync', 'always'],
      // Without rewrites, the size of the log is the number of bytes appended to it.
      ...['--auto-aof-rewrite-percentage', '0'],
    ];
    const env = { LD_LIBRARY_PATH: libraries };
    const command = { program: `${folder}/redis-server`, args, env, logFile: `${dir}/redis.log` };
    return new RedisServer(await startServer(command, () => existsSync(socketPath)), socketPath);
  }

  /** Returns the number of bytes that the server has appended to its log. */
  async walBytes(): Promise<number> {
    return Number(/^aof_current_size:(\d+)/m.exec(await this.#client.info('persistence'))?.[1]);
  }

  async stop(): Promise<void> {
    this.#client.disconnect();
    if (this.#process.kill()) await once(this.#process, 'exit');
  }
}
