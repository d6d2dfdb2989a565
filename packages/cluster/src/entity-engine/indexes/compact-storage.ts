// How a library makes the states, events and index rows of its entities smaller, from cluster version 9.

import type { ContentCodec } from '../persistence/stored-entry.ts';
import type { AnyFields } from './query.ts';

/** The value of the hook `compact`. @experimental */
export interface CompactStorage {
  readonly state: ContentCodec;
  readonly event: ContentCodec;
  /** The indexed fields that a row omits while they are null. A list that begins with one is sparse. */
  readonly optionalFields: readonly string[];
  /**
   * Returns true if a state with these indexed fields needs no row. Queries may then omit it, but an export has it.
   * @param isCompact - False before version 9.
   */
  readonly isUnlisted: (fields: AnyFields, isCompact: boolean) => boolean;
}
