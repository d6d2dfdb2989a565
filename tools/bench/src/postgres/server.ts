// Runs a dedicated PostgreSQL server for a contender.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const serverScript = fileURLToPath(new URL('../../../postgres-server.mjs', import.meta.url));

type Lines = AsyncIterator<string, unknown>;

/** Waits for the result of a start or restart. */
async function readConnectionString(lines: Lines): Promise<string> {
  const line = await lines.next();
  if (line.done === true) throw new Error('PostgreSQL has exited.');
  const { connectionString, error, why } = JSON.parse(line.value) as Partial<Record<string, string>>;
  if (connectionString === undefined) throw new Error(error ?? `PostgreSQL is not available: ${why}.`);
  return connectionString;
}

export class Server {
  readonly connectionString: string;
  readonly #process: ChildProcess;
  readonly #lines: Lines;

  private constructor(process: ChildProcess, lines: Lines, connectionString: string) {
    this.#process = process;
    this.#lines = lines;
    this.connectionString = connectionString;
  }

  static async start(dir: string): Promise<Server> {
    // When this process is root, the server runs as another user and needs access to the directory.
    await chmod(dir, 0o755);
    const server = spawn(process.execPath, [serverScript, dir], { stdio: ['pipe', 'pipe', 'inherit'] });
    const lines = createInterface(server.stdout)[Symbol.asyncIterator]();
    return new Server(server, lines, await readConnectionString(lines));
  }

  /** Restarts the server, and resolves when it accepts connections again, including after crash recovery. */
  async restart(how: { readonly downMs: number; readonly isCrash: boolean }): Promise<void> {
    this.#process.stdin?.write(`${JSON.stringify(how)}\n`);
    await readConnectionString(this.#lines);
  }

  async stop(): Promise<void> {
    if (this.#process.exitCode !== null) return;
    const exited = once(this.#process, 'exit');
    this.#process.stdin?.end();
    await exited;
  }
}
