// The `workflows retry` and `workflows cancel` commands, for one run or for all matching runs. They ask for
// confirmation on a terminal, and scripts pass a flag instead.

import { idsWithResult, summarizeResults } from '../page/bulk.ts';
import {
  type ActionResult,
  applyRunAction,
  applyBulkAction,
  type BulkResults,
  type SendRunMessage,
  describeResult,
  confirmedRetry,
  describeRetryRisks,
  type RetryAction,
  type RunAction,
} from '../page/run-actions.ts';
import {
  describeRunFilter,
  incompleteRunsNote,
  type ListedRun,
  listRuns,
  type RunFilter,
} from '../page/run-list.ts';
import { pluralize } from '../page/format.ts';
import { describeRunStatus } from '../page/workflows.ts';
import type { CommandContext } from './admin-client.ts';
import { createBulkOptions, requireConfirmation } from './bulk-command.ts';
import { findRunsWithProgress } from './progress.ts';
import { formatPanel, runsPanel, toRow } from './run-table.ts';
import { exitCode, CliError, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';
import type { BulkChoices } from './options.ts';

export const retryAnywayAdvice = 'To retry anyway, add --allow-steps-after-failure.';

interface ActionCommand extends BulkChoices {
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

export function runActionCommand(command: ActionCommand, base: CommandContext): Promise<number> {
  const context: ActionContext = { ...base, call: (question) => base.endpoint.askConsole('call', question) };
  return command.id === undefined
    ? applyToAllRuns(command, context)
    : applyToOneRun(command, command.id, context);
}

interface ActionContext extends CommandContext {
  readonly call: SendRunMessage;
}

function toRunAction({ action, id, why, filter, allowsStepsAfterFailure, reuse }: ActionCommand): RunAction {
  if (action === 'retry') return { name: action, allowsStepsAfterFailure, reuse };
  return { name: action, why, onlyIfState: id === undefined ? filter.state : undefined };
}

async function applyToOneRun(
  command: ActionCommand,
  id: string,
  { isJson, call, shell }: ActionContext,
): Promise<number> {
  const { kind } = command.filter;
  let result = await applyRunAction(call, { kind, id }, toRunAction(command));
  if (result.is === 'unconfirmed') {
    shell.printError(`${sanitizeText(describeResult(result))} ${describeRetryRisks([result])}\n`);
    const retry = await confirmRiskyRetry(command, shell, `Retry ${kind}/${id} anyway?`);
    if (retry !== undefined) result = await applyRunAction(call, { kind, id }, retry);
  }
  if (result.is === 'unconfirmed') {
    const advice = needsFlag(result) ? ` ${retryAnywayAdvice}` : '';
    throw new CliError(`The run ${kind}/${id} was not retried.${advice}`, exitCode.problem);
  }
  if (result.is === 'failed')
    throw new CliError(result.why, result.isRefusal ? exitCode.usageError : exitCode.requestFailed);
  const { status } = result;
  shell.print(
    `${isJson ? JSON.stringify(status) : sanitizeText(`The run ${kind}/${id} ${describeRunStatus(status)}.`)}\n`,
  );
  return status.state === 'new' ? exitCode.problem : exitCode.ok;
}

async function applyToAllRuns(command: ActionCommand, context: ActionContext): Promise<number> {
  const { isJson, endpoint, call, shell } = context;
  const { action, filter } = command;
  // Collect the ids of all matching workflow runs before changing any. Otherwise a run that gets stuck again
  // could be listed and retried a second time.
  const { runs, next, why } = await listRuns(findRunsWithProgress(endpoint, shell), filter);
  if (why !== undefined) throw new CliError(why, exitCode.usageError);
  const isComplete = next === undefined;
  if (!isComplete) shell.printError(`${incompleteRunsNote}\n`);
  if (command.isDryRun) return printDryRun(command, runs, isComplete, context);
  if (runs.length > 0 && !command.isConfirmed) {
    const matches = describeMatches(command, runs);
    const question = action === 'retry' ? `Retry ${matches}?` : `Cancel ${matches}, and undo their steps?`;
    await requireConfirmation({ items: 'runs', plan: `${action} ${matches}`, question }, shell);
  }

  const apply = (ids: readonly string[], runAction: RunAction): Promise<BulkResults> =>
    applyBulkAction(call, { kind: filter.kind, ids }, runAction, createBulkOptions(ids.length, shell));
  let results = await apply(
    runs.map(({ id }) => id),
    toRunAction(command),
  );
  const unconfirmedRuns = results.filter(({ is }) => is === 'unconfirmed');
  if (unconfirmedRuns.length > 0) {
    shell.printError(`${formatResults(unconfirmedRuns)}${describeRetryRisks(unconfirmedRuns)}\n`);
    const question = `Retry ${pluralize(unconfirmedRuns.length, 'such run')} anyway?`;
    const retry = await confirmRiskyRetry(command, shell, question);
    if (retry !== undefined)
      results = [
        ...results.filter(({ is }) => is !== 'unconfirmed'),
        ...(await apply(idsWithResult(unconfirmedRuns, 'unconfirmed'), retry)),
      ];
  }

  const stuck = results.filter((result) => result.is === 'applied' && result.status.state === 'stuck');
  const reported = [...results.filter(({ is }) => is === 'failed' || is === 'skipped'), ...stuck];
  shell.print(
    isJson
      ? `${JSON.stringify(toJsonReport(results, isComplete))}\n`
      : `${formatResults(reported)}${summarizeResults(results, action)}\n`,
  );
  const hasUnconfirmed = idsWithResult(results, 'unconfirmed').length > 0;
  if (results.some(needsFlag)) shell.printError(`${retryAnywayAdvice}\n`);
  if (shell.signal.aborted) return exitCode.interrupted;
  return hasUnconfirmed || !isComplete || idsWithResult(results, 'failed').length > 0
    ? exitCode.problem
    : exitCode.ok;
}

const describeMatches = ({ filter }: ActionCommand, runs: readonly ListedRun[]): string =>
  `${pluralize(runs.length, `${filter.state} run`)} of ${filter.kind} ${describeRunFilter(filter)}`.trimEnd();

function printDryRun(
  command: ActionCommand,
  runs: readonly ListedRun[],
  isComplete: boolean,
  { isJson, shell }: ActionContext,
): number {
  const rows = runs.map((run) => toRow(command.filter.kind, run));
  const panel = runsPanel('Dry run', `would ${command.action} ${describeMatches(command, runs)}`, rows);
  shell.print(`${isJson ? JSON.stringify({ runs: rows, isComplete }) : formatPanel(panel, shell)}\n`);
  return isComplete ? exitCode.ok : exitCode.problem;
}

/**
 * Returns the action for the runs about which the command has warned, or undefined if the user declines. With `--yes` or
 * without a terminal, the warning is enough for old steps, but steps after a failure need their flag.
 */
export async function confirmRiskyRetry(
  {
    isConfirmed,
    allowsStepsAfterFailure,
    reuse,
  }: Pick<ActionCommand, 'isConfirmed' | 'allowsStepsAfterFailure'> & Partial<Pick<ActionCommand, 'reuse'>>,
  shell: Shell,
  question: string,
): Promise<RetryAction | undefined> {
  if (shell.signal.aborted) return undefined;
  if (isConfirmed || shell.confirm === undefined)
    return { name: 'retry', allowsStepsAfterFailure, allowsOldSteps: true, reuse };
  return (await shell.confirm(sanitizeText(question))) ? { ...confirmedRetry, reuse } : undefined;
}

const needsFlag = (result: ActionResult): boolean =>
  result.is === 'unconfirmed' && result.stepsAfterFailure.length > 0;

const formatResults = (results: BulkResults): string =>
  results.map((result) => `${sanitizeText(`${result.id}: ${describeResult(result)}`)}\n`).join('');

const toJsonReport = (results: BulkResults, isComplete: boolean): object => ({
  applied: idsWithResult(results, 'applied'),
  skipped: results.flatMap((result) =>
    result.is === 'skipped' ? { id: result.id, state: result.status.state } : [],
  ),
  failed: results.flatMap((result) => (result.is === 'failed' ? { id: result.id, why: result.why } : [])),
  unconfirmed: results.flatMap((result) =>
    result.is === 'unconfirmed' ? { id: result.id, stepsAfterFailure: result.stepsAfterFailure } : [],
  ),
  isComplete,
});
