// Parses the arguments of a command that has one operand and at most one flag.

import { parseArgs } from 'node:util';
import { exitWithError } from '../exit.ts';

/** Returns the operand and whether the flag is given. For any other arguments, it prints the usage and exits. */
export function readOperand(args: string[], usage: string, flag?: string): [string, boolean] {
  const { positionals, tokens } = parseArgs({ args, strict: false, tokens: true });
  const options = tokens.filter((token) => token.kind === 'option');
  const unknown = options.find(({ name, value }) => name !== flag || value !== undefined);
  const [operand] = positionals;
  if (operand !== undefined && positionals.length === 1 && unknown === undefined)
    return [operand, options.length > 0];
  const cause = unknown === undefined ? '' : `Unknown option "${args[unknown.index]}".\n`;
  return exitWithError(
    `${cause}Usage: npx @actor/serve ${usage}${flag === undefined ? '' : ` [--${flag}]`}`,
    2,
  );
}
