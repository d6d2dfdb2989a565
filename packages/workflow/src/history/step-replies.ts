// Limits the replies that a run stores for the keyed calls of its unfinished steps and undos. A receiver forgets a key
// after some days, but a stuck run waits without a limit. So the run holds these replies until their step has an outcome.
//
// A call without a record is new only if every earlier attempt has ended, and all its calls had room.

import type { History } from './history.ts';
import type { StepReply, StepStart, StepState } from './records.ts';
import { serializedByteLength } from './values.ts';

/** The number of replies in one run. */
export const stepRepliesMax = 500;
/** The size of their values in one run. A reply whose value doesn't fit still keeps its call from running again. */
const valuesMaxBytes = 30_000;
export const stepReplyMaxBytes = 10_000;

/**
 * Returns the part of `added` for which the run has room.
 * @param earlier - The step's stored records. One that `added` replaces needs no further room.
 */
export function fitStepReplies(
  waits: Readonly<Record<string, StepState>>,
  earlier: readonly StepReply[],
  added: readonly StepReply[],
): StepReply[] {
  const stored = Object.values(waits).flatMap(({ start }) => start?.replies ?? []);
  let freeBytes = stored.reduce((free, { value }) => free - serializedByteLength(value), valuesMaxBytes);
  let freeCount = stepRepliesMax - stored.length;
  const earlierIds = new Set(earlier.map(({ id }) => id));
  const fitting = added.filter(({ id }) => earlierIds.has(id) || (freeCount -= 1) >= 0);
  return fitting.map((reply) => {
    const bytes = serializedByteLength(reply.value);
    if (bytes > freeBytes) return { id: reply.id };
    freeBytes -= bytes;
    return reply;
  });
}

/** Returns a time before which the step or undo with this start record can't have run. */
export function earliestStartMs({ entries, round }: History, { askedAt = 0 }: StepStart): number {
  return entries[askedAt - 1]?.atMs ?? round?.beganMs ?? 1;
}

/**
 * Returns the time since which a step may have made calls that the run has no record of, or undefined if it has made none.
 * @param next - The start record for the step's next attempt.
 */
export function findUnrecordedSinceMs(history: History, id: string, next: StepStart): number | undefined {
  const { waits, untracked } = history;
  const { start, tries = 0 } = waits[id] ?? {};
  if (start?.hasAllReplies === true) return undefined;
  if (start?.unrecordedSinceMs !== undefined) return start.unrecordedSinceMs;
  const mayHaveRun =
    start !== undefined || tries > 0 || (untracked !== undefined && (next.askedAt ?? 0) <= untracked.upTo);
  return mayHaveRun ? earliestStartMs(history, next) : undefined;
}
