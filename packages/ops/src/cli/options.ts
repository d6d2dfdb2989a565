// The options that several commands share: filters, paging and confirmation.

import { type Command, InvalidArgumentError, Option } from 'commander';
import { type FailureFilter, parseTimeRange } from '../page/failure-filter.ts';
import { scannedItemsMax } from '../page/list-scan.ts';
import type { CommandContext } from './admin-client.ts';
import { usageError } from './shell.ts';

/** Runs the action of a command against the admin endpoint. The action resolves with the exit code. */
export type Execute = (action: (context: CommandContext) => Promise<number>) => Promise<void>;

export interface FailureOptions {
  readonly error?: string;
  readonly since?: string;
  readonly before?: string;
}

export interface PageOptions {
  readonly all?: true;
  readonly limit?: number;
}

export interface BulkOptions {
  readonly all?: true;
  readonly yes?: true;
  readonly dryRun?: true;
}

/** How a command with `--all` proceeds once it has listed the matches. */
export interface BulkChoices {
  readonly isConfirmed: boolean;
  readonly isDryRun: boolean;
}

const withAllHeading = 'With --all:';

export const integerParser =
  (min: number, max: number = Number.MAX_SAFE_INTEGER) =>
  (text: string): number => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
    throw new InvalidArgumentError(`It must be an integer ${range}.`);
  };

export const addFailureOptions = (command: Command): Command =>
  command
    .option('--error <text>', 'the error contains the text, ignoring case')
    .option(
      '--since <time>',
      'it failed or entered its state at or after 2026-01-31T09:00 (local), 2026-01-31T09:00Z, or an age: 90s, 30m, 2h, 7d',
    )
    .option('--before <time>', 'the same, before that time');

export function readFailureFilter(options: FailureOptions): FailureFilter {
  const range = parseTimeRange(options, Date.now());
  if (typeof range === 'string') throw usageError(range);
  return { error: options.error, ...range };
}

export const addPageOptions = (command: Command, perPage: number): Command =>
  command
    .option('--all', 'print every page')
    .addOption(
      new Option('--limit <count>', `the size of a page (default: ${perPage})`)
        .argParser(integerParser(1, scannedItemsMax))
        .conflicts('all'),
    );

export const readLimit = ({ all, limit }: PageOptions, perPage: number): number =>
  limit ?? (all ? scannedItemsMax : perPage);

/** The options that are added after this call need `--all`. */
export const addBulkOptions = (command: Command): Command =>
  command
    .option('--all', 'act on all that match, instead of one ID')
    .option('--yes', "don't ask for a confirmation")
    .optionsGroup(withAllHeading)
    .option('--dry-run', 'only list and count the matches');

/**
 * Requires either an ID, or `--all` with its filters. An ID or a filter that was ignored would select the wrong work.
 * @throws {@link CliError} for a usage error.
 */
export function readBulkChoices(command: Command, id: string | undefined): BulkChoices {
  const { all, yes, dryRun } = command.opts<BulkOptions>();
  if (all && id !== undefined) throw usageError(`--all takes no ID, but got "${id}".`);
  if (!all && id === undefined) throw usageError('Pass an ID, or --all.');
  const ignored = command.options.find(
    (option) =>
      option.helpGroupHeading === withAllHeading &&
      command.getOptionValue(option.attributeName()) !== undefined,
  );
  if (!all && ignored !== undefined) throw usageError(`--${ignored.name()} needs --all instead of an ID.`);
  return { isConfirmed: yes === true, isDryRun: dryRun === true };
}

/**
 * Rejects what an unset shell variable leaves: an empty value, or the next option in place of the value.
 * @throws {@link CliError} for a usage error.
 */
export function rejectMissingValues(program: Command, command: Command): void {
  const options = [...program.options, ...command.options];
  const flags = new Set<unknown>(options.map(({ long }) => long));
  for (const option of options) {
    const value: unknown = command.optsWithGlobals()[option.attributeName()];
    // An empty token means none.
    const isEmpty = typeof value === 'string' && value.trim() === '' && option.name() !== 'token';
    if (isEmpty || (typeof value === 'string' && flags.has(value.split('=')[0])))
      throw usageError(`--${option.name()} needs a value.`);
  }
  const empty = command.registeredArguments[command.args.indexOf('')];
  if (empty?.variadic === false) throw usageError(`The argument "${empty.name()}" is empty.`);
}
