// Deletes a chat with the runs and feeds of its answers. Their ids are `CHAT/REVISION` in every release, so a deletion
// finds them without the chat's state, also when it is repeated after a failure.

import { createHash } from 'node:crypto';
import type { EntityDeletion, EntityFinder, FindableEntities } from '@actor/cluster';
import { type AskOptions, live, type Protocol, reliable } from '@actor/core';
import type { DurableFeed, Feeds } from '@actor/patterns';
import type { Workflows } from '@actor/workflow';
import type { State } from './chat-state.ts';
import { cannotStart, copyPrefix } from './shared-prefix.ts';
import type { ChatMessages, LateResult } from './transcript.ts';
import type { TurnMessages } from './turn.ts';

type Finder = Pick<EntityFinder<object>, 'find'>;

interface Parts {
  readonly chats: Pick<FindableEntities<Protocol<ChatMessages>>, 'get' | 'delete'>;
  readonly runs: Workflows<TurnMessages>;
  /** The entities of the runs. */
  readonly storedRuns: Finder;
  readonly feeds: Feeds<string>;
  readonly Feed: DurableFeed<string>;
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

/** Deletes the answers of a chat that is about to be deleted, for any reason. */
export async function deleteAnswers(parts: Parts, { id, readState, log }: EntityDeletion): Promise<void> {
  let current: number[] = [];
  try {
    const { answer, revision, json, shared } = readState() as State;
    // A handler deletes a chat only if the end of a run has created it again.
    if (revision === 0) return;
    // The start of the current answer may still be in the outbox, where no query finds it.
    if (answer === revision) current = [revision];
    // That run may need a replay to end, and the chat answers no call while it is being deleted.
    if (answer === revision && shared) await copyPrefix(parts, id, { json, revision, shared });
  } catch (error) {
    log.debug({ err: error }, 'failed to read or copy a chat that is being deleted');
  }
  await deleteEach(parts, id, new Set([...current, ...(await findAnswers(parts, id))]));
}

/** Deletes a chat and its answers if it may be on a node of the previous release, which has no deletion hook. */
export async function deleteChat(parts: Parts, id: string, options?: AskOptions): Promise<void> {
  const transcript = await live(parts.chats.get(id))
    .transcript()
    .get(waitingOf(options))
    .catch((error: unknown) => {
      // A chat that can't start is deleted all the same.
      if (!cannotStart(error)) throw error;
    });
  const revisions = await findAnswers(parts, id, options);
  if (transcript?.isAnswering === true) revisions.add(transcript.revision);
  await parts.chats.delete(id, options);
  await deleteEach(parts, id, revisions, options);
}

const waitingOf = (options?: AskOptions) => ({ signal: options?.signal, timeoutMs: options?.timeoutMs });

async function deleteEach(
  { runs, feeds }: Parts,
  chatId: string,
  revisions: Iterable<number>,
  options?: AskOptions,
): Promise<void> {
  for (const revision of revisions) {
    await runs.get(`${chatId}/${revision}`).delete({ ...waitingOf(options), cancel: true });
    await feeds.delete(`${chatId}/${revision}`, options);
  }
}

/** Resolves with the revisions of the answers that have a run or a feed. */
async function findAnswers(
  { storedRuns, feeds }: Parts,
  chatId: string,
  options?: AskOptions,
): Promise<Set<number>> {
  const idPrefix = `${chatId}/`;
  const revisions = new Set<number>();
  for (const finder of [storedRuns, feeds] as Finder[]) {
    let after: string | undefined;
    do {
      const page = await finder.find({ idPrefix, after }, options);
      // Any other id belongs to a chat whose own id has this prefix.
      for (const { id } of page.items)
        if (/^\d+$/.test(id.slice(idPrefix.length))) revisions.add(Number(id.slice(idPrefix.length)));
      after = page.next;
    } while (after !== undefined);
  }
  return revisions;
}
