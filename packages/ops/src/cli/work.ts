// The `work` command. It lists or erases the runs, queued inputs, reminders and outbox messages of one subject.

import type { ConsoleQuestions } from '@actor/cluster';
import { pluralize } from '../page/format.ts';
import type { AdminClient } from './admin-client.ts';
import { requireConfirmation } from './bulk-command.ts';
import { exitCode, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';
import type { WorkCommand } from './work-arguments.ts';

type Item = ConsoleQuestions['findWork']['answer']['items'][number];

interface WorkContext {
  readonly isJson: boolean;
  readonly endpoint: AdminClient;
  readonly shell: Shell;
}

export const runWorkCommand = (command: WorkCommand, context: WorkContext): Promise<number> =>
  (command.action === 'list' ? list : erase)(command, context);

/** Prints each page as it arrives. Only the exit code 0 says that the list is complete. */
async function list(
  { subject, exceptTypes }: WorkCommand,
  { isJson, endpoint, shell }: WorkContext,
): Promise<number> {
  let after: string | undefined;
  let count = 0;
  do {
    const { items, next } = await endpoint.askConsole('findWork', { subject, exceptTypes, after });
    for (const item of items)
      shell.print(`${isJson ? JSON.stringify(item) : sanitizeText(formatItem(item))}\n`);
    [after, count] = [next, count + items.length];
  } while (after !== undefined);
  if (count === 0 && !isJson) shell.print(`${sanitizeText(`"${subject}" has no work.`)}\n`);
  return exitCode.ok;
}

async function erase(
  { subject, exceptTypes, isConfirmed }: WorkCommand,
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

function formatItem(item: Item): string {
  const start = `${item.kind.padEnd(11)}  ${item.type}`;
  if (!('id' in item)) return `${start}  (hidden)`;
  if (item.kind === 'inputs') return `${start}/${item.id}  ${pluralize(item.count, 'input')}`;
  return `${start}/${item.id}  ${item.kind === 'run' ? item.state : item.name}`;
}
