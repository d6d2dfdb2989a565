// The agent's messages. A turn answers one question.

import { ask, protocol, refusals, type RunEnded, tell, type Undelivered, view } from '@actor/core';
import { z } from 'zod';

const ToolCall = z.object({ toolCallId: z.string(), toolName: z.string(), input: z.unknown() });
const Part = z.union([z.string(), z.object({ call: ToolCall, outcome: z.string() })]);
const Exchange = z.object({
  turn: z.int(),
  question: z.string(),
  answer: z.array(Part),
  status: z.enum(['writing', 'stopping', 'stopped', 'done', 'no budget', 'failed']),
});
export type Part = z.infer<typeof Part>;
export type Exchange = z.infer<typeof Exchange>;
type Result = 'done' | 'no budget';

/** The outcome of a tool whose turn has ended without its result. */
export const interrupted = 'interrupted, and may have taken effect';

/** Returns the position at which an answer continues. A tool call counts as one character. */
export const offsetOf = ({ answer }: Exchange) =>
  answer.reduce((sum, part) => sum + (typeof part === 'string' ? part.length : 1), 0);

export const Conversation = protocol('conversation', {
  send: ask(z.string().min(1).max(4_000), z.void(), refusals<{ busy: void }>()),
  stop: ask(z.int(), z.void()),
  decide: ask(z.object({ toolCallId: z.string(), isApproved: z.boolean() }), z.void()),
  transcript: ask(undefined, z.array(Exchange)),
  latest: view(undefined, Exchange),
  append: ask<{ turn: number; offset: number; text: string }, void, { late: void }>(),
  addTool: ask<Exclude<Part, string>>(),
  setOutcome: ask<{ toolCallId: string; outcome: string }>(),
  startFailed: tell<Undelivered<unknown>>(),
  turnEnded: tell<RunEnded<Result>>(),
});

export const Turn = protocol('turn', {
  run: ask<{ conversationId: string }, Result>(),
  decide: tell<boolean>(),
});

export const Budget = protocol('budget', {
  reserve: ask<number, boolean>(),
  release: ask<number>(),
  tokens: view(undefined, z.int()),
});
