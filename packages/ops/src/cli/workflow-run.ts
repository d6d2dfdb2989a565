// The `workflows show` command: prints the status, error, input, result, children and steps of one run. It reads the
// stored state, so it doesn't activate the run and needs only the `read` permission.

import type { ConsoleEntity } from '@actor/cluster';
import { messageOf } from '@actor/core/plugin';
import { formatDuration, pluralize } from '../page/format.ts';
import { numberColumn, type Panel, textColumn } from '../page/panel.ts';
import { type Descendants, describeDescendant, findDescendants } from '../page/run-descendants.ts';
import {
  buildTimeline,
  isStoredRun,
  parseStoredValue,
  stepTitle,
  type StoredRun,
  type TimelineStep,
} from '../page/timeline.ts';
import { describeRunStatus } from '../page/workflows.ts';
import type { CommandContext } from './admin-client.ts';
import { withReadProgress } from './progress.ts';
import { CliError, exitCode } from './shell.ts';
import { formatPanelLines, type OutputFormat, plainOutputFormat, sanitizeText } from './text.ts';

/** The length to which a step's result is cut in the table, where every row is as wide as the widest. */
const detailsMaxChars = 200;
const listedDescendantsMax = 10;

export async function printRun(
  { kind, id }: ConsoleEntity,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const { saved, run } = await endpoint.askConsole('entity', { kind, id, isWhole: true });
  if ('why' in saved) throw new CliError(`Can't show the run ${kind}/${id}. ${saved.why}`, exitCode.problem);
  const { state } = saved;
  const readRun = (question: ConsoleEntity) => endpoint.askConsole('entity', question);
  const descendants = await findDescendants(
    withReadProgress(shell, 'child run', readRun, () => 1),
    run,
    messageOf,
  );
  shell.signal.throwIfAborted();
  // If the state is not in the engine's format, the workflow's `inspect` option has replaced it with a redacted
  // view. Print that view as it is.
  if (!isStoredRun(state)) shell.print(`${JSON.stringify(state ?? null)}\n`);
  else if (isJson) shell.print(`${JSON.stringify({ ...toJson(state), descendants })}\n`);
  else
    shell.print(
      `${formatRun(`${kind}/${id}`, state, descendants, shell.screen ?? plainOutputFormat).join('\n')}\n`,
    );
  return exitCode.ok;
}

function statusOf({ summary: { state, step, error, stack }, sinceMs, cancellation }: StoredRun) {
  return { state, sinceMs, step, error, stack, cancelled: cancellation?.why };
}

const toJson = (run: StoredRun): object => ({
  ...statusOf(run),
  input: parseStoredValue(run.round?.input),
  result: parseStoredValue(run.summary.result),
  steps: buildTimeline(run).map(({ title, is, value, ...rest }) => ({
    name: title,
    state: is,
    result: parseStoredValue(value),
    ...rest,
  })),
  failedAttempts: run.failedAttempts,
});

function formatRun(
  name: string,
  run: StoredRun,
  descendants: Descendants,
  format: OutputFormat,
): readonly string[] {
  const status = statusOf(run);
  const { step, error, stack, sinceMs, cancelled } = status;
  const stepSuffix = step === undefined ? '' : ` at "${step}"`;
  const failure = stack ?? (error && `${error.name}: ${error.message}`);
  const values = { 'Reason for cancelling': cancelled, Input: run.round?.input, Result: run.summary.result };
  const steps = buildTimeline(run);
  const lines = [
    `The run ${name} ${describeRunStatus(status)}${stepSuffix}, since ${new Date(sinceMs).toISOString()}.`,
    ...(failure?.split('\n') ?? []),
    ...formatDescendants(descendants),
    ...Object.entries(values).flatMap(([label, value]) => (value === undefined ? [] : `${label}: ${value}`)),
  ].map(sanitizeText);
  const panels = [stepsPanel(steps), attemptsPanel(run)].filter(({ rows }) => rows.length > 0);
  return [...lines, ...panels.flatMap((panel) => ['', ...formatPanelLines(panel, format)])];
}

function formatDescendants({ runs, isComplete }: Descendants): readonly string[] {
  // The workflow and the id are separate words, as the other commands take them.
  const lines = runs
    .slice(0, listedDescendantsMax)
    .map(
      (run) =>
        `Its ${run.depth === 1 ? 'child' : 'descendant'} ${run.kind} ${JSON.stringify(run.id)} ${describeDescendant(run)}`,
    );
  if (runs.length > lines.length)
    lines.push(`--json lists ${pluralize(runs.length - lines.length, 'more unfinished run')}.`);
  return isComplete
    ? lines
    : [...lines, 'Not all descendants were read. The "workflows" command lists the stuck runs.'];
}

const stepsPanel = (steps: readonly TimelineStep[]): Panel => ({
  id: 'workflows',
  title: 'History',
  summary: pluralize(steps.length, 'step'),
  columns: [textColumn('Step'), textColumn('State'), numberColumn('Took'), textColumn('Details')],
  rows: steps.map((step) => {
    const { title, is, fromMs, toMs } = step;
    const tookMs = fromMs === undefined || toMs === undefined ? undefined : toMs - fromMs;
    const details = describeStep(step);
    const shown = details.length > detailsMaxChars ? `${details.slice(0, detailsMaxChars)}…` : details;
    return { cells: [title, is, formatDuration(tookMs), shown] };
  }),
});

const attemptsPanel = ({ failedAttempts = [] }: StoredRun): Panel => ({
  id: 'workflows',
  title: 'Failed attempts',
  summary: `the last ${failedAttempts.length}`,
  columns: [
    textColumn('Step'),
    numberColumn('Attempt'),
    textColumn('Ended'),
    numberColumn('Took'),
    textColumn('Error'),
  ],
  rows: failedAttempts.map(({ kind, nth = 1, name, attempt, atMs, tookMs, error }) => ({
    cells: [
      stepTitle(kind, nth, name),
      String(attempt),
      new Date(atMs).toISOString(),
      formatDuration(tookMs),
      `${error.name}: ${error.message}`,
    ],
  })),
});

function describeStep({ is, toMs, dueMs, limit, tries = 0, value, error }: TimelineStep): string {
  const parts = [
    tries > (toMs === undefined ? 0 : 1) && pluralize(tries, 'attempt'),
    is === 'waiting' && dueMs !== undefined && `until ${new Date(dueMs).toISOString()}`,
    limit !== undefined && `needs a slot of the limit "${limit}"`,
    error === undefined ? value : `${error.name}: ${error.message}`,
  ];
  return parts.filter(Boolean).join(', ');
}
