/**
 * Runs the CLI in this process and its terminal. Only `@actor/serve` uses this entry point, to add its own commands.
 * @packageDocumentation
 */

import type { Launcher } from './launcher.ts';
import { run } from './run.ts';
import type { Screen, Shell } from './shell.ts';

export type { Launcher } from './launcher.ts';

const { env, stdin, stdout, stderr } = process;
let interruption: AbortController | undefined;

/** Takes over the signals at its first call, so that Ctrl-C still ends a command that doesn't watch for it. */
function watchInterruption(): AbortSignal {
  if (interruption === undefined) {
    interruption = new AbortController();
    const abort = (): void => interruption?.abort();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, abort);
  }
  return interruption.signal;
}

const screen: Screen = {
  get columns() {
    return stdout.columns;
  },
  get rows() {
    return stdout.rows;
  },
  hasColours: (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb',
  onKey: (listener) => {
    if (!stdin.isTTY) return () => {};
    const onData = (bytes: Buffer): void => {
      for (const key of bytes.toString()) listener(key);
    };
    stdin.setRawMode(true).on('data', onData);
    return () => stdin.off('data', onData).setRawMode(false).pause();
  },
  onResize: (listener) => {
    stdout.on('resize', listener);
    return () => stdout.off('resize', listener);
  },
};

function confirm(question: string): Promise<boolean> {
  stderr.write(`${question} [y/N] `);
  return new Promise((resolve) => {
    // The first `data` event holds the whole answer, because a terminal delivers input one line at a time.
    const onLine = (line?: Buffer): void => {
      stdin.off('data', onLine).off('end', onLine).pause();
      resolve(/^y(es)?$/i.test(line?.toString().trim() ?? ''));
    };
    stdin.on('data', onLine).on('end', onLine).resume();
    watchInterruption().addEventListener('abort', () => onLine(), { once: true });
  });
}

const shell: Shell = {
  env,
  get signal() {
    return watchInterruption();
  },
  screen: stdout.isTTY ? screen : undefined,
  print: (text) => void stdout.write(text),
  printError: (text) => void stderr.write(text),
  confirm: stdin.isTTY && stderr.isTTY ? confirm : undefined,
};

/**
 * Runs the command in `process.argv`, and sets the exit code if it fails.
 * @experimental
 */
export async function runCli(launcher: Launcher): Promise<void> {
  // Stop when the reader of a pipe, such as `head`, closes it.
  stdout.on('error', () => interruption?.abort());
  const code = await run(process.argv.slice(2), shell, { launcher });
  if (code !== 0) process.exitCode = code;
}
