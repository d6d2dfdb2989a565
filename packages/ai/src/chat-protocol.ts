// The protocol of a chat's entity, with the schemas that check what a client sends.

import {
  ask,
  type Protocol,
  protocol,
  type RunEnded,
  type StandardSchema,
  stream,
  tell,
  type TellSpec,
  type Undelivered,
  view,
  type ViewSpec,
} from '@actor/core';
import type { ResultOf } from '@actor/workflow';
import type { UIMessageChunk } from 'ai';
import { z } from 'zod/v4';
import { attachmentScheme, isKeyPreserved } from './attachments.ts';
import type { PrefixMessages } from './shared-prefix.ts';
import type { ChatMessages, ChatRequest, StoredMessage, Transcript } from './transcript.ts';
import type { SliceMessages, TurnMessages } from './turn.ts';

export type AllMessages = ChatMessages &
  PrefixMessages &
  SliceMessages & {
    revision: ViewSpec<void, number, object, false>;
    ended: TellSpec<RunEnded<ResultOf<TurnMessages>>>;
    notStarted: TellSpec<Undelivered<unknown>>;
    checkRun: TellSpec<{ answer: number; wasMissing: boolean }>;
    /** Handles the stored reminders that delete a feed. No code sets one. */
    deleteFeed: TellSpec<string>;
  };

/** Declares that a client may see all of a value. A gateway warns about a value without a schema. */
const whole = <T>() => z.unknown() as StandardSchema<T>;
const [id, toolCallId] = [z.string().min(1), z.string()];
const body = z.unknown().optional();
const approval = z.object({ reason: z.string().optional() }).optional();
// The SDK would download any other URL on the server. It would print a `data:` URL without a comma to the console.
const file = z.object({
  type: z.literal('file'),
  mediaType: z.string(),
  filename: z.string().optional(),
  url: z
    .string()
    .regex(new RegExp(`^(data:[^,]*,|${attachmentScheme})`))
    .refine(isKeyPreserved),
});
const text = z.object({ type: z.literal('text'), text: z.string() });
const data = z.object({ type: z.string().startsWith('data-'), id: z.string().optional(), data: body });
const userMessage = z.object({
  id,
  role: z.literal('user'),
  parts: z
    .array(
      z.union(
        [text, file, data],
        'must be text, data, or a file with a data: or attachment: URL (percent-encode its key)',
      ),
    )
    .min(1),
  metadata: body,
});
const response = z.discriminatedUnion('state', [
  z.object({
    toolCallId,
    state: z.literal('approval-responded'),
    approved: z.boolean(),
    reason: z.string().optional(),
  }),
  z.object({ toolCallId, state: z.literal('output-available'), output: body, approval }),
  z.object({ toolCallId, state: z.literal('output-error'), errorText: z.string(), approval }),
]);
const request = z.object({
  message: userMessage.optional(),
  unsent: z.array(userMessage).optional(),
  responses: z.array(response).optional(),
  removed: z.array(z.array(id).length(2)).optional(),
  seen: z.int().optional(),
  body,
});
const anyMessage = z.looseObject({
  id,
  role: z.enum(['system', 'user', 'assistant']),
  parts: z.array(z.looseObject({ type: z.string() })),
});
const trimming = z.object({ keepFrom: id, summary: anyMessage.optional() });

export const chatProtocol = (name: string): Protocol<AllMessages> =>
  protocol<AllMessages>(name, {
    send: ask(request as StandardSchema<ChatRequest>, z.int()),
    stop: ask(z.int(), z.void()),
    follow: stream(
      z.object({ revision: z.int(), after: z.int().optional() }),
      whole<{ count: number; chunks: UIMessageChunk[] }>(),
    ),
    transcript: view(undefined, whole<Transcript>()),
    older: ask(
      z.object({ before: z.int().nonnegative() }),
      whole<{ messages: StoredMessage[]; before: number | undefined }>(),
    ),
    append: ask(z.array(anyMessage) as StandardSchema<StoredMessage[]>),
    trim: ask(trimming as StandardSchema<{ keepFrom: string; summary?: StoredMessage | undefined }>),
    prefix: ask<number, string>(),
    revision: view<void, number>(),
    slice: view<number, Uint8Array>(),
    ended: tell<RunEnded<ResultOf<TurnMessages>>>(),
    notStarted: tell<Undelivered<unknown>>(),
    checkRun: tell<{ answer: number; wasMissing: boolean }>(),
    deleteFeed: tell<string>(),
  });
