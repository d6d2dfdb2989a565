// Parses the operands and options of the `workflows` subcommands.

import type { ConsoleEntity } from '@actor/cluster';
import { allStates, type RunFilter, runStates } from '../page/run-list.ts';
import { readStartCommand, type StartCommand } from './call-arguments.ts';
import {
  type BulkChoices,
  type OptionName,
  type OptionValues,
  readBulkChoices,
  readFailureFilter,
  readLimit,
  readSearchText,
  rejectUnsupportedOptions,
} from './list-arguments.ts';
import { usageError } from './shell.ts';

export interface ListCommand {
  readonly action: 'list';
  readonly filter: RunFilter;
  readonly limit: number;
  readonly after: string | undefined;
}

export interface ShowCommand extends ConsoleEntity {
  readonly action: 'show';
}

export interface ActionCommand extends BulkChoices {
  readonly action: 'retry' | 'cancel';
  /** The filter that selects the runs for `--all`. */
  readonly filter: RunFilter;
  /** The id of the run, or undefined with `--all`. */
  readonly id: string | undefined;
  readonly why: string | undefined;
  readonly allowsStepsAfterFailure: boolean;
  /** The step whose reuse the operator confirms. It is never set with `--all`. */
  readonly reuse: string | undefined;
}

export type RunCommand = ListCommand | ShowCommand | ActionCommand | StartCommand;

const filterOptions = ['user', 'label', 'step', 'error', 'since', 'before'] as const;
const runsPerPage = 50;
const workflowsUsage =
  'Usage: "workflows retry WORKFLOW ID" or "workflows cancel WORKFLOW ID [REASON]" (both accept ' +
  '--all instead of ID), "workflows list WORKFLOW", "workflows show WORKFLOW ID" or ' +
  '"workflows start WORKFLOW ID [JSON]".';

/**
 * Parses a `workflows` subcommand.
 * @throws {@link CliError} for a usage error.
 */
export function readRunCommand([action, kind, ...rest]: readonly string[], values: OptionValues): RunCommand {
  if (kind === undefined) throw usageError(workflowsUsage);
  if (action === 'start') return readStartCommand(kind, rest, values);
  if (action === 'list' && rest.length === 0) {
    rejectUnsupportedOptions(values, 'workflows list', ['all', 'state', 'limit', 'after', ...filterOptions]);
    return {
      action,
      filter: parseFilter(kind, values, (values.user ?? values.label) === undefined ? 'stuck' : allStates),
      limit: readLimit(values, runsPerPage),
      after: values.after,
    };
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
  const actionOptions: OptionName[] = action === 'retry' ? ['allow-steps-after-failure'] : ['reason'];
  if (action === 'retry' && !isBulk) actionOptions.push('reuse');
  const bulkOptions: OptionName[] = ['all', 'dry-run', ...filterOptions];
  if (action === 'cancel') bulkOptions.push('state');
  rejectUnsupportedOptions(values, `workflows ${action} ${isBulk ? '--all' : 'with an ID'}`, [
    'yes',
    ...actionOptions,
    ...(isBulk ? bulkOptions : []),
  ]);
  if (values.state === allStates) throw usageError('Cancel the runs of one state at a time.');
  if (values.state === 'done' || values.state === 'cancelled')
    throw usageError(`A run that is ${values.state} has already finished and can't be cancelled.`);
  return {
    action,
    filter: parseFilter(kind, values, 'stuck'),
    id,
    why,
    ...readBulkChoices(values),
    allowsStepsAfterFailure: values['allow-steps-after-failure'] === true,
    reuse: values.reuse,
  };
}

function parseFilter(kind: string, values: OptionValues, defaultState: string): RunFilter {
  const { state = defaultState } = values;
  if (state !== allStates && !runStates.includes(state))
    throw usageError(`--state must be one of ${runStates.join(', ')}, ${allStates}, not "${state}".`);
  const filter = {
    kind,
    state,
    startedBy: readSearchText('user', values),
    label: readSearchText('label', values),
    step: readSearchText('step', values),
    ...readFailureFilter(values),
  };
  if (filter.error !== undefined && state === 'done')
    throw usageError('A run that is done has no error. "workflows show" prints its result.');
  return filter;
}
