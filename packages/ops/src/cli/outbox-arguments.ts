// Parses the operands and options of the `outbox` subcommands.

import { type DeadLetterFilter, deadLettersPerPage } from './dead-letters.ts';
import {
  type BulkChoices,
  type OptionValues,
  readBulkChoices,
  readFailureFilter,
  readLimit,
  readSearchText,
  rejectUnsupportedOptions,
} from './list-arguments.ts';
import { usageError } from './shell.ts';

export interface RetryAllCommand extends BulkChoices {
  readonly action: 'retry-all';
  readonly filter: DeadLetterFilter;
}

export type DeadLetterCommand =
  | {
      readonly action: 'dead-letters';
      readonly filter: DeadLetterFilter;
      readonly limit: number;
      readonly after: number | undefined;
    }
  | { readonly action: 'retry' | 'delete'; readonly store: string; readonly messageId: string }
  | RetryAllCommand;

const filterOptions = ['receiver-type', 'message', 'error', 'since', 'before'] as const;
const usage =
  'Usage: "outbox dead-letters STORE", "outbox retry STORE ID", "outbox retry STORE --all" or "outbox delete STORE ID".';

/** @throws {@link CliError} for a usage error. */
export function readDeadLetterCommand(
  [action, store, messageId, ...surplus]: readonly string[],
  values: OptionValues,
): DeadLetterCommand {
  if (store === undefined || surplus.length > 0) throw usageError(usage);
  if (action === 'dead-letters' && messageId === undefined) {
    rejectUnsupportedOptions(values, 'outbox dead-letters', ['all', 'limit', 'after', ...filterOptions]);
    const limit = readLimit(values, deadLettersPerPage);
    return { action, filter: parseFilter(store, values), limit, after: parseCursor(values) };
  }
  if (action === 'retry' && values.all === true) {
    if (messageId !== undefined) throw usageError(`--all takes no ID, but got "${messageId}".`);
    rejectUnsupportedOptions(values, 'outbox retry --all', ['all', 'yes', 'dry-run', ...filterOptions]);
    return { action: 'retry-all', filter: parseFilter(store, values), ...readBulkChoices(values) };
  }
  if ((action !== 'retry' && action !== 'delete') || messageId === undefined) throw usageError(usage);
  rejectUnsupportedOptions(values, `outbox ${action} with an ID`, []);
  return { action, store, messageId };
}

const parseFilter = (store: string, values: OptionValues): DeadLetterFilter => ({
  store,
  receiverType: readSearchText('receiver-type', values),
  message: readSearchText('message', values),
  ...readFailureFilter(values),
});

function parseCursor({ after }: OptionValues): number | undefined {
  if (after === undefined) return undefined;
  if (/^[1-9]\d{0,14}$/.test(after)) return Number(after);
  throw usageError(`--after must be a positive integer, not "${after}".`);
}
