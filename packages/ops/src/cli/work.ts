// The `work` command. It lists or erases the runs, queued inputs, reminders and outbox messages of one subject, and
// lists, retries or discards those that have failed.

import type { ConsoleQuestions, PendingWork } from '@actor/cluster';
import { idsWithResult, summarizeResults } from '../page/bulk.ts';
import {
  applyToWork,
  describeWork,
  describeWorkCounts,
  describeWorkResult,
  type FailedWorkFilter,
  matchesWork,
  type WorkAction,
  workIdOf,
  type WorkResult,
} from '../page/failed-work.ts';
import { toIsoTime } from '../page/failure-filter.ts';
import { formatCount, pluralize } from '../page/format.ts';
import { scannedItemsMax } from '../page/list-scan.ts';
import { describeResult, describeRetryRisks } from '../page/run-actions.ts';
import type { AdminClient } from './admin-client.ts';
import { createBulkOptions, requireConfirmation } from './bulk-command.ts';
import { exitCode, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';
import type { BulkChoices } from './options.ts';
import { confirmRiskyRetry, retryAnywayAdvice } from './workflow-actions.ts';

type Item = ConsoleQuestions['findWork']['answer']['items'][number];

interface WorkContext {
  readonly isJson: boolean;
  readonly endpoint: AdminClient;
  readonly shell: Shell;
}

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

export const runWorkCommand = (command: WorkCommand, context: WorkContext): Promise<number> =>
  ({ list, erase, retry: change, discard: change })[command.action](command, context);

/** Yields the matching items, page by page. An item of a hidden type matches if its kind does, since no more is known. */
async function* find({ search, filter }: WorkCommand, endpoint: AdminClient): AsyncIterable<Item> {
  let after: string | undefined;
  do {
    const { items, next } = await endpoint.askConsole('findWork', { ...search, after });
    yield* items.filter((item) =>
      'id' in item ? matchesWork(filter, item) : (filter.kind ?? item.kind) === item.kind,
    );
    after = next;
  } while (after !== undefined);
}

/** Prints each page as it arrives. A list that ends early has the exit code 3. */
async function list(command: WorkCommand, { isJson, endpoint, shell }: WorkContext): Promise<number> {
  const { subject, isFailed } = command.search;
  const counts = new Map<string, number>();
  for await (const item of find(command, endpoint)) {
    shell.print(`${isJson ? JSON.stringify(item) : formatItem(item)}\n`);
    counts.set(item.kind, (counts.get(item.kind) ?? 0) + 1);
  }
  if (isFailed && !isJson)
    shell.print(
      counts.size === 0
        ? 'No failed work.\n'
        : `Failed: ${describeWorkCounts((kind) => counts.get(kind) ?? 0)}.\n`,
    );
  else if (counts.size === 0 && !isJson) shell.print(`${sanitizeText(`"${subject}" has no work.`)}\n`);
  return isFailed && counts.size > 0 ? exitCode.problem : exitCode.ok;
}

async function erase(
  { search: { subject = '', exceptTypes }, isConfirmed }: WorkCommand,
  { isJson, endpoint, shell }: WorkContext,
): Promise<number> {
  const plan = `erase the runs, queued inputs, reminders and messages of "${subject}"`;
  if (!isConfirmed)
    await requireConfirmation({ items: 'runs or messages', plan, question: `Permanently ${plan}?` }, shell);
  let after: string | undefined;
  do after = (await endpoint.askConsole('eraseWork', { subject, exceptTypes, after, confirm: subject })).next;
  while (after !== undefined);
  shell.print(
    `${isJson ? JSON.stringify({ subject, isErased: true }) : sanitizeText(`"${subject}" has no work left.`)}\n`,
  );
  return exitCode.ok;
}

/** Lists all matches before it changes any, so that work which fails again is not met twice. */
async function change(command: WorkCommand, context: WorkContext): Promise<number> {
  const { isJson, shell } = context;
  const { filter, isConfirmed, isDryRun } = command;
  const action = command.action === 'retry' ? 'retry' : 'discard';
  const { items, isComplete } = await collect(command, context);
  const plan = `${action} ${describeWork(items) || 'nothing'}`;
  if (isDryRun) {
    const lines = [...items.map(formatItem), `Dry run: would ${plan}.`];
    shell.print(`${isJson ? JSON.stringify({ items, isComplete }) : lines.join('\n')}\n`);
    return isComplete ? exitCode.ok : exitCode.problem;
  }
  const isMissing = filter.id !== undefined && items.length === 0;
  if (isMissing) shell.printError(`${sanitizeText(`"${filter.id}" is not in the list of failed work.`)}\n`);
  if (!isConfirmed && items.length > (filter.id === undefined ? 0 : 1))
    await requireConfirmation({ items: 'items', plan, question: `Really ${plan}?` }, shell);
  const results = await applyWithConfirmation(command, items, context);
  const others = results.flatMap((result) =>
    result.is === 'applied' ? [] : { id: result.id, is: result.is, why: describe(result) },
  );
  const lines = [
    ...others.map(({ id, why }) => sanitizeText(`${id}: ${why}`)),
    summarizeResults(results, action),
  ];
  const report = { applied: idsWithResult(results, 'applied'), others, isComplete };
  shell.print(`${isJson ? JSON.stringify(report) : lines.join('\n')}\n`);
  if (shell.signal.aborted) return exitCode.interrupted;
  return isComplete && !isMissing && others.every(({ is }) => is === 'skipped')
    ? exitCode.ok
    : exitCode.problem;
}

async function collect(
  command: WorkCommand,
  { endpoint, shell }: WorkContext,
): Promise<{ readonly items: readonly PendingWork[]; readonly isComplete: boolean }> {
  const items: PendingWork[] = [];
  const omissions = new Set<string>();
  for await (const item of find(command, endpoint)) {
    if (!('id' in item))
      omissions.add(`The failed work of "${item.type}" is left out, because the type is hidden.`);
    else if (items.length < scannedItemsMax) items.push(item);
    else {
      omissions.add(`Only the first ${formatCount(scannedItemsMax)} items are included.`);
      break;
    }
  }
  for (const text of omissions) shell.printError(`${sanitizeText(text)}\n`);
  return { items, isComplete: omissions.size === 0 };
}

/** Asks again before it retries a run that could repeat an effect. */
async function applyWithConfirmation(
  command: WorkCommand,
  items: readonly PendingWork[],
  { endpoint, shell }: WorkContext,
): Promise<readonly WorkResult[]> {
  const apply = (some: readonly PendingWork[], action: WorkAction) =>
    applyToWork(
      (name, question) => endpoint.askConsole(name, question),
      some,
      action,
      createBulkOptions(some.length, shell),
    );
  if (command.action === 'discard') return apply(items, { name: 'discard' });
  const results = await apply(items, {
    name: 'retry',
    allowsStepsAfterFailure: command.allowsStepsAfterFailure,
  });
  const risky = results.filter((result) => result.is === 'unconfirmed');
  if (risky.length === 0) return results;
  const lines = [
    ...risky.map((result) => sanitizeText(`${result.id}: ${describeResult(result)}`)),
    describeRetryRisks(risky),
  ];
  shell.printError(`${lines.join('\n')}\n`);
  const retry = await confirmRiskyRetry(
    command,
    shell,
    `Retry ${pluralize(risky.length, 'such run')} anyway?`,
  );
  if (retry === undefined) return results;
  return [
    ...results.filter(({ is }) => is !== 'unconfirmed'),
    ...(await apply(
      risky.map(({ item }) => item),
      retry,
    )),
  ];
}

function describe(result: WorkResult): string {
  if (result.is !== 'unconfirmed') return describeWorkResult(result);
  return result.stepsAfterFailure.length > 0 ? retryAnywayAdvice : 'The retry was declined.';
}

function formatItem(item: Item): string {
  const kind = item.kind.padEnd(11);
  if (!('id' in item)) return sanitizeText(`${kind}  ${item.type}  (hidden)`);
  if (item.failure !== undefined) {
    const { error = '(hidden)', sinceMs, sender } = item.failure;
    const origin = item.kind === 'dead-letter' ? `${item.name} from ${sender}` : undefined;
    return sanitizeText([kind, workIdOf(item), toIsoTime(sinceMs), origin, error].filter(Boolean).join('  '));
  }
  const detail =
    item.kind === 'inputs' ? pluralize(item.count, 'input') : item.kind === 'run' ? item.state : item.name;
  return sanitizeText(`${kind}  ${item.type}/${item.id}  ${detail}`);
}
