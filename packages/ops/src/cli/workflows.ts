// The `workflows` command: counts the runs in each state, and lists runs.

import { allStates, describeRunFilter, listRuns, type RunFilter } from '../page/run-list.ts';
import { pluralize } from '../page/format.ts';
import { workflowPanel } from '../page/workflows.ts';
import type { CommandContext } from './admin-client.ts';
import { findRunsWithProgress } from './progress.ts';
import { formatPanel, type RunRow, runsPanel, toRow } from './run-table.ts';
import { exitCode, CliError } from './shell.ts';
import { sanitizeText } from './text.ts';

const overviewRunsMax = 50;

interface ListCommand {
  readonly filter: RunFilter;
  readonly limit: number;
  readonly after: string | undefined;
}

export async function printOverview({ isJson, endpoint, shell }: CommandContext): Promise<number> {
  const snapshot = await endpoint.fetchSnapshot();
  const { workflows: all = [] } = snapshot;
  const possiblyStuck = all.filter(({ runs }) => runs['stuck'] !== 0);
  const stuck: RunRow[] = [];
  try {
    for (const { kind } of possiblyStuck) {
      const { runs, next } = await listRuns(
        findRunsWithProgress(endpoint, shell),
        { kind, state: 'stuck' },
        { limit: overviewRunsMax },
      );
      stuck.push(...runs.map((run) => toRow(kind, run)));
      if (next !== undefined && !isJson)
        shell.printError(
          sanitizeText(`More runs of ${kind} are stuck. List them with "workflows list ${kind} --all".`) +
            '\n',
        );
    }
  } catch (error) {
    // Report the error but still print the run counts. Listing runs needs the
    // `read` permission, while the counts need only `see`.
    if (!(error instanceof CliError)) throw error;
    shell.printError(`Can't list the stuck runs: ${sanitizeText(error.message)}\n`);
  }
  const listed = stuck.length > 0 ? [runsPanel('Stuck runs', 'the most recent of each workflow', stuck)] : [];
  const lines = [workflowPanel(snapshot), ...listed].map((panel) => formatPanel(panel, shell));
  shell.print(`${isJson ? JSON.stringify({ workflows: all, stuck }) : lines.join('\n\n')}\n`);
  if (stuck.length > 0 || possiblyStuck.some(({ runs }) => runs['stuck'] !== undefined))
    return exitCode.problem;
  if (possiblyStuck.length === 0) return exitCode.ok;
  throw new CliError(
    'The store has not counted the runs yet. Try again in a moment.',
    exitCode.requestFailed,
  );
}

export async function printRunList(
  command: ListCommand,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const { kind, state } = command.filter;
  const { runs, next, why } = await listRuns(findRunsWithProgress(endpoint, shell), command.filter, command);
  if (why !== undefined) throw new CliError(why, exitCode.usageError);
  const rows = runs.map((run) => ({
    ...toRow(kind, run),
    ...(state === allStates && { state: run.fields['state'] }),
  }));
  const summary = `${pluralize(rows.length, 'run')} ${describeRunFilter(command.filter)}`.trimEnd();
  const panel = runsPanel(
    state === allStates ? 'Runs in all states' : `Runs in state "${state}"`,
    sanitizeText(summary),
    rows,
  );
  shell.print(`${isJson ? JSON.stringify({ runs: rows, next }) : formatPanel(panel, shell)}\n`);
  if (next !== undefined && !isJson)
    shell.printError(`For the next page, add --after=${sanitizeText(next)}\n`);
  return exitCode.ok;
}
