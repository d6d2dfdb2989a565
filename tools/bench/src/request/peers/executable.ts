// Runs the executable of a peer for as long as this process lives.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { pollUntil } from '../../poll.ts';
import type { CartServer } from '../contender.ts';

const logMaxChars = 2_000;

/** Starts the executable with only the given environment, and resolves once `probe` gets a successful response. */
export async function startExecutable(
  [command, ...args]: readonly [string, ...string[]],
  env: Readonly<Record<string, string>>,
  probe: () => Promise<Response>,
): Promise<CartServer> {
  const child = spawn(command, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (bytes: Buffer) => (log = (log + bytes.toString()).slice(-logMaxChars)));
  process.once('exit', () => child.kill('SIGKILL'));
  await once(child, 'spawn');
  await pollUntil(`${command} to start`, async () => {
    if (child.exitCode !== null || child.signalCode !== null)
      throw new Error(`${command} exited during startup: ${log}`);
    const response = await probe().catch(() => undefined);
    await response?.body?.cancel();
    return response?.ok === true;
  });
  return {
    isSettled: () => true,
    counts: () => ({ loads: 0, loaded: 0, walBytes: 0 }),
    async shutDown() {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };
}
