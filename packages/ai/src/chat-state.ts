// The stored state of a chat, its index, and the conversion of the states that earlier releases have stored.

import type { EntityTypeHooks, IndexOptions } from '@actor/cluster';
import type { SharedPrefix } from './shared-prefix.ts';
import type { MessagesState } from './stored-messages.ts';

export type State = MessagesState & {
  /** The revision of the latest answer, and its last chunk if it has failed or was stopped. */
  answer?: number;
  ending?: Ending | undefined;
  /** A page that has seen only an earlier revision may lack messages, even if it has asked for the latest answer. */
  seenMin?: number;
  shared?: SharedPrefix | undefined;
  /** The calls of the latest answer that the page executes. If it is missing, only the answer's run can tell. */
  pageCalls?: string[];
  /** Missing only before the chat's first change. */
  user?: string;
};
type Ending = { type: 'error'; errorText: string } | { type: 'finish'; finishReason: 'interrupted' };

export function userOf(chatId: string): string {
  const [encoded = ''] = chatId.split('/');
  try {
    return decodeURIComponent(encoded);
  } catch {
    // Without `perUser`, the application chooses the ids.
    return encoded;
  }
}

/** Converts the state of any release. That of df220638 has only `json`, `revision`, `answer` and `ending`. */
const convertState = (stored: State, chatId: string): State => ({ ...stored, user: userOf(chatId) });

export const chatIndex: IndexOptions<State, { user: string | undefined; updatedMs: number }> = {
  fields: ({ user, revision }) => ({ user, updatedMs: revision }),
  lists: [['user', 'updatedMs']],
};

export const chatHooks: EntityTypeHooks = {
  library: 'type',
  convertState,
  fieldFromId: { name: 'user', of: userOf },
};
