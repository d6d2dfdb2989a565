// Parses the operands and options of the `work` subcommands.

import { failedKinds, type FailedWorkFilter } from '../page/failed-work.ts';
import {
  type BulkChoices,
  type OptionValues,
  readBulkChoices,
  readFailureFilter,
  readSearchText,
  rejectUnsupportedOptions,
} from './list-arguments.ts';
import { usageError } from './shell.ts';

export interface WorkCommand extends BulkChoices {
  readonly action: 'list' | 'erase' | 'retry' | 'discard';
  /** The filter that the nodes apply. */
  readonly search: {
    readonly subject: string | undefined;
    readonly isFailed: boolean;
    readonly type: string | undefined;
    readonly exceptTypes: readonly string[] | undefined;
  };
  readonly filter: FailedWorkFilter;
  readonly allowsStepsAfterFailure: boolean;
}

const usage =
  'Usage: "work list SUBJECT", "work erase SUBJECT", "work list --failed", or "work retry" or "work discard" with an ID or --all.';
const filterOptions = ['kind', 'type', 'user', 'error', 'since', 'before'] as const;
const bulkOptions = ['all', 'yes', 'dry-run', ...filterOptions] as const;

/** @throws {@link CliError} for a usage error. */
export function readWorkCommand(
  [action, operand, ...surplus]: readonly string[],
  values: OptionValues,
): WorkCommand {
  const isChange = action === 'retry' || action === 'discard';
  if ((!isChange && action !== 'list' && action !== 'erase') || operand === '' || surplus.length > 0)
    throw usageError(usage);
  const isFailed = isChange || (action === 'list' && values.failed === true);
  const takesOperand = isChange ? values.all !== true : !isFailed;
  if (takesOperand !== (operand !== undefined)) throw usageError(usage);
  const allowed = {
    list: isFailed ? (['failed', ...filterOptions] as const) : [],
    erase: ['yes'],
    retry: [...bulkOptions, 'allow-steps-after-failure'],
    discard: bulkOptions,
  } as const;
  rejectUnsupportedOptions(values, `work ${action}`, ['except-types', ...allowed[action]]);
  const { kind } = values;
  if (kind !== undefined && !failedKinds.includes(kind))
    throw usageError(`--kind must be one of ${failedKinds.join(', ')}, not "${kind}".`);
  const id = isChange ? operand : undefined;
  if (id?.includes('/') === false) throw usageError(`"${id}" is not an ID from "work list --failed".`);
  return {
    action,
    search: {
      subject: isFailed ? readSearchText('user', values) : operand,
      isFailed,
      type: readSearchText('type', values) ?? id?.split('/')[0],
      exceptTypes: values['except-types']?.split(','),
    },
    filter: { kind, id, ...readFailureFilter(values) },
    allowsStepsAfterFailure: values['allow-steps-after-failure'] === true,
    ...readBulkChoices(values),
  };
}
