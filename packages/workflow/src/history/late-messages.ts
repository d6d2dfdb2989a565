// The stored list of messages that went to a detached branch. It outlives the round, so it has its own copies, and is kept small.

import type { HistoryEntry } from '../status.ts';
import { bytesOf, type Kept } from './values.ts';

/** This is a stored format. */
export interface LateMessage {
  readonly name: string;
  readonly key: string;
  /** Absent if the payload is too large. */
  readonly value?: Kept;
}

const lateMax = 20;
const payloadMaxBytes = 1_000;

const isSame = (one: LateMessage, other: LateMessage | undefined): boolean =>
  one.name === other?.name && one.key === other.key;

/** Returns the messages of `list` that `earlier` doesn't have. */
export const addedTo = (
  earlier: readonly LateMessage[],
  list: readonly LateMessage[],
): readonly LateMessage[] => list.filter((one) => !earlier.some((other) => isSame(one, other)));

/**
 * Returns the new list, or undefined if it stays as it is. A replay reports the same changes again.
 * @param changes - for each entry of a wait, whether its message is late
 */
export function changedLateMessages(
  list: readonly LateMessage[],
  changes: ReadonlyMap<HistoryEntry, boolean>,
): readonly LateMessage[] | undefined {
  const all = [...changes];
  const late = all.flatMap(([{ message, value }, isLate]) =>
    isLate && message !== undefined
      ? [{ ...message, ...(bytesOf(value) <= payloadMaxBytes && { value }) }]
      : [],
  );
  const retained = list.filter(
    (one) => !all.some(([{ message }, isLate]) => !isLate && isSame(one, message)),
  );
  const added = addedTo(retained, late.slice(-lateMax));
  if (added.length === 0 && retained.length === list.length) return undefined;
  return [...retained, ...added].slice(-lateMax);
}
