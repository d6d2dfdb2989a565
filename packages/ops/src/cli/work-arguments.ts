// Parses the operands and options of the `work` subcommands.

import { type OptionValues, rejectUnsupportedOptions } from './list-arguments.ts';
import { usageError } from './shell.ts';

export interface WorkCommand {
  readonly action: 'list' | 'erase';
  readonly subject: string;
  readonly exceptTypes: readonly string[] | undefined;
  readonly isConfirmed: boolean;
}

/** @throws {@link CliError} for a usage error. */
export function readWorkCommand(
  [action, subject, ...surplus]: readonly string[],
  values: OptionValues,
): WorkCommand {
  if ((action !== 'list' && action !== 'erase') || !subject || surplus.length > 0)
    throw usageError('Usage: "work list SUBJECT" or "work erase SUBJECT".');
  rejectUnsupportedOptions(
    values,
    `work ${action}`,
    action === 'list' ? ['except-types'] : ['except-types', 'yes'],
  );
  return {
    action,
    subject,
    exceptTypes: values['except-types']?.split(','),
    isConfirmed: values.yes === true,
  };
}
