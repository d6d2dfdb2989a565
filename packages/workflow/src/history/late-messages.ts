// The stored list of late messages, which went to a branch that the workflow function was not awaiting. The
// list outlives the round, so it holds its own copies of the payloads and is kept small.

import type { HistoryEntry } from '../contract/status.ts';
import { serializedByteLength, type Serialized } from './values.ts';

/** A message that the workflow function may never have used. This is a stored format. */
export interface LateMessage {
  readonly name: string;
  readonly key: string;
  /** The serialized payload. It is absent if the payload is too large. */
  readonly value?: Serialized;
}

const lateMessagesMax = 20;
const payloadMaxBytes = 1_000;

const isSameMessage = (one: LateMessage, other: LateMessage | undefined): boolean =>
  one.name === other?.name && one.key === other.key;

/** Returns the messages that are in `list` but not in `earlier`. */
export const findNewLateMessages = (
  earlier: readonly LateMessage[],
  list: readonly LateMessage[],
): readonly LateMessage[] => list.filter((one) => !earlier.some((other) => isSameMessage(one, other)));

/**
 * Applies the changes to the list of late messages. Returns undefined if the list is unchanged, as when a
 * replay reports the same changes again.
 * @param changes - For each entry that consumed a message, whether that message is late.
 */
export function applyLateMessageChanges(
  list: readonly LateMessage[],
  changes: ReadonlyMap<HistoryEntry, boolean>,
): readonly LateMessage[] | undefined {
  const all = [...changes];
  const late = all.flatMap(([{ message, value }, isLate]) =>
    isLate && message !== undefined
      ? [{ ...message, ...(serializedByteLength(value) <= payloadMaxBytes && { value }) }]
      : [],
  );
  const retained = list.filter(
    (one) => !all.some(([{ message }, isLate]) => !isLate && isSameMessage(one, message)),
  );
  const added = findNewLateMessages(retained, late.slice(-lateMessagesMax));
  if (added.length === 0 && retained.length === list.length) return undefined;
  return [...retained, ...added].slice(-lateMessagesMax);
}
