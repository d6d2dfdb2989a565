// Lets the run of an answer refer to its chat's messages instead of storing a copy.
//
// A turn usually only adds messages, so a run refers to a prefix of the chat's JSON: all messages but the last. Before
// the chat changes a prefix that a retained run may refer to, it copies the prefix to a feed, which expires with the
// runs. A hash identifies the text in either place, so a replay never gets other messages.

import { createHash } from 'node:crypto';
import { type AskSpec, isActorError, isRefusal, live, type Protocol, reliable } from '@actor/core';
import type { FindableEntities } from '@actor/cluster';
import type { DurableFeed, Feeds } from '@actor/patterns';

/** The part of a chat's JSON that runs may refer to. `copy` is the number of the feed for its copy, which no answer has. */
export type SharedPrefix = { copy: number; length: number };
/** The `text` is never stored. It is missing in a run's function only if the chat has been deleted or restored. */
export type PrefixReference = SharedPrefix & { hash: string; text?: string | undefined };
export type PrefixMessages = { prefix: AskSpec<number, string> };

type Prefixes = Pick<FindableEntities<Protocol<PrefixMessages>>, 'get'>;
type Copies = { readonly feeds: Feeds<string>; readonly Feed: DurableFeed<string> };

const hashOf = (text: string): string => createHash('sha256').update(text).digest('base64url').slice(0, 22);
const copyIdOf = (chatId: string, { copy }: SharedPrefix): string => `${chatId}/${copy}`;

/** Shares the messages before `last` with the answer that is starting. Returns undefined if there are none. */
export function sharePrefix(
  state: { json: string; revision: number; shared?: SharedPrefix | undefined },
  last: unknown,
): PrefixReference | undefined {
  const length = state.json.length - `,${JSON.stringify(last)}]`.length;
  if (length <= 0) return undefined;
  // The revision before an answer's belongs to no answer, because the end of each has a revision of its own.
  const { copy, length: earlier } = state.shared ?? { copy: state.revision - 1, length };
  state.shared = { copy, length: Math.max(earlier, length) };
  return { copy, length, hash: hashOf(state.json.slice(0, length)) };
}

/** Resolves with the id of the copy's feed. If the caller's transaction then fails, an additional item remains, which does no harm. */
export async function copyPrefix(
  { feeds, Feed }: Copies,
  chatId: string,
  { json, revision, shared }: { json: string; revision: number; shared: SharedPrefix },
): Promise<string> {
  const [id, text] = [copyIdOf(chatId, shared), json.slice(0, shared.length)];
  try {
    await reliable(feeds.get(id)).ask.append(text, { key: `${revision} ${hashOf(text)}`, timeoutMs: 5_000 });
  } catch (error) {
    // A restored chat repeats the id of a copy.
    if (!isRefusal(error, Feed, 'closed')) throw error;
  }
  return id;
}

/** Returns the function that adds the prefix's text to the input of a run. */
export const prefixLoader =
  (chats: Prefixes, feeds: Feeds<string>) =>
  async (
    input: { chatId: string; prefix?: PrefixReference | undefined },
    signal: AbortSignal,
  ): Promise<unknown> => {
    const { chatId, prefix } = input;
    const text = prefix && (await readPrefix(chats, feeds, { chatId, prefix }, signal));
    return text === undefined ? input : { ...input, prefix: { ...prefix, text } };
  };

/** Resolves with the text that a run refers to, or with undefined if it is gone. Rejects if that is unknown. */
async function readPrefix(
  chats: Prefixes,
  feeds: Feeds<string>,
  { chatId, prefix }: { chatId: string; prefix: PrefixReference },
  signal: AbortSignal,
): Promise<string | undefined> {
  let failure: unknown;
  // The first wait is short, because a chat that is being deleted waits for its run.
  for (const timeoutMs of [1_000, undefined]) {
    // The chat comes first, because the copy is complete before the chat changes.
    const [own] = await Promise.allSettled([
      chats.get(chatId).ask.prefix(prefix.length, { signal, timeoutMs }),
    ]);
    if (own.status === 'fulfilled' && hashOf(own.value) === prefix.hash) return own.value;
    const copy = await readCopy(feeds, copyIdOf(chatId, prefix), prefix, signal);
    if (copy !== undefined || own.status === 'fulfilled' || cannotStart(own.reason)) return copy;
    failure = own.reason;
  }
  throw failure;
}

async function readCopy(
  feeds: Feeds<string>,
  id: string,
  { length, hash }: PrefixReference,
  signal: AbortSignal,
): Promise<string | undefined> {
  const head = await live(feeds.get(id)).head().get({ signal });
  if (head.position === undefined) return undefined;
  for await (const { position, value } of feeds.read(id, { signal })) {
    if (hashOf(value.slice(0, length)) === hash) return value.slice(0, length);
    if (position === head.position) break;
  }
  return undefined;
}

/** Returns true for the error of a call to a chat whose state is unreadable. */
export const cannotStart = (error: unknown): boolean =>
  isActorError(error, 'ACTOR_REMOTE') && !error.retryable;
