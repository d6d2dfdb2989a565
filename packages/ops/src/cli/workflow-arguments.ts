// Parses the operands and options of the `workflows` subcommands.

import { unfinishedStates } from '../page/workflows.ts';
import { type RunFilter, scannedRunsMax } from '../page/run-list.ts';
import { usageError } from './shell.ts';

export const workflowOptions = {
  all: { type: 'boolean' },
  state: { type: 'string' },
  error: { type: 'string' },
  limit: { type: 'string' },
  after: { type: 'string' },
  reason: { type: 'string' },
  yes: { type: 'boolean' },
  'allow-steps-after-failure': { type: 'boolean' },
} as const;

type OptionName = keyof typeof workflowOptions;
export type OptionValues = {
  readonly [N in OptionName]?: (typeof workflowOptions)[N]['type'] extends 'string' ? string : boolean;
};

export interface ListCommand {
  readonly action: 'list';
  readonly filter: RunFilter;
  readonly limit: number;
  readonly after: string | undefined;
}

export interface ShowCommand {
  readonly action: 'show';
  readonly kind: string;
  readonly id: string;
}

export interface ActionCommand {
  readonly action: 'retry' | 'cancel';
  /** The filter that selects the runs for `--all`. */
  readonly filter: RunFilter;
  /** The id of the run, or undefined with `--all`. */
  readonly id: string | undefined;
  readonly why: string | undefined;
  readonly isConfirmed: boolean;
  readonly allowsStepsAfterFailure: boolean;
}

export type RunCommand = ListCommand | ShowCommand | ActionCommand;

const runStates: readonly string[] = [...unfinishedStates, 'done', 'cancelled'];
const workflowsUsage =
  'Usage: "workflows retry WORKFLOW ID" or "workflows cancel WORKFLOW ID [REASON]" (both accept ' +
  '--all instead of ID), "workflows list WORKFLOW" or "workflows show WORKFLOW ID".';

/**
 * Parses a `workflows` subcommand.
 * @throws {@link CliError} for a usage error.
 */
export function readRunCommand([action, kind, ...rest]: readonly string[], values: OptionValues): RunCommand {
  if (kind === undefined) throw usageError(workflowsUsage);
  if (action === 'list' && rest.length === 0) {
    rejectUnsupportedOptions(values, 'workflows list', ['all', 'state', 'error', 'limit', 'after']);
    return { action, filter: parseFilter(kind, values), limit: parseLimit(values), after: values.after };
  }
  if (action === 'show' && rest.length === 1) {
    rejectUnsupportedOptions(values, 'workflows show', []);
    return { action, kind, id: rest[0] ?? '' };
  }
  if (action !== 'retry' && action !== 'cancel') throw usageError(workflowsUsage);
  const isBulk = values.all === true;
  // With `--all`, accept no operands, not even the reason for cancelling. Otherwise a run id that was left on
  // the command line would be taken as the reason, and every run would be cancelled.
  if (isBulk && rest.length > 0)
    throw usageError(
      `--all takes no ID, but got "${rest[0]}".${action === 'cancel' ? ' Give the reason with --reason.' : ''}`,
    );
  const [id, why = values.reason, ...surplus] = rest;
  if (!isBulk && (id === undefined || surplus.length > 0 || (action === 'retry' && rest.length > 1)))
    throw usageError(workflowsUsage);
  const actionOptions: readonly OptionName[] =
    action === 'retry' ? ['allow-steps-after-failure'] : ['reason'];
  const filters: readonly OptionName[] = action === 'retry' ? ['all', 'error'] : ['all', 'error', 'state'];
  rejectUnsupportedOptions(values, `workflows ${action} ${isBulk ? '--all' : 'with an ID'}`, [
    'yes',
    ...actionOptions,
    ...(isBulk ? filters : []),
  ]);
  if (values.state === 'done' || values.state === 'cancelled')
    throw usageError(`A run that is ${values.state} has already finished and can't be cancelled.`);
  return {
    action,
    filter: parseFilter(kind, values),
    id,
    why,
    isConfirmed: values.yes === true,
    allowsStepsAfterFailure: values['allow-steps-after-failure'] === true,
  };
}

/**
 * Rejects the `workflows` options that the command doesn't support, because an ignored filter would select
 * the wrong runs.
 * @throws {@link CliError} for an unsupported option.
 */
export function rejectUnsupportedOptions(
  values: OptionValues,
  command: string,
  allowed: readonly OptionName[],
): void {
  const names = Object.keys(workflowOptions) as OptionName[];
  const unsupported = names.find((name) => values[name] !== undefined && !allowed.includes(name));
  if (unsupported !== undefined) throw usageError(`--${unsupported} is not an option of "${command}".`);
}

function parseFilter(kind: string, { state = 'stuck', error }: OptionValues): RunFilter {
  if (!runStates.includes(state))
    throw usageError(`--state must be one of ${runStates.join(', ')}, not "${state}".`);
  // Reject an empty `--error`, which would match every run. It usually comes from an unset shell variable.
  if (error?.trim() === '') throw usageError('--error needs the text to search for.');
  if (error !== undefined && (state === 'done' || state === 'cancelled'))
    throw usageError(
      `A run that is ${state} has no error. "workflows show" prints its result or its reason.`,
    );
  return { kind, state, error };
}

function parseLimit({ all, limit }: OptionValues): number {
  if (limit === undefined) return all === true ? scannedRunsMax : 50;
  if (all === true) throw usageError('Pass either --limit or --all, not both.');
  const value = Number(limit);
  if (Number.isInteger(value) && value >= 1 && value <= scannedRunsMax) return value;
  throw usageError(`--limit must be an integer from 1 to ${scannedRunsMax}, not "${limit}".`);
}
