// Lists the outbox messages that wait for a retry, and gives each an extra attempt, for `outbox retry --all`.

import type { ShownOutboxMessage } from '@actor/cluster';
import { applyToEach, type BulkOptions } from '../page/bulk.ts';
import { type DeadLetterFilter, matchesLetter, type RetryResult, withoutPayload } from './dead-letters.ts';
import { formatCount } from '../page/format.ts';
import { scanList, scannedItemsMax } from '../page/list-scan.ts';
import type { AdminClient } from './admin-client.ts';
import { withReadProgress } from './progress.ts';
import { CliError, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';

type Endpoint = Pick<AdminClient, 'askConsole'>;

const messagesPerRequest = 100;

/** Returns the matching messages without their payloads, and tells the operator if any may be missing. */
export async function listPostponedMessages(
  endpoint: Endpoint,
  { store, receiverType, message: name, error, sinceMs, beforeMs }: DeadLetterFilter,
  shell: Shell,
): Promise<{ readonly messages: readonly ShownOutboxMessage[]; readonly isComplete: boolean }> {
  const warn = (text: string): void => shell.printError(`${sanitizeText(text)}\n`);
  if ((error ?? sinceMs ?? beforeMs) !== undefined) {
    warn(
      '--error, --since and --before match only dead letters. Omit them to include messages that wait for a retry.',
    );
    return { messages: [], isComplete: true };
  }
  const read = async (after: string | undefined) => {
    const { messages, next } = await endpoint.askConsole('postponedMessages', {
      store,
      after,
      limit: messagesPerRequest,
    });
    return { items: messages.map(withoutPayload), next };
  };
  try {
    const { items, next } = await scanList<ShownOutboxMessage, string>(
      {
        read: withReadProgress(shell, 'waiting message', read, (page) => page.items.length),
        pageSizeMax: messagesPerRequest,
        idOf: ({ messageId }) => messageId,
        matches: (one) => matchesLetter({ store, receiverType, message: name }, one),
      },
      { limit: Infinity },
    );
    if (next !== undefined)
      warn(`Only ${formatCount(scannedItemsMax)} of the messages that wait for a retry were read.`);
    return { messages: items, isComplete: next === undefined };
  } catch (cause) {
    if (!(cause instanceof CliError)) throw cause;
    warn(`Can't list the messages that wait for a retry: ${cause.message}`);
    return { messages: [], isComplete: false };
  }
}

/** Requests the extra attempts, and never rejects. The order is irrelevant, because each message keeps its position. */
export function retryPostponedMessages(
  endpoint: Endpoint,
  store: string,
  messages: readonly ShownOutboxMessage[],
  options: BulkOptions,
): Promise<readonly RetryResult[]> {
  const receivers = new Map(messages.map(({ messageId, receiver }) => [messageId, receiver]));
  const retry = async (messageId: string) => {
    const [kind = '', id = ''] = (receivers.get(messageId) ?? '').split(/\/(.*)/s);
    const question = { store, messageId, kind, id, confirm: id, isExtra: true };
    const wasFound = await endpoint.askConsole('retryMessage', question);
    return { is: wasFound ? 'applied' : 'skipped' } as const;
  };
  return applyToEach(
    messages.map(({ messageId }) => [messageId]),
    retry,
    options,
  );
}
