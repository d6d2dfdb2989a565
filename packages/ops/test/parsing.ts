import type { AdminClient, EndpointAddress } from '../src/cli/admin-client.ts';
import { run } from '../src/cli/run.ts';
import { CliError, type Shell } from '../src/cli/shell.ts';

/** Runs a command until it would connect, and returns its address or its usage error. */
export async function parse(args: readonly string[], env: Shell['env'] = {}) {
  const result: { address?: EndpointAddress; stderr: string } = { stderr: '' };
  const printError = (text: string) => void (result.stderr += text);
  const shell = { env, screen: undefined, signal: new AbortController().signal, print() {}, printError };
  const connect = (address: EndpointAddress): AdminClient => {
    result.address = address;
    throw new CliError('parsed', 0);
  };
  const code = await run(args, shell, { connect });
  return { code, ...result };
}
