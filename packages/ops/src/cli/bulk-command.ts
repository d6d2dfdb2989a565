// The confirmation and the progress output of the commands that act on all matching runs or dead letters.

import { messageOf } from '@actor/core/plugin';
import type { BulkOptions } from '../page/bulk.ts';
import { formatCount } from '../page/format.ts';
import { createProgressReporter } from './progress.ts';
import { CliError, exitCode, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';

export interface Confirmation {
  /** The plural noun for the items, such as `runs`. */
  readonly items: string;
  /** The planned action, such as `retry 3 stuck runs of order`. */
  readonly plan: string;
  readonly question: string;
}

/** @throws {@link CliError} if the user declines, or if there is no terminal to ask on. */
export async function requireConfirmation(
  { items, plan, question }: Confirmation,
  shell: Shell,
): Promise<void> {
  if (shell.confirm === undefined)
    throw new CliError(`No ${items} were changed. To ${plan}, add --yes.`, exitCode.usageError);
  if (!(await shell.confirm(sanitizeText(question))))
    throw new CliError(`No ${items} were changed.`, exitCode.problem);
}

/** Returns the options for one or more bulk actions that have `total` items together. */
export function createBulkOptions(total: number, shell: Shell): BulkOptions {
  const report = createProgressReporter(shell);
  let finished = 0;
  return {
    signal: shell.signal,
    describeError: (error) =>
      shell.signal.aborted ? 'Interrupted. The action may have been applied.' : messageOf(error),
    onProgress: () => report(`${formatCount((finished += 1))} of ${formatCount(total)}`),
  };
}
