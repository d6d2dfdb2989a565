// The rows of the table. A feature that stores anything lands with its row.
import assert from 'node:assert/strict';
import type { Row } from './row.ts';
import { batches } from './rows/batches.ts';
import { blobs } from './rows/blobs.ts';
import { bulkCalls } from './rows/bulk-calls.ts';
import { chats } from './rows/chats.ts';
import { children } from './rows/children.ts';
import { collections } from './rows/collections.ts';
import { cron } from './rows/cron.ts';
import { deadLetters } from './rows/dead-letters.ts';
import { events } from './rows/events.ts';
import { expiry } from './rows/expiry.ts';
import { failedReminders } from './rows/failed-reminders.ts';
import { handover } from './rows/handover.ts';
import { feeds } from './rows/feeds.ts';
import { indexes } from './rows/indexes.ts';
import { keys } from './rows/keys.ts';
import { limits } from './rows/limits.ts';
import { migrations } from './rows/migrations.ts';
import { outbox } from './rows/outbox.ts';
import { presence } from './rows/presence.ts';
import { reminders } from './rows/reminders.ts';
import { retryWindows } from './rows/retry-windows.ts';
import { runMessages } from './rows/run-messages.ts';
import { debounces, orderedQueues } from './rows/run-queues.ts';
import { schedules } from './rows/schedules.ts';
import { fairQueues, mutexes } from './rows/semaphores.ts';
import { singletons } from './rows/singletons.ts';
import { sockets } from './rows/sockets.ts';
import { sql } from './rows/sql.ts';
import { steps } from './rows/steps.ts';
import { stuckRuns } from './rows/stuck-runs.ts';
import { subjects } from './rows/subjects.ts';
import { totals } from './rows/totals.ts';
import { undos } from './rows/undos.ts';

const rows: readonly Row[] = [
  keys,
  outbox,
  deadLetters,
  reminders,
  cron,
  failedReminders,
  expiry,
  collections,
  indexes,
  events,
  sql,
  migrations,
  singletons,
  presence,
  handover,
  sockets,
  blobs,
  steps,
  retryWindows,
  runMessages,
  undos,
  children,
  stuckRuns,
  schedules,
  batches,
  limits,
  bulkCalls,
  totals,
  orderedQueues,
  debounces,
  mutexes,
  fairQueues,
  feeds,
  chats,
  subjects,
];

/** Returns the rows of the features in a comma-separated list, or all rows. */
export function selectRows(list: string | undefined): readonly Row[] {
  const known = rows.map(({ feature }) => feature).join(', ');
  const find = (name: string): Row =>
    rows.find(({ feature }) => feature === name.trim()) ??
    assert.fail(`There is no row "${name}". The rows are ${known}.`);
  return list?.split(',').map(find) ?? rows;
}
