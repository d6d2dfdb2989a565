// Deletes a chat with the runs and feeds of its answers. Their ids are `CHAT/REVISION` in every release, so a deletion
// finds them without the chat's state, also when it is repeated after a failure.

import { createHash } from 'node:crypto';
import type { EntityFinder, FindableEntities } from '@actor/cluster';
import { type AskOptions, live, type Protocol, reliable } from '@actor/core';
import type { Feeds } from '@actor/patterns';
import type { Workflows } from '@actor/workflow';
import type { ChatMessages, LateResult } from './transcript.ts';
import type { TurnMessages } from './turn.ts';

type Finder = Pick<EntityFinder<object>, 'find'>;

interface Parts {
  readonly chats: Pick<FindableEntities<Protocol<ChatMessages>>, 'get' | 'delete'>;
  readonly runs: Workflows<TurnMessages>;
  /** The entities of the runs. */
  readonly storedRuns: Finder;
  readonly feeds: Feeds<string>;
}

/** A feed is deleted this long after its answer has been stored. Readers may start during the first half. */
export const feedKeepMs = 120_000;
const labelMaxLength = 256;

/** Returns the label of a chat's runs, by which the previous release finds them. */
export const labelOf = (chatId: string): string =>
  chatId.length <= labelMaxLength ? chatId : createHash('sha256').update(chatId).digest('hex');

/**
 * Writes the result of an aborted step, which can't use its own `entities`. A tool can outlive its answer and its
 * chat, and must not leave its output in a feed that has been deleted.
 */
export async function addLateResult(
  { chats, feeds }: Pick<Parts, 'chats' | 'feeds'>,
  { chatId, answerId }: { chatId: string; answerId: string },
  result: LateResult,
): Promise<void> {
  async function isAwaited(): Promise<boolean> {
    const { isAnswering, revision } = await live(chats.get(chatId)).transcript().get();
    return isAnswering && answerId === `${chatId}/${revision}`;
  }
  if (!(await isAwaited())) return;
  await feeds.get(answerId).ask.append(JSON.stringify(result));
  // A deletion may have come in between. If the answer has been stored instead, its readers still need the feed.
  if (!(await isAwaited())) await reliable(feeds.get(answerId)).tell.end({ keepMs: feedKeepMs });
}

export async function deleteChat(
  { chats, runs, storedRuns, feeds }: Parts,
  id: string,
  options?: AskOptions,
): Promise<void> {
  const waiting = { signal: options?.signal, timeoutMs: options?.timeoutMs };
  // The start of the current answer may still be in the outbox, where no query finds it.
  const { isAnswering, revision } = await live(chats.get(id)).transcript().get(waiting);
  const answerIds = new Set(isAnswering ? [`${id}/${revision}`] : []);
  for (const finder of [storedRuns, feeds])
    for await (const answerId of findAnswerIds(finder, id, options)) answerIds.add(answerId);

  await chats.delete(id, options);
  for (const answerId of answerIds) {
    await runs.get(answerId).delete({ ...waiting, cancel: true });
    await feeds.delete(answerId, options);
  }
}

async function* findAnswerIds(finder: Finder, chatId: string, options?: AskOptions): AsyncIterable<string> {
  const idPrefix = `${chatId}/`;
  let after: string | undefined;
  do {
    const page = await finder.find({ idPrefix, after }, options);
    // Any other id belongs to a chat whose own id has this prefix.
    for (const { id } of page.items) if (/^\d+$/.test(id.slice(idPrefix.length))) yield id;
    after = page.next;
  } while (after !== undefined);
}
