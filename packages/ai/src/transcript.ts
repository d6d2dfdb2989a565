// The messages of a chat, and the rules for changing them. A client supplies only a user's message, or the
// responses that tool calls are waiting for. The browser uses this file too, so it imports only types.

import type { AskSpec, StreamSpec, ViewSpec } from '@actor/core';
import type { UIMessage, UIMessageChunk } from 'ai';

type Part = UIMessage['parts'][number];

/** A user's decision about a tool call, or the outcome of a tool that the page executes. */
export type ToolResponse = { toolCallId: string } & (
  | { state: 'approval-responded'; approved: boolean; reason?: string | undefined }
  | { state: 'output-available'; output?: unknown }
  | { state: 'output-error'; errorText: string }
);

/** The result of a tool that has finished after Stop, when the SDK no longer runs. */
export type LateResult = { toolCallId: string; output: unknown };

/**
 * A user's message, or the responses to all waiting tool calls. A message with a known id replaces the chat
 * from there.
 */
export type ChatRequest = {
  message?: UIMessage | undefined;
  responses?: ToolResponse[] | undefined;
  body?: unknown;
};

/** The stored messages of a chat. They include an answer once it has ended. */
export interface Transcript {
  /** Grows when an answer starts or ends. An answer is identified by the revision at which it started. */
  readonly revision: number;
  readonly isAnswering: boolean;
  readonly messages: UIMessage[];
}

/** The messages of a chat that its user may send. */
export type ChatMessages = {
  /**
   * Starts an answer, and replies with its revision. `mismatch` means that the request doesn't fit the stored
   * messages.
   */
  send: AskSpec<ChatRequest, number, { busy: void; full: void; mismatch: void }>;
  /** Stops the answer with this revision. */
  stop: AskSpec<number, void>;
  /** Yields an answer's chunks until it is stored. To resume, pass the last `count` as `after`. */
  follow: StreamSpec<
    { revision: number; after?: number | undefined },
    { count: number; chunks: UIMessageChunk[] }
  >;
  transcript: ViewSpec<void, Transcript, object, false>;
};

const isWaiting = (part: Part): boolean =>
  'toolCallId' in part &&
  (part.state === 'approval-requested' || (part.state === 'input-available' && !part.providerExecuted));

/** Returns the responses in a page's copy of a message for which the stored message is waiting. */
export function responsesIn(local: UIMessage | undefined, stored: UIMessage | undefined): ToolResponse[] {
  if (local === undefined || local.id !== stored?.id) return [];
  const waiting = stored.parts.filter(isWaiting).map((part) => 'toolCallId' in part && part.toolCallId);
  return local.parts.flatMap((part): ToolResponse[] => {
    if (!('toolCallId' in part) || !waiting.includes(part.toolCallId)) return [];
    const { toolCallId, state, approval, output, errorText } = part;
    if (state === 'approval-responded')
      return [{ toolCallId, state, approved: approval.approved, reason: approval.reason }];
    if (state === 'output-available') return [{ toolCallId, state, output }];
    return state === 'output-error' ? [{ toolCallId, state, errorText }] : [];
  });
}

/** Applies each response to its tool call, if that call is waiting for this kind of response. */
export function withResponses(message: UIMessage, responses: readonly ToolResponse[]): UIMessage {
  const parts = message.parts.map((part) => {
    if (!('toolCallId' in part) || !isWaiting(part)) return part;
    const response = responses.findLast(({ toolCallId }) => toolCallId === part.toolCallId);
    if (response?.state !== 'approval-responded') return part.approval ? part : { ...part, ...response };
    const { state, approved, reason } = response;
    return part.approval ? { ...part, state, approval: { ...part.approval, approved, reason } } : part;
  });
  return { ...message, parts: parts as Part[] };
}

/**
 * Ends the unfinished tool calls, because a provider rejects a call without a result, and the SDK would run
 * an approved one again.
 */
function withEndedCalls(message: UIMessage, results: readonly LateResult[] = []): UIMessage {
  const parts = message.parts.map((part) => {
    if (!('state' in part)) return part;
    if (part.state !== 'input-available' && part.state !== 'approval-responded') return part;
    if (part.approval?.approved === false) return { ...part, state: 'output-denied' };
    const result = results.findLast(({ toolCallId }) => toolCallId === part.toolCallId);
    if (result) return { ...part, ...result, state: 'output-available' };
    return {
      ...part,
      state: 'output-error',
      errorText: 'The tool was interrupted, and may have taken effect.',
    };
  });
  return { ...message, parts: parts as Part[] };
}

/**
 * Prepares a failed or stopped answer for use in later prompts. An aborted response keeps only its text,
 * because its metadata refers to items that the provider has not completed. The SDK would send the ids of
 * those items instead of the text.
 */
export function interrupted(message: UIMessage, results?: readonly LateResult[]): UIMessage {
  // A tool call is shown only when its response is complete.
  const completeIndex = message.parts.findLastIndex(
    (part) => part.type === 'step-start' || 'toolCallId' in part,
  );
  const parts = message.parts.flatMap((part, index): Part[] => {
    if (index <= completeIndex || !('text' in part)) return [part];
    return part.text.trim() === '' ? [] : [{ type: part.type, text: part.text, state: 'done' }];
  });
  return withEndedCalls({ ...message, parts }, results);
}

/** Returns the messages after a request, or undefined if it doesn't fit them. */
export function withRequest(
  messages: readonly UIMessage[],
  { message, responses = [] }: ChatRequest,
): UIMessage[] | undefined {
  if (message !== undefined) {
    const index = messages.findIndex(({ id }) => id === message.id);
    if (messages[index]?.role === 'assistant') return undefined;
    return [...messages.slice(0, index < 0 ? undefined : index).map((one) => withEndedCalls(one)), message];
  }
  const last = messages.at(-1);
  if (!last?.parts.some(isWaiting)) return undefined;
  const answered = withResponses(last, responses);
  return answered.parts.some(isWaiting) ? undefined : messages.with(-1, answered);
}
