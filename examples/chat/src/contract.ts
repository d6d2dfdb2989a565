// All that a page can say and hear. The gateway checks both directions against these schemas.

import { ask, protocol, refusals, stream, tell, topic } from '@actor/core';
import { z } from 'zod';
import { roomNames, textMaxLength } from './rules.ts';

const count = z.int().nonnegative();
const status = z.enum(['writing', 'done', 'stopped', 'failed']);

const line = z.object({
  /** Counts from 1 in each room. */
  id: count,
  /** Made by the page that wrote the line, which knows it again by that. */
  key: z.string().optional(),
  by: z.string(),
  atMs: z.number(),
  text: z.string(),
  /** Only the bot's lines are ever anything but `done`. */
  status,
});
export type Line = z.infer<typeof line>;

const post = z.object({ key: z.string().max(40), text: z.string().trim().min(1).max(textMaxLength) });
export type Post = z.infer<typeof post>;

export const Room = protocol('room', {
  post: tell(post, refusals<{ botIsBusy: void }>()),
  /** The lines after that one, and then each new one. Without `after` it begins with the last few. */
  lines: stream(z.object({ after: count.optional() }), line),
  history: ask(z.object({ before: count.optional() }), z.array(line)),
  /** The text of a line from that character on, as the bot writes it. */
  answer: stream(z.object({ id: count, from: count }), z.object({ text: z.string(), status })),
  stop: tell(z.object({ id: count })),
  /** The name of the node that the room runs on, repeated as a heartbeat. After a move, `resume` brings the next name. */
  home: stream(undefined, z.string()),
});

const people = z.object({
  here: z.array(z.string()),
  typing: z.array(z.string()),
  /** Changes when the list has moved to another node, where it starts empty. */
  sinceMs: z.number(),
  /** False while people may still be finding the list there. */
  isComplete: z.boolean(),
});

export const Presence = protocol('presence', {
  /** To open this stream is to come, and its end is leaving. */
  join: stream(undefined, people),
  typing: tell(z.boolean()),
});

const marks = z.partialRecord(z.enum(roomNames), count);
export type Marks = z.infer<typeof marks>;

export const Reader = protocol('reader', {
  read: tell(z.object({ room: z.enum(roomNames), id: count })),
  /** The last line that this user has read in each room, on any device. */
  marks: stream(undefined, marks),
  /** For the entity itself: the gateway does not expose it. */
  forget: tell(),
});

/** `latest/<room>`: the id of the room's last line. Every page hears this of every room. */
export const latest = topic('latest', count);
