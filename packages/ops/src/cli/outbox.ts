// The `outbox` command. It counts and retries waiting outbox messages, and lists, retries and deletes dead letters.

import type { OutboxPageRequest, ShownOutboxMessage } from '@actor/cluster';
import { idsWithResult, summarizeResults } from '../page/bulk.ts';
import {
  type DeadLetterFilter,
  describeDeadLetterFilter,
  describeRetryResult,
  incompleteDeadLettersNote,
  listAllDeadLetters,
  listDeadLetters,
  retryDeadLetters,
} from './dead-letters.ts';
import { formatDuration, pluralize } from '../page/format.ts';
import { listBacklogs, listDeadLetterStores } from '../page/outbox.ts';
import type { AdminClient, CommandContext } from './admin-client.ts';
import { createBulkOptions, requireConfirmation } from './bulk-command.ts';
import type { BulkChoices } from './options.ts';
import { listPostponedMessages, retryPostponedMessages } from './postponed-messages.ts';
import { withReadProgress } from './progress.ts';
import { exitCode, type Shell } from './shell.ts';
import { printResult } from './text.ts';

export async function printOutboxOverview(context: CommandContext): Promise<number> {
  const snapshot = await context.endpoint.fetchSnapshot();
  const [backlogs, deadLetters] = [listBacklogs(snapshot), listDeadLetterStores(snapshot)];
  const lines = [
    ...backlogs.map(({ store, kind, count, oldestSentMs }) => {
      const age = formatDuration(Math.max(0, (snapshot.atMs ?? 0) - oldestSentMs));
      return `Store ${store}: ${pluralize(count, 'message')} waiting for ${kind}, the oldest for ${age}`;
    }),
    ...deadLetters.map(({ store, count }) => `Store ${store}: ${pluralize(count, 'dead letter')}`),
  ];
  printResult(
    context,
    { backlogs, deadLetters },
    lines.length > 0 ? lines : ['No waiting messages and no dead letters.'],
  );
  return deadLetters.length > 0 ? exitCode.problem : exitCode.ok;
}

export async function printDeadLetters(
  filter: DeadLetterFilter,
  paging: { readonly limit: number; readonly after: number | undefined },
  context: CommandContext,
): Promise<number> {
  const { isJson, endpoint, shell } = context;
  const page = await listDeadLetters(createDeadLetterReader(endpoint, shell), filter, paging);
  printResult(
    context,
    page,
    page.messages.length > 0 ? page.messages.flatMap(formatDeadLetter) : ['No dead letters.'],
  );
  if (page.next !== undefined && !isJson) shell.printError(`For the next page, add --after=${page.next}\n`);
  return exitCode.ok;
}

export async function changeDeadLetter(
  action: 'retry' | 'delete',
  { store, messageId }: { readonly store: string; readonly messageId: string },
  context: CommandContext,
): Promise<number> {
  const name = action === 'retry' ? 'retryDeadLetter' : 'deleteDeadLetter';
  const wasFound = await context.endpoint.askConsole(name, { store, messageId, confirm: messageId });
  const done = action === 'retry' ? `Queued ${messageId} for its receiver again.` : `Deleted ${messageId}.`;
  const notFound = `The store of ${store} has no dead letter ${messageId}. It may have been retried or deleted already.`;
  printResult(context, { messageId, wasFound }, [wasFound ? done : notFound]);
  return wasFound ? exitCode.ok : exitCode.problem;
}

export async function retryAll(
  { filter, isConfirmed, isDryRun }: BulkChoices & { readonly filter: DeadLetterFilter },
  context: CommandContext,
): Promise<number> {
  const { endpoint, shell } = context;
  // List all letters before retrying any. A message that fails again becomes a new dead letter at the end of the
  // list, where a scan would find it again.
  const { messages, next } = await listAllDeadLetters(createDeadLetterReader(endpoint, shell), filter);
  if (next !== undefined) shell.printError(`${incompleteDeadLettersNote}\n`);
  const { messages: waiting, isComplete: hasAllWaiting } = await listPostponedMessages(
    endpoint,
    filter,
    shell,
  );
  const isComplete = next === undefined && hasAllWaiting;
  const andWaiting = waiting.length > 0 ? ` and ${pluralize(waiting.length, 'waiting message')}` : '';
  const matches =
    `${pluralize(messages.length, 'dead letter')}${andWaiting} ${describeDeadLetterFilter(filter)}`.trimEnd();
  if (isDryRun) {
    printResult(context, { messages, waiting, isComplete }, [
      ...messages.flatMap(formatDeadLetter),
      ...waiting.map(formatWaitingMessage),
      `Dry run: would retry ${matches}`,
    ]);
    return isComplete ? exitCode.ok : exitCode.problem;
  }
  const total = messages.length + waiting.length;
  if (total > 0 && !isConfirmed)
    await requireConfirmation(
      {
        items: waiting.length > 0 ? 'messages' : 'dead letters',
        plan: `retry ${matches}`,
        question: `Retry ${matches}?`,
      },
      shell,
    );
  const options = createBulkOptions(total, shell);
  const ofWaiting = await retryPostponedMessages(endpoint, filter.store, waiting, options);
  const ofDeadLetters = await retryDeadLetters(
    (question) => endpoint.askConsole('retryDeadLetter', question),
    filter.store,
    messages,
    options,
  );
  const results = [...ofWaiting, ...ofDeadLetters];
  if (ofWaiting.some(({ is }) => is === 'applied'))
    shell.printError('A receiver with many failing senders can take a minute to start the retries.\n');
  const failed = results.flatMap((result) =>
    result.is === 'failed' ? { id: result.id, why: result.why } : [],
  );
  const skipped = idsWithResult(results, 'skipped').map((id) => ({ id }));
  printResult(context, { applied: idsWithResult(results, 'applied'), skipped, failed, isComplete }, [
    ...results
      .filter(({ is }) => is !== 'applied')
      .map((result) => `${result.id}: ${describeRetryResult(result)}`),
    summarizeResults(results, 'retry'),
  ]);
  if (shell.signal.aborted) return exitCode.interrupted;
  return isComplete && failed.length === 0 ? exitCode.ok : exitCode.problem;
}

const createDeadLetterReader = (endpoint: AdminClient, shell: Shell) =>
  withReadProgress(
    shell,
    'dead letter',
    (question: OutboxPageRequest) => endpoint.askConsole('deadLetters', question),
    ({ messages }) => messages.length,
  );

const formatWaitingMessage = ({
  messageId,
  sender,
  receiver,
  message,
  attempts,
}: ShownOutboxMessage): string =>
  `${messageId}  from ${sender} to ${receiver}, ${message?.name ?? '(unreadable)'} waits after ${pluralize(attempts, 'failed attempt')}`;

function formatDeadLetter({
  messageId,
  sender,
  receiver,
  message,
  sentMs,
  failure,
}: ShownOutboxMessage): string[] {
  const withValue = (name: string, value: unknown): string =>
    value === undefined ? name : `${name} ${JSON.stringify(value)}`;
  return [
    `${messageId}  from ${sender} to ${receiver}, failed at ${new Date(sentMs).toISOString()}`,
    `  message: ${withValue(message?.name ?? '(hidden or unreadable)', message?.payload)}`,
    `  reason:  ${withValue(failure?.name ?? 'unknown', failure?.details)}`,
  ];
}
