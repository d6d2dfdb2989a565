// Finds the outbox messages that a test waits for, and describes them for its error messages.

import type { DeliveryFailure, StateStore } from '@actor/core';
import type { QueueHead, StateQueue } from '@actor/core/plugin';

const deadLetterReceiver = '$dead';
const describedReceiversMax = 10;
const listedReceiversMax = 100;

/** The last two fields are those of a dead letter. */
interface Content {
  readonly name?: string;
  readonly receiver?: string;
  readonly failure?: DeliveryFailure<Readonly<Record<string, unknown>>>;
}

/** Returns undefined if a wrapper of the store has encrypted or compressed the content. */
function parseContent(content: Uint8Array): Content | undefined {
  try {
    return JSON.parse(new TextDecoder().decode(content)) as Content;
  } catch {
    return undefined;
  }
}

/** Returns false for dead letters, and for the requests that remove deduplication keys and replies hours later. */
const isAwaited = ({ receiver }: QueueHead): boolean =>
  receiver !== deadLetterReceiver && !/^\$cleanup\/[1-9]/.test(receiver);

/** Returns the receivers that have undelivered messages. The queue must be in memory. */
export const findWaiting = async (queue: StateQueue): Promise<readonly QueueHead[]> =>
  (await queue.heads('', Infinity)).filter(isAwaited);

/** Returns the first receivers that still have queued messages, and the number of dead letters. */
export async function readQueues(
  stores: readonly StateStore[],
): Promise<{ readonly receivers: readonly string[]; readonly deadLetters: number }> {
  const queues = stores.flatMap(({ queue }) => queue ?? []);
  const heads = (await Promise.all(queues.map(findWaiting))).flat();
  const counts = await Promise.all(queues.map((queue) => queue.count(deadLetterReceiver)));
  return {
    receivers: heads.map(({ receiver }) => receiver).slice(0, listedReceiversMax),
    deadLetters: counts.reduce((sum, count) => sum + count, 0),
  };
}

/** Returns a line for each of the first receivers that have undelivered messages. */
export async function describeWaiting(queue: StateQueue): Promise<readonly string[]> {
  const heads = await findWaiting(queue);
  const lines: string[] = [];
  for (const { receiver, count } of heads.slice(0, describedReceiversMax))
    for (const { content, sender, attempts } of await queue.read(receiver, { limit: 1, maxBytes: 1 })) {
      const { name = 'cleanup' } = parseContent(content) ?? { name: '?' };
      lines.push(
        `${receiver} has ${count} message(s). The oldest is "${name}" from ${sender}, with ${attempts} failed attempt(s).`,
      );
    }
  if (heads.length > lines.length)
    lines.push(`${heads.length - lines.length} more receiver(s) have messages.`);
  return lines;
}

/** Returns the sender, the message, the receiver and the reason of each dead letter. The queues must be in memory. */
export async function describeDeadLetters(stores: readonly StateStore[]): Promise<readonly string[]> {
  const all = { limit: Number.MAX_SAFE_INTEGER, maxBytes: Number.MAX_SAFE_INTEGER };
  const letters = await Promise.all(
    stores.flatMap(({ queue }) => queue?.read(deadLetterReceiver, all) ?? []),
  );
  return letters.flat().map(({ sender, content }) => {
    const { name, receiver, failure } = parseContent(content) ?? {};
    if (failure === undefined) return `a message from ${sender}, whose content the test can't read`;
    const reason =
      failure.reason === 'refused'
        ? `was refused with "${failure.name}" ${JSON.stringify(failure.details)}`
        : `failed with ${failure.code}: ${failure.message}`;
    return `"${name}" from ${sender} to ${receiver} ${reason}`;
  });
}
