// Parses the options that the `workflows`, `entities` and `outbox` subcommands share: filters, paging and confirmation.

import { type FailureFilter, parseTimeRange } from '../page/failure-filter.ts';
import { scannedItemsMax } from '../page/list-scan.ts';
import { usageError } from './shell.ts';

export const listOptions = {
  all: { type: 'boolean' },
  failed: { type: 'boolean' },
  kind: { type: 'string' },
  type: { type: 'string' },
  state: { type: 'string' },
  user: { type: 'string' },
  label: { type: 'string' },
  key: { type: 'string' },
  step: { type: 'string' },
  'receiver-type': { type: 'string' },
  message: { type: 'string' },
  error: { type: 'string' },
  since: { type: 'string' },
  before: { type: 'string' },
  limit: { type: 'string' },
  after: { type: 'string' },
  reason: { type: 'string' },
  reuse: { type: 'string' },
  'except-types': { type: 'string' },
  yes: { type: 'boolean' },
  'dry-run': { type: 'boolean' },
  'allow-steps-after-failure': { type: 'boolean' },
} as const;

export type OptionName = keyof typeof listOptions;
export type OptionValues = {
  readonly [N in OptionName]?: (typeof listOptions)[N]['type'] extends 'string' ? string : boolean;
};

/** How a command with `--all` proceeds once it has listed the matches. */
export interface BulkChoices {
  readonly isConfirmed: boolean;
  readonly isDryRun: boolean;
}

export const readBulkChoices = (values: OptionValues): BulkChoices => ({
  isConfirmed: values.yes === true,
  isDryRun: values['dry-run'] === true,
});

/**
 * Rejects the options that the command doesn't support, because an ignored filter would select the wrong runs or
 * dead letters.
 * @throws {@link CliError} for an unsupported option.
 */
export function rejectUnsupportedOptions(
  values: OptionValues,
  command: string,
  allowed: readonly OptionName[],
): void {
  const names = Object.keys(listOptions) as OptionName[];
  const unsupported = names.find((name) => values[name] !== undefined && !allowed.includes(name));
  if (unsupported !== undefined) throw usageError(`--${unsupported} is not an option of "${command}".`);
}

/** @throws {@link CliError} if the text is empty, which usually comes from an unset shell variable. */
export function readSearchText(
  option: 'type' | 'user' | 'label' | 'step' | 'receiver-type' | 'message' | 'error',
  { [option]: text }: OptionValues,
): string | undefined {
  if (text?.trim() === '') throw usageError(`--${option} needs the text to search for.`);
  return text;
}

/** @throws {@link CliError} for a usage error. */
export function readFailureFilter(values: OptionValues): FailureFilter {
  const range = parseTimeRange(values, Date.now());
  if (typeof range === 'string') throw usageError(range);
  return { error: readSearchText('error', values), ...range };
}

/** @throws {@link CliError} for a usage error. */
export function readLimit({ all, limit }: OptionValues, fallback: number): number {
  if (limit === undefined) return all === true ? scannedItemsMax : fallback;
  if (all === true) throw usageError('Pass either --limit or --all, not both.');
  const value = Number(limit);
  if (Number.isInteger(value) && value >= 1 && value <= scannedItemsMax) return value;
  throw usageError(`--limit must be an integer from 1 to ${scannedItemsMax}, not "${limit}".`);
}
