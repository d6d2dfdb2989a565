// The command `entities show`. It neither activates the entity nor waits for its handler. If one part can't be read,
// as in an outage of the store, the command still prints the others.

import type {
  ConsoleEntity,
  EntityDescription,
  ShownMessage,
  ShownOutboxMessage,
  ShownReminder,
  ShownState,
} from '@actor/cluster';
import { describeEntityStatus } from '../page/entity-status.ts';
import { pluralize } from '../page/format.ts';
import type { AdminClient, CommandContext } from './admin-client.ts';
import { CliError, exitCode } from './shell.ts';
import { escapeHighControls, sanitizeText } from './text.ts';

/** The first items of a list, or the reason why it can't be read. */
type Listing<T> = { readonly items: readonly T[]; readonly isCut: boolean } | { readonly why: string };

export async function showEntity(
  entity: ConsoleEntity,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const { kind, id } = entity;
  const { shows, hasStore } = await endpoint.askConsole('kind', { kind });
  if (shows === 'nothing')
    throw new CliError(`${kind} can't be shown, because it has "inspect: false".`, exitCode.requestFailed);
  const details = await endpoint.askConsole('entity', { ...entity, isWhole: isJson });
  const [reminders, outbox] = await Promise.all([
    hasStore ? listReminders(entity, endpoint).catch(toReason) : { items: [], isCut: false },
    listOutboxMessages(entity, endpoint).catch(toReason),
  ]);
  const { status, inHand, waiting, next } = details;
  const mailbox =
    status === 'unknown'
      ? { why: 'The owner did not report it.' }
      : { items: next, isCut: waiting > next.length };
  const lines = [
    `${kind}/${id}: ${describeEntityStatus(details)}`,
    ...(inHand === undefined ? [] : [`Handling: ${formatMessage(inHand)}`]),
    ...formatListing(
      waiting > 0 ? `Mailbox (${pluralize(waiting, 'message')})` : 'Mailbox',
      mailbox,
      formatMessage,
    ),
    ...formatListing('Waiting outbox messages', outbox, formatOutboxMessage),
    ...formatListing('Reminders', reminders, formatReminder),
    ...formatStates(details),
    ...(shows === 'some' ? ['The application\'s "inspect" option filters this data.'] : []),
  ];
  shell.print(
    `${isJson ? JSON.stringify({ ...entity, ...details, reminders, outbox }) : lines.map(escapeHighControls).map(sanitizeText).join('\n')}\n`,
  );
  return [mailbox, reminders, outbox].some((part) => 'why' in part) ? exitCode.requestFailed : exitCode.ok;
}

function toReason(error: unknown): { readonly why: string } {
  if (error instanceof CliError) return { why: error.message };
  throw error;
}

async function listReminders(entity: ConsoleEntity, endpoint: AdminClient): Promise<Listing<ShownReminder>> {
  const { reminders, isCut } = await endpoint.askConsole('reminders', entity);
  return { items: reminders, isCut };
}

/** A message waits in the store of its sender. Several stores may name the same queue. */
async function listOutboxMessages(
  entity: ConsoleEntity,
  endpoint: AdminClient,
): Promise<Listing<ShownOutboxMessage>> {
  const { nodes = [] } = await endpoint.fetchSnapshot();
  const messages = new Map<string, ShownOutboxMessage>();
  let isCut = false;
  for (const store of new Set(nodes.flatMap(({ outbox = [] }) => outbox.map((one) => one.store)))) {
    const page = await endpoint.askConsole('pendingMessages', { ...entity, store });
    for (const message of page.messages) messages.set(message.messageId, message);
    isCut ||= page.next !== undefined;
  }
  return { items: [...messages.values()], isCut };
}

function formatListing<T>(title: string, listing: Listing<T>, format: (item: T) => string): string[] {
  if ('why' in listing) return [`${title}: unknown. ${listing.why}`];
  const rows = [...listing.items.map(format), ...(listing.isCut ? ['(more are not shown)'] : [])];
  return rows.length === 0 ? [`${title}: none`] : [`${title}:`, ...rows.map((row) => `  ${row}`)];
}

function formatStates({ live, saved }: EntityDescription): string[] {
  const format = (title: string, shown: ShownState): string[] =>
    `${title}: ${'why' in shown ? shown.why : JSON.stringify(shown.state, undefined, 2)}`.split('\n');
  return live === undefined || JSON.stringify(live) === JSON.stringify(saved)
    ? format('Saved state', saved)
    : [...format('State in memory', live), ...format('Saved state', saved)];
}

const formatTime = (ms: number): string => new Date(ms).toJSON();

const formatMessage = ({ name, payload }: ShownMessage): string =>
  payload === undefined ? name : `${name} ${JSON.stringify(payload)}`;

const formatOutboxMessage = ({ message, sender, sentMs, attempts, dueMs }: ShownOutboxMessage): string =>
  [
    `${message === undefined ? '(unreadable)' : formatMessage(message)} from ${sender}`,
    `sent at ${formatTime(sentMs)}`,
    attempts > 0 && `failed ${pluralize(attempts, 'time')}`,
    dueMs !== undefined && `next attempt at ${formatTime(dueMs)}`,
  ]
    .filter(Boolean)
    .join(', ');

const formatReminder = ({
  name,
  message,
  dueMs,
  cron,
  timezone = 'UTC',
  failures,
  failure,
}: ShownReminder): string =>
  [
    `${name}: ${formatMessage(message)}`,
    dueMs === undefined ? 'will not be retried' : `due at ${formatTime(dueMs)}`,
    cron !== undefined && `on the schedule "${cron}" (${timezone})`,
    failures > 0 && `failed ${pluralize(failures, 'time')}${failure === undefined ? '' : `: ${failure}`}`,
  ]
    .filter(Boolean)
    .join(', ');
