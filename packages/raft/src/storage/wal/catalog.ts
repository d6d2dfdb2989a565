// The in-memory index of all groups in the WAL. It is built by applying frames in order: first from the
// segments at startup, then from each batch that becomes durable. Every frame must be consistent with its
// group's current state.

import type { LogPosition } from '@actor/core/plugin';

import type { Batch } from './batch.ts';
import { type Frame, frameType, payloadOf } from './frame.ts';
import { LogIndex } from './log-index.ts';
import type { Segment } from './segment.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class Catalog {
  readonly #groups = new Map<number, LogIndex>();

  get groups(): readonly number[] {
    return [...this.#groups.keys()].toSorted((a, b) => a - b);
  }

  find(group: number): LogIndex | undefined {
    return this.#groups.get(group);
  }

  /**
   * Applies a frame to the in-memory index. `origin` is the offset in the segment at which `view` starts. If
   * the frame doesn't fit the group's state, which means that earlier data is missing, it is applied as far
   * as possible and a description of the problem is returned.
   */
  apply(view: DataView, frame: Frame, segment: Segment, origin: number): string | undefined {
    if (frame.type === frameType.seal || frame.type === frameType.commit) return undefined;
    const known = this.#groups.get(frame.group);
    const log = known ?? new LogIndex();
    if (known === undefined) this.#groups.set(frame.group, log);
    // Handle entry frames, which are by far the most common, separately. This keeps the method small enough
    // for V8 to optimize away the allocation of the frame object.
    if (frame.type === frameType.entry) return applyEntry(log, frame, segment, origin);
    return applyMetadata(log, view, frame, known === undefined);
  }

  /**
   * Adds the state of every group to the first batch of a new segment, so that older segments are needed only
   * for their entries.
   */
  writeCheckpoint(batch: Batch): void {
    for (const [group, log] of this.#groups) {
      const { hardState, snapshot, base, last } = log.state;
      batch.add({ type: frameType.extent, group }, last, encodeBasePosition(base));
      batch.addWrite({ group, hardState, ...(snapshot && { snapshot }) });
    }
  }

  /**
   * The oldest segment that still holds an entry that a group needs, identified by the sequence number of its
   * first batch.
   */
  get oldestNeededSegment(): number {
    let oldest = Infinity;
    for (const log of this.#groups.values()) oldest = Math.min(oldest, log.oldestSegment);
    return oldest;
  }

  /** Returns the groups with entries in segments before `firstSequence`, oldest first. */
  groupsWithEntriesBefore(firstSequence: number): readonly (readonly [number, LogIndex])[] {
    const older = [...this.#groups].filter(([, log]) => log.oldestSegment < firstSequence);
    return older.sort(([, a], [, b]) => a.oldestSegment - b.oldestSegment);
  }
}

function applyMetadata(log: LogIndex, view: DataView, frame: Frame, isNew: boolean): string | undefined {
  const { index, term } = frame;
  switch (frame.type) {
    case frameType.hardState:
      log.hardState = { term, vote: decoder.decode(payloadOf(view, frame)), commit: index };
      return undefined;
    case frameType.snapshot:
      log.snapshot = { index, term, data: payloadOf(view, frame) };
      return undefined;
    case frameType.resetTo:
      log.resetTo({ index, term });
      return undefined;
    case frameType.dropThrough:
      return applyLogPrefixDrop(log, { index, term });
    case frameType.truncateAfter:
      return applyTruncate(log, index);
    default: {
      const base = decodeBasePosition(payloadOf(view, frame));
      if (base === undefined || base.index > index) return 'the stored index range of the group is invalid';
      return applyIndexRange(log, frame, base, isNew);
    }
  }
}

function applyEntry(log: LogIndex, frame: Frame, segment: Segment, origin: number): string | undefined {
  const { index, term, start, length } = frame;
  if (index === 0) return 'an entry has index 0';
  let problem: string | undefined;
  if (index <= log.lastIndex) {
    problem = `entry ${index} appears twice`;
    if (index > log.base.index) log.truncateAfter(index - 1);
    else log.resetTo({ index: index - 1, term: 0 });
  } else if (index > log.lastIndex + 1) {
    problem = `entries ${log.lastIndex + 1} to ${index - 1} are missing`;
    // A very large gap of missing entries would take too much memory to track entry by entry, so restart the
    // group's log after the gap.
    if (index - log.lastIndex > 100_000) log.resetTo({ index: index - 1, term: 0 });
    else log.markLostThrough(index - 1, term);
  }
  log.push(term, { segment, offset: origin + start, length });
  return problem;
}

function applyLogPrefixDrop(log: LogIndex, position: LogPosition): string | undefined {
  if (position.index >= log.base.index && position.index <= log.lastIndex) {
    log.dropThrough(position);
    return undefined;
  }
  if (position.index > log.lastIndex) log.resetTo(position);
  return `the entries to drop, up to ${position.index}, are missing`;
}

function applyTruncate(log: LogIndex, index: number): string | undefined {
  if (index >= log.base.index && index <= log.lastIndex) {
    log.truncateAfter(index);
    return undefined;
  }
  return `the log can't be truncated after entry ${index}, which is missing`;
}

function applyIndexRange(
  log: LogIndex,
  last: LogPosition,
  base: LogPosition,
  isNew: boolean,
): string | undefined {
  if (isNew) {
    log.resetTo(base);
    // This is the first frame that recovery has seen for the group, so the entries that it describes were in
    // segment files that have been deleted. Mark them as lost for now. Normally a later frame shows that they
    // were compacted or copied to a newer segment. Any that are still marked at the end of recovery are
    // reported as damage.
    log.markLostThrough(last.index, last.term);
    return undefined;
  }
  const { base: knownBase, last: knownLast } = log.state;
  // Don't compare terms if the last entry was in a deleted segment, because its real term is unknown.
  const isTermEstimated =
    knownLast.index > knownBase.index && log.locationOf(knownLast.index).segment === undefined;
  const hasSameEnd = knownLast.index === last.index && (isTermEstimated || knownLast.term === last.term);
  if (isSamePosition(knownBase, base) && hasSameEnd) return undefined;
  if (base.index > log.lastIndex || base.index < knownBase.index) log.resetTo(base);
  else log.dropThrough(base);
  if (last.index < log.lastIndex) log.truncateAfter(last.index);
  log.markLostThrough(last.index, last.term);
  return `the log spans entries ${knownBase.index} to ${knownLast.index}, but should span ${base.index} to ${last.index}`;
}

const isSamePosition = (a: LogPosition, b: LogPosition): boolean => a.index === b.index && a.term === b.term;

function encodeBasePosition({ index, term }: LogPosition): Uint8Array {
  const bytes = Buffer.alloc(16);
  bytes.writeBigUInt64LE(BigInt(index), 0);
  bytes.writeBigUInt64LE(BigInt(term), 8);
  return bytes;
}

function decodeBasePosition(bytes: Uint8Array): LogPosition | undefined {
  if (bytes.length !== 16) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const [index, term] = [Number(view.getBigUint64(0, true)), Number(view.getBigUint64(8, true))];
  return Number.isSafeInteger(index) && Number.isSafeInteger(term) ? { index, term } : undefined;
}
