// Runs a third-party server with its output in a file, so that reading the output costs the benchmark nothing.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { pollUntil } from './poll.ts';

export interface ServerCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  readonly logFile: string;
}

const logTailChars = 4_000;

/**
 * Starts a server that ends with this process, and resolves when `isReady` returns true.
 * @throws an error with the end of the server's log, as soon as the server exits or the wait times out.
 */
export async function startServer(
  { program, args, env, logFile }: ServerCommand,
  isReady: () => boolean | Promise<boolean>,
): Promise<ChildProcess> {
  const log = openSync(logFile, 'w');
  const server = spawn(program, args, { env, stdio: ['ignore', log, log] });
  closeSync(log);
  const kill = (): void => void server.kill('SIGKILL');
  process.once('exit', kill);
  server.once('close', () => process.off('exit', kill));
  try {
    await once(server, 'spawn');
    await pollUntil('the server to be ready', () => {
      const status = server.exitCode ?? server.signalCode;
      if (status !== null) throw new Error(`It exited with ${status}.`);
      return isReady();
    });
    return server;
  } catch (cause) {
    kill();
    const tail = readFileSync(logFile, 'utf8').slice(-logTailChars);
    throw new Error(`${program} failed to start. ${(cause as Error).message}\n${tail}`, { cause });
  }
}
