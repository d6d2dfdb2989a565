// Decides what a request does to the stored messages. Each function returns undefined if the request doesn't fit them.

import {
  type ChatRequest,
  isWaiting,
  type StoredMessage,
  type ToolOutcome,
  type ToolResponse,
  withEndedCalls,
  withResponses,
} from './transcript.ts';

/** Returns the messages in the request's ranges, and those that its `message` replaces. */
export function removedBy(
  messages: readonly StoredMessage[],
  { message, removed = [] }: ChatRequest,
): Set<StoredMessage> | undefined {
  const indexes = new Map(messages.map(({ id }, index) => [id, index]));
  const replaced = (message && indexes.get(message.id)) ?? messages.length;
  if (replaced < messages.length && messages[replaced]?.role !== 'user') return undefined;
  const selected = new Set(messages.slice(replaced));
  let end = 0;
  for (const ids of removed) {
    const [first, last] = ids.map((id) => indexes.get(id));
    if (first === undefined || last === undefined || first < end || last < first) return undefined;
    for (const one of messages.slice(first, (end = last + 1))) selected.add(one);
  }
  return selected;
}

/**
 * Replaces each output for an approved call with its approval, if the chat doesn't know who executes that call. The run
 * knows the tools, and adds the `deferred` outputs if they are the page's.
 */
export function deferOutputs(
  last: StoredMessage | undefined,
  { message, responses = [] }: ChatRequest,
  pageCalls: readonly string[] | undefined,
): { responses: ToolResponse[]; deferred: ToolOutcome[] } {
  if (pageCalls !== undefined || message !== undefined) return { responses, deferred: [] };
  const deferred = (last?.parts ?? []).flatMap((part) => {
    if (!('toolCallId' in part) || part.state !== 'approval-requested') return [];
    const response = responses.findLast(({ toolCallId }) => toolCallId === part.toolCallId);
    return response?.state !== 'approval-responded' && response?.approval ? [response] : [];
  });
  const approvals = deferred.map(({ toolCallId, approval }): ToolResponse => {
    return { toolCallId, state: 'approval-responded', approved: true, reason: approval?.reason };
  });
  return { responses: [...responses, ...approvals], deferred };
}

/** Ends the open calls of all messages but the last, which alone can take a response. */
export const withEarlierCallsEnded = (messages: readonly StoredMessage[]): StoredMessage[] =>
  messages.map((one, index) => (index === messages.length - 1 ? one : withEndedCalls(one)));

/**
 * Returns the messages that the answer gets. `messages` lacks those that the request removes.
 * @param olderIds - The ids in the request that belong to older messages than these.
 */
export function withRequest(
  messages: readonly StoredMessage[],
  { message, unsent = [], responses = [], seen }: ChatRequest,
  pageCalls: readonly string[],
  olderIds: ReadonlySet<string>,
): StoredMessage[] | undefined {
  const last = messages.at(-1);
  const answered = last && withResponses(last, responses, pageCalls);
  if (message !== undefined) {
    const kept = answered ? messages.with(-1, answered) : [];
    const ids = new Set([...olderIds, ...kept.map(({ id }) => id)]);
    // Only a request that names an older message in `removed` replaces it.
    if (ids.has(message.id)) return undefined;
    ids.add(message.id);
    // The page doesn't know whether a request without a reply has stored its message.
    return withEarlierCallsEnded([
      ...kept,
      ...unsent.filter(({ id }) => !ids.has(id) && ids.add(id)),
      message,
    ]);
  }
  if (answered === undefined || answered.parts.some(isWaiting)) return undefined;
  if (answered === last && responses.length > 0) return undefined;
  // Without `seen`, this may be the late copy of a request that another tab has made.
  if (answered === last && seen === undefined && isConcluded(last)) return undefined;
  const { ending: _, ...continued } = answered;
  return withEarlierCallsEnded(messages.with(-1, continued));
}

function isConcluded({ role, parts, ending }: StoredMessage): boolean {
  const last = parts.findLast((part) => 'toolCallId' in part || 'text' in part);
  return role === 'assistant' && ending === undefined && !(last && 'toolCallId' in last);
}
