// Finds out who has filled a receiver's backlog. The messages of a failing sender count only against that sender.

import { queueCountMax, type StateQueue } from '@actor/core/plugin';
import { blockedSendersMax } from './blocked-senders.ts';

/** The number of waiting messages at which further sends to their receiver are rejected. */
export const backlogMax: number = queueCountMax;

export interface BacklogSurvey {
  /** The senders whose oldest message has failed and waits for a retry, or waits for a newer application version. */
  readonly failingSenders: ReadonlySet<string>;
  /** The number of messages that the other senders may add. */
  readonly freeCount: number;
}

/**
 * The size of the first page. It can be small, because an inbox delivers in order, so failed messages are usually at
 * the front.
 */
const firstPageMessagesMax = 100;
const pageMessagesMax = 1_000;
const pageMaxBytes = 2_000_000;
const pagesMax = 200;

/**
 * Reads a backlog that has reached `backlogMax`, and finds its failing senders. It may miss a message that is written
 * meanwhile, which only makes the count too low.
 */
export async function surveyBacklog(
  queue: Pick<StateQueue, 'read'>,
  receiver: string,
): Promise<BacklogSurvey> {
  const failingSenders = new Set<string>();
  let [after, otherCount] = [0, 0];
  for (let pages = 0; pages < pagesMax; pages += 1) {
    const page = await queue.read(receiver, {
      after,
      limit: pages === 0 ? firstPageMessagesMax : pageMessagesMax,
      maxBytes: pageMaxBytes,
      exceptSenders: [...failingSenders],
    });
    if (page.length === 0) return { failingSenders, freeCount: backlogMax - otherCount };
    for (const { sender, attempts, dueMs, sequence } of page) {
      if (attempts > 0 || dueMs > 0) failingSenders.add(sender);
      if (!failingSenders.has(sender)) otherCount += 1;
      after = sequence;
    }
    // Stop after the first page if no sender is failing. The receiver is then only slow or unavailable.
    if (failingSenders.size === 0 || failingSenders.size >= blockedSendersMax || otherCount >= backlogMax)
      break;
  }
  return { failingSenders, freeCount: 0 };
}
