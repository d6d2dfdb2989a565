// Connects the commands to the real process and terminal.

import type { Launcher } from './launcher.ts';
import { run } from './run.ts';
import type { Screen, Shell } from './shell.ts';

const { env, stdin, stdout, stderr } = process;

/**
 * Runs the command in `process.argv`, and sets the exit code if it fails.
 * @experimental
 */
export async function runCli(launcher: Launcher): Promise<void> {
  const interruption = new AbortController();
  const abort = (): void => interruption.abort();
  // Stop when the reader of a pipe, such as `head`, closes it.
  stdout.on('error', abort);
  let handlesSignals = false;
  const shell: Shell = {
    env,
    // The first read takes over the signals, so that Ctrl-C still ends a command that doesn't watch for it.
    get signal() {
      if (!handlesSignals) for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, abort);
      handlesSignals = true;
      return interruption.signal;
    },
    screen: stdout.isTTY ? screen : undefined,
    print: (text) => void stdout.write(text),
    printError: (text) => void stderr.write(text),
    confirm: stdin.isTTY && stderr.isTTY ? (question) => confirm(question, shell.signal) : undefined,
  };
  const code = await run(process.argv.slice(2), shell, { launcher });
  if (code !== 0) process.exitCode = code;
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

function confirm(question: string, signal: AbortSignal): Promise<boolean> {
  stderr.write(`${question} [y/N] `);
  return new Promise((resolve) => {
    // The first `data` event holds the whole answer, because a terminal delivers input one line at a time.
    const onLine = (line?: Buffer): void => {
      stdin.off('data', onLine).off('end', onLine).pause();
      resolve(/^y(es)?$/i.test(line?.toString().trim() ?? ''));
    };
    stdin.on('data', onLine).on('end', onLine).resume();
    signal.addEventListener('abort', () => onLine(), { once: true });
  });
}
