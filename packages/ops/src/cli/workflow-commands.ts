// Defines the `workflows` commands.

import { type Command, Option } from 'commander';
import { allStates, type RunFilter, runStates } from '../page/run-list.ts';
import { startRun } from './calls.ts';
import { parseJson, quotingAdvice } from './entity-commands.ts';
import {
  addBulkOptions,
  addFailureOptions,
  addPageOptions,
  type Execute,
  type FailureOptions,
  type PageOptions,
  readBulkChoices,
  readFailureFilter,
  readLimit,
} from './options.ts';
import { usageError } from './shell.ts';
import { runActionCommand } from './workflow-actions.ts';
import { printRun } from './workflow-run.ts';
import { printOverview, printRunList } from './workflows.ts';

interface FilterOptions extends FailureOptions {
  readonly state?: string;
  readonly user?: string;
  readonly label?: string;
  readonly step?: string;
}

interface ActionOptions extends FilterOptions {
  readonly reason?: string;
  readonly reuse?: string;
  readonly allowStepsAfterFailure?: true;
}

const runsPerPage = 50;
const unfinishedStates = runStates.filter((state) => state !== 'done' && state !== 'cancelled');

const addFilterOptions = (command: Command): Command =>
  addFailureOptions(command)
    .option('--user <user>', 'runs that this user has started')
    .option('--label <label>', 'runs with this label')
    .option('--step <name>', 'runs at this step');

function readFilter(kind: string, options: FilterOptions, defaultState = 'stuck'): RunFilter {
  const { state = defaultState, user, label, step, error } = options;
  if (error !== undefined && state === 'done')
    throw usageError('A run that is done has no error. "workflows show" prints its result.');
  return { kind, state, startedBy: user, label, step, ...readFailureFilter(options) };
}

export function addWorkflowCommands(program: Command, execute: Execute): void {
  const workflows = program
    .command('workflows')
    .description('count workflow runs by state, and list the stuck ones')
    .action(() => execute(printOverview));
  const listedState = 'runs in this state (default: stuck, or all with --user or --label)';
  addFilterOptions(addPageOptions(workflows.command('list <workflow>'), runsPerPage))
    .description('list stuck runs, newest first')
    .option('--after <cursor>', 'continue a list')
    .addOption(new Option('--state <state>', listedState).choices([...runStates, allStates]))
    .action((kind: string, options: FilterOptions & PageOptions & { after?: string }) => {
      const filter = readFilter(kind, options, (options.user ?? options.label) ? allStates : 'stuck');
      const list = { filter, limit: readLimit(options, runsPerPage), after: options.after };
      return execute((context) => printRunList(list, context));
    });
  workflows
    .command('show <workflow> <id>')
    .description("show a run's steps, children, result or error")
    .action((kind: string, id: string) => execute((context) => printRun({ kind, id }, context)));
  workflows
    .command('start <workflow> <id>')
    .argument('[json]', quotingAdvice)
    .description('start a run, unless the ID has one')
    .option('--label <label>', "the run's label")
    .action((kind: string, id: string, json: string | undefined, { label }: FilterOptions) => {
      if (json === undefined && /^[{["]/.test(id)) throw usageError('Pass an ID before the JSON.');
      const start = { kind, id, input: parseJson(json, 'input'), label };
      return execute((context) => startRun(start, context));
    });

  const act = (action: 'retry' | 'cancel', command: Command): Promise<void> => {
    const options = command.opts<ActionOptions>();
    const [kind = '', id, why = options.reason] = command.args;
    const choices = {
      ...readBulkChoices(command, id),
      filter: readFilter(kind, options),
      allowsStepsAfterFailure: options.allowStepsAfterFailure === true,
      reuse: options.reuse,
    };
    return execute((context) => runActionCommand({ action, id, why, ...choices }, context));
  };
  const retry = workflows
    .command('retry <workflow> [id]')
    .description('retry a stuck run')
    .option('--allow-steps-after-failure', 'include runs that ran steps after their failure')
    .addOption(
      new Option('--reuse <step>', "confirm the reuse of the step that the run's error names").conflicts(
        'all',
      ),
    );
  addFilterOptions(addBulkOptions(retry)).action(() => act('retry', retry));
  const cancel = workflows
    .command('cancel <workflow> [id] [reason]')
    .description('cancel a run')
    .option('--reason <reason>', 'the reason to store with each run');
  addFilterOptions(addBulkOptions(cancel))
    .addOption(new Option('--state <state>', 'runs in this state (default: stuck)').choices(unfinishedStates))
    .action(() => act('cancel', cancel));
}
