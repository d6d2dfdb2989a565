// Runs the CLI in the test's process.

import { run } from '../src/cli/run.ts';

/** Returns a function that runs a command line. Without `answer`, the command has no terminal to ask on. */
export const commandsFor =
  (url: string) =>
  async (line: string, as = 'ann', answer?: boolean) => {
    const captured = { out: '', stderr: '' };
    const code = await run(line.split(' '), {
      env: { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: as },
      signal: new AbortController().signal,
      screen: undefined,
      print: (text) => void (captured.out += text),
      printError: (text) => void (captured.stderr += text),
      confirm: answer === undefined ? undefined : async () => answer,
    });
    return { code, ...captured };
  };
