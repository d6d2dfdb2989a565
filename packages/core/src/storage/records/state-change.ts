// Decides which changes of a key a store accepts, in memory or on disk. Replicas apply these rules to the logs of all
// releases, so a different result would make them diverge.

import type { Fence } from '../state-fence.ts';
import type { ListingChange } from '../state-listing.ts';
import { judgeTimes } from '../state-times.ts';
import { judgeWrite, type StateMark, type StateWrite } from '../state-write.ts';
import type { WriteChanges } from '../write-changes.ts';

/** The messages and items of a write, with their writer. */
export interface TableChanges extends WriteChanges {
  /**
   * The original, unhashed key of the entity that writes. The messages in `consume` are deleted from this
   * entity's queue.
   */
  readonly receiver: string;
}

/** A `save`, `append` or `delete`, with its encoded row and reminder record. @experimental */
export interface FencedWrite extends Omit<ListingChange, 'name'> {
  readonly kind: 'write';
  readonly write: StateWrite;
  readonly fence: Fence;
  readonly changes?: TableChanges | undefined;
}

/** A change of one key: that of `load`, of a write, of `putRow` or of `putTimes`. @experimental */
export type StateChange =
  | { readonly kind: 'claim'; readonly epoch: number }
  | FencedWrite
  | { readonly kind: 'row'; readonly row: Uint8Array; readonly fence: Fence }
  | { readonly kind: 'times'; readonly times: Uint8Array; readonly epoch: number };

/** Reads the parts of a key's record that only some decisions need. @experimental */
export interface RecordParts<R> {
  /** Returns false for a key that was never loaded, or was evicted. */
  exists(record: R): boolean;
  /** Returns true if the key has a value or events, and is no tombstone. */
  isListed(record: R): boolean;
  timesOf(record: R): Uint8Array | undefined;
  /** Returns a deletion for a key without a value or events. */
  lastWriteOf(record: R): StateWrite;
}

/** `taken` means that the store applies the change if it has room, and `ignored` that it succeeds without effect. */
type Verdict = 'taken' | 'ignored' | 'outdated' | 'too-large';

/** Decides whether a store accepts a change of the key that has this record. @experimental */
export function judgeChange<R extends StateMark>(
  record: R,
  parts: RecordParts<R>,
  change: StateChange,
  valueMaxBytes: number,
): Verdict {
  switch (change.kind) {
    case 'claim':
      return Number.isSafeInteger(change.epoch) && change.epoch >= record.owner ? 'taken' : 'outdated';
    case 'write':
      return judgeFencedWrite(record, parts, change, valueMaxBytes);
    case 'row': {
      const { epoch, version } = record.fence;
      const isCurrent = change.fence.epoch === epoch && change.fence.version === version;
      return isCurrent && parts.isListed(record) ? 'taken' : 'ignored';
    }
    case 'times': {
      if (change.epoch !== record.owner || !parts.exists(record)) return 'outdated';
      const verdict = judgeTimes(parts.timesOf(record), change.times, valueMaxBytes);
      if (verdict === 'repeated') return 'ignored';
      return verdict === 'passed' ? 'outdated' : verdict;
    }
  }
}

function judgeFencedWrite<R extends StateMark>(
  record: R,
  parts: RecordParts<R>,
  { write, fence, times }: FencedWrite,
  valueMaxBytes: number,
): Verdict {
  const verdict = judgeWrite(record, write, fence, valueMaxBytes);
  if (verdict !== 'taken' && verdict !== 'repeated') return verdict;
  const ofTimes = times === undefined ? verdict : judgeTimes(parts.timesOf(record), times, valueMaxBytes);
  if (verdict === 'taken') return ofTimes === 'taken' || ofTimes === 'too-large' ? ofTimes : 'outdated';
  const hasTimes = ofTimes === 'repeated' || ofTimes === 'passed';
  return hasTimes && isSameWrite(parts.lastWriteOf(record), write) ? 'ignored' : 'outdated';
}

function isSameWrite(a: StateWrite, b: StateWrite): boolean {
  if (a.kind === 'delete' || b.kind === 'delete') return a.kind === b.kind;
  return a.kind === b.kind && Buffer.compare(a.bytes, b.bytes) === 0;
}

/** Returns true if a store may grow by `growth` bytes. A change that doesn't grow it always fits. @experimental */
export const fitsTotalLimit = (heldBytes: number, growth: number, totalMaxBytes: number): boolean =>
  growth <= 0 || heldBytes + growth <= totalMaxBytes;
