// Sends a reply to a queued ask again if an earlier release, which didn't know such replies, has left it as a dead
// letter. Its receiver would otherwise wait for ever.

import type { Runtime } from '@actor/core';
import { queuedReplyName } from '@actor/core/internal';
import type { QueuedMessage } from '@actor/core/plugin';
import { createRetryOfDeadLetter, type DeadLetterContent, deadLetterReceiver } from './message-codec.ts';
import type { SourceQueue } from './queue-source.ts';

const page = { limit: 100, maxBytes: 1_000_000 };

/**
 * Checks one page of the dead letters that follow the sequence number `after`. Resolves with the number of the last
 * one, or with undefined if there is none.
 */
export async function resendStrandedReplies(
  queue: SourceQueue,
  after: number | undefined,
  runtime: Runtime,
): Promise<number | undefined> {
  const letters = await queue.read(deadLetterReceiver, { ...page, after });
  const updates = letters.filter(isStrandedReply).map((letter) => ({
    kind: 'replace' as const,
    sequence: letter.sequence,
    id: letter.id,
    message: createRetryOfDeadLetter(letter, runtime),
  }));
  if (updates.length > 0) await queue.update(deadLetterReceiver, updates);
  return letters.at(-1)?.sequence;
}

function isStrandedReply({ content }: QueuedMessage): boolean {
  try {
    const { name, failure } = JSON.parse(Buffer.from(content).toString()) as DeadLetterContent;
    return (
      name === queuedReplyName && failure.reason === 'failed' && failure.code === 'ACTOR_UNKNOWN_MESSAGE'
    );
  } catch {
    return false;
  }
}
