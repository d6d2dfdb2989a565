// Lists the dead letters of a store that match a filter, and retries them in bulk.

import type {
  OutboxMessagePage,
  OutboxMessageRef,
  OutboxPageRequest,
  ShownOutboxMessage,
} from '@actor/cluster';
import { applyToEach, type BulkOptions, type FailedResult } from '../page/bulk.ts';
import {
  describeFailureFilter,
  type FailureFilter,
  matchesError,
  matchesTime,
} from '../page/failure-filter.ts';
import { formatCount } from '../page/format.ts';
import { groupBy } from '../page/group-by.ts';
import { type PageRequest, scanList, scannedItemsMax } from '../page/list-scan.ts';

/** Selects dead letters. Its times apply to the final failure, and its error to the failure's name and details. */
export interface DeadLetterFilter extends FailureFilter {
  readonly store: string;
  /** Matches letters to the entities of exactly this type. */
  readonly receiverType?: string | undefined;
  /** Matches letters whose message has exactly this name. */
  readonly message?: string | undefined;
}

type ReadDeadLetters = (question: OutboxPageRequest) => Promise<OutboxMessagePage>;
type RetryDeadLetter = (question: OutboxMessageRef & { readonly confirm: string }) => Promise<boolean>;

/** The result of retrying a dead letter. It is skipped if it no longer exists. */
export type RetryResult = ({ readonly is: 'applied' | 'skipped' } | FailedResult) & { readonly id: string };

export const deadLettersPerPage = 20;
const lettersPerRequestMax = 100;

export const incompleteDeadLettersNote: string = `Only the oldest ${formatCount(scannedItemsMax)} dead letters were read.`;

export const describeDeadLetterFilter = (filter: DeadLetterFilter): string =>
  describeFailureFilter(
    filter,
    filter.receiverType !== undefined && `for ${filter.receiverType}`,
    filter.message !== undefined && `named "${filter.message}"`,
  );

/**
 * Returns up to `limit` dead letters that match the filter, oldest first.
 * @throws Any error that `read` throws.
 */
export async function listDeadLetters(
  read: ReadDeadLetters,
  filter: DeadLetterFilter,
  request: PageRequest<number>,
): Promise<OutboxMessagePage> {
  const { store, ...conditions } = filter;
  const hasConditions = Object.values(conditions).some((value) => value !== undefined);
  const { items, next } = await scanList<ShownOutboxMessage, number>(
    {
      async read(after, limit) {
        const page = await read({ store, after, limit });
        return { items: page.messages, next: page.next };
      },
      pageSizeMax: lettersPerRequestMax,
      idOf: ({ messageId }) => messageId,
      matches: hasConditions ? (letter) => matchesLetter(filter, letter) : undefined,
    },
    request,
  );
  return { messages: items, next };
}

/**
 * Returns all dead letters that match the filter, without their payloads.
 * @throws Any error that `read` throws.
 */
export function listAllDeadLetters(
  read: ReadDeadLetters,
  filter: DeadLetterFilter,
): Promise<OutboxMessagePage> {
  const readWithoutPayloads: ReadDeadLetters = async (question) => {
    const { messages, next } = await read(question);
    return { messages: messages.map(withoutPayload), next };
  };
  return listDeadLetters(readWithoutPayloads, filter, { limit: scannedItemsMax });
}

export const withoutPayload = (letter: ShownOutboxMessage): ShownOutboxMessage => ({
  ...letter,
  message: letter.message && { name: letter.message.name },
});

export const matchesLetter = (filter: DeadLetterFilter, letter: ShownOutboxMessage): boolean =>
  (filter.receiverType === undefined || letter.receiver.split('/')[0] === filter.receiverType) &&
  (filter.message === undefined || letter.message?.name === filter.message) &&
  matchesTime(filter, letter.sentMs) &&
  matchesError(filter, failureText(letter));

function failureText({ failure }: ShownOutboxMessage): string | undefined {
  const details = failure?.details;
  if (details === undefined || Object.hasOwn(Object(details) as object, '$hidden')) return failure?.name;
  return `${failure?.name} ${typeof details === 'string' ? details : JSON.stringify(details)}`;
}

/**
 * Queues each of the dead letters again, and never rejects. The letters from one sender to one receiver are
 * retried one after another, so that they arrive in the order of the list.
 */
export function retryDeadLetters(
  retry: RetryDeadLetter,
  store: string,
  letters: readonly ShownOutboxMessage[],
  options: BulkOptions,
): Promise<readonly RetryResult[]> {
  const byRoute = groupBy(letters, ({ sender, receiver }) => JSON.stringify([sender, receiver]));
  const idGroups = Array.from(byRoute.values(), (group) => group.map(({ messageId }) => messageId));
  const retryOne = async (messageId: string) =>
    ({ is: (await retry({ store, messageId, confirm: messageId })) ? 'applied' : 'skipped' }) as const;
  return applyToEach(idGroups, retryOne, options);
}

/** Describes why a dead letter was not retried. */
export const describeRetryResult = (result: RetryResult): string =>
  result.is === 'failed' ? result.why : 'It has been retried or deleted already.';
