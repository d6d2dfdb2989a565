// Finds out whether an entity's state in memory has changed, by comparing encoded states. Two states count as equal if
// a save would store the same bytes for them.

import type { StateComparer } from '@actor/core/internal';
import type { StateFormat } from '../persistence/state-format.ts';
import type { StoredParts } from '../persistence/stored-parts.ts';

/**
 * Creates a comparer for the data that is stored at this moment.
 * @param stored - undefined if the entity can't write any more, because it was deleted or is about to be reloaded
 */
export function createStateComparer(
  format: StateFormat,
  stored: StoredParts | undefined,
  initial: () => unknown,
): StateComparer {
  const tryEncode = (read: () => unknown): Uint8Array | undefined => {
    try {
      return format.encode({ state: read(), receipts: [] });
    } catch {
      // An entity that only records events may have a state that can't be encoded.
      return undefined;
    }
  };
  const equals = (bytes: Uint8Array, state: unknown): boolean => {
    const other = tryEncode(() => state);
    return other !== undefined && Buffer.compare(bytes, other) === 0;
  };
  const replay = ({ snapshot, events }: StoredParts): unknown =>
    format.replay(snapshot, events, initial).state;
  return {
    remember(state, maxBytes = Infinity) {
      const bytes = tryEncode(() => state);
      return bytes === undefined || bytes.length > maxBytes ? undefined : (later) => equals(bytes, later);
    },
    isRememberedStored: (isEqual) => stored !== undefined && isEqual(replay(stored)),
    isStored(state) {
      const bytes = stored && tryEncode(() => replay(stored));
      return bytes && equals(bytes, state);
    },
  };
}
