// Scans the segments of a WAL in order to rebuild the groups, find the next write position and detect damage.
// It never writes: the caller decides what to do about a torn tail.

import type { LogDamage } from '@actor/core/plugin';

import { Catalog } from './catalog.ts';
import {
  chainChecksum,
  type Frame,
  frameType,
  isPayloadValid,
  payloadOf,
  readFrame,
  viewOf,
} from './frame.ts';
import { firstFrameOffset, readSegmentHeader, type Segment } from './segment.ts';
import { findCommitFrames, classifyTail } from './tail.ts';

const damageReportsMax = 1_000;

/** The end of the log, where writing resumes. */
export interface LogEnd {
  readonly segment: Segment;
  /** The offset in the segment at which the next batch will be written. */
  readonly position: number;
  readonly sequence: number;
  /** The last batch of the segment, which may not have been synced. */
  readonly lastBatch: { readonly position: number; readonly bytes: Buffer } | undefined;
  /**
   * The end offset of the partially written batch that a crash left after `position`. It equals `position` if
   * there is none.
   */
  readonly tornEnd: number;
}

interface ParsedBatch {
  readonly frames: readonly Frame[];
  readonly end: number;
}

export class WalScanner {
  readonly catalog: Catalog = new Catalog();
  readonly #storeId: string;
  readonly #checksumSeed: number;
  readonly #damage: LogDamage[] = [];
  #logEnd: LogEnd | undefined;
  /** The id of the next segment, as recorded in the seal frame at the end of the previous segment. */
  #expectedNextSegmentId: string | undefined;

  constructor(storeId: string, salt: number) {
    this.#storeId = storeId;
    this.#checksumSeed = salt;
  }

  get damage(): readonly LogDamage[] {
    return this.#damage;
  }

  get end(): LogEnd | undefined {
    return this.#logEnd;
  }

  /**
   * Scans the next segment, in name order. Returns false if the segment is empty and unreferenced, so that it
   * can be deleted.
   */
  add(segment: Segment, bytes: Buffer): boolean {
    if (this.#logEnd !== undefined && this.#expectedNextSegmentId === undefined) {
      // The previous segment has no seal frame. If this segment is empty, the process crashed while switching
      // to it, and it can be deleted.
      if (
        classifyTail(viewOf(bytes), firstFrameOffset, segment.firstSequence, this.#checksumSeed).kind ===
        'empty'
      )
        return false;
      this.#recordDamage({ why: `segment ${this.#logEnd.segment.id} has a successor but is not sealed` });
    } else if (this.#expectedNextSegmentId !== undefined && this.#expectedNextSegmentId !== segment.id) {
      this.#recordDamage({ why: `segment ${this.#expectedNextSegmentId} is missing` });
    }
    const header = readSegmentHeader(bytes);
    if (header?.storeId !== this.#storeId) {
      this.#recordDamage({ why: `the header of segment ${segment.id} is damaged or belongs to another log` });
    } else if (header.sizeBytes !== bytes.length) {
      this.#recordDamage({ why: `segment ${segment.id} has ${bytes.length} bytes, not ${header.sizeBytes}` });
    }
    this.#scanSegment(segment, bytes);
    return true;
  }

  /** Reports missing segments and lost entries. Call it after the last segment. */
  finish(): void {
    if (this.#logEnd === undefined) this.#recordDamage({ why: 'all segments are missing' });
    if (this.#expectedNextSegmentId !== undefined)
      this.#recordDamage({ why: `segment ${this.#expectedNextSegmentId} is missing` });
    for (const group of this.catalog.groups) {
      const log = this.catalog.find(group);
      if (log === undefined) continue;
      for (let index = log.base.index + 1; index <= log.lastIndex; index += 1) {
        if (log.locationOf(index).segment !== undefined) continue;
        // The number of lost entries may be enormous, so stop at the reporting limit.
        if (this.#damage.length >= damageReportsMax) return;
        const term = log.term(index);
        this.#recordDamage({
          group,
          index,
          ...(term === undefined ? {} : { term }),
          why: 'the entry is missing',
        });
      }
    }
  }

  #scanSegment(segment: Segment, bytes: Buffer): void {
    const view = viewOf(bytes);
    let position = firstFrameOffset;
    let sequence = segment.firstSequence;
    let last: { readonly start: number; readonly end: number } | undefined;
    let tornEnd = 0;
    this.#expectedNextSegmentId = undefined;
    while (this.#expectedNextSegmentId === undefined) {
      const batch = this.#readBatch(view, position, sequence);
      if (batch !== undefined) {
        for (const frame of batch.frames) this.#applyFrame(view, frame, segment);
        last = { start: position, end: batch.end };
        position = batch.end;
        sequence += 1;
        continue;
      }
      const tail = classifyTail(view, position, sequence, this.#checksumSeed);
      if (tail.kind === 'torn') tornEnd = tail.end;
      if (tail.kind !== 'damaged') break;
      const next = this.#salvageBatch(view, segment, position, sequence, tail.why);
      if (next === undefined) break;
      ({ position, sequence } = next);
    }
    // Copy the batch so that the whole segment doesn't stay in memory.
    const lastBatch = last && {
      position: last.start,
      bytes: Buffer.from(bytes.subarray(last.start, last.end)),
    };
    this.#logEnd = { segment, position, sequence, lastBatch, tornEnd: Math.max(tornEnd, position) };
  }

  /** Returns the batch at `start` if it is intact and has the expected sequence number. */
  #readBatch(view: DataView, start: number, sequence: number): ParsedBatch | undefined {
    const frames: Frame[] = [];
    let chain = this.#checksumSeed;
    for (let at = start; ;) {
      const frame = readFrame(view, at, this.#checksumSeed);
      if (frame === undefined) return undefined;
      if (frame.type === frameType.commit) {
        const isComplete = frame.index === sequence && frame.payloadChecksum === chain;
        return isComplete ? { frames, end: frame.end } : undefined;
      }
      if (!isPayloadValid(view, frame, this.#checksumSeed)) return undefined;
      frames.push(frame);
      chain = chainChecksum(view, at, chain);
      at = frame.end;
    }
  }

  #applyFrame(view: DataView, frame: Frame, segment: Segment): void {
    if (frame.type === frameType.seal) {
      this.#expectedNextSegmentId = Buffer.from(payloadOf(view, frame)).toString('latin1');
      return;
    }
    const why = this.catalog.apply(view, frame, segment, 0);
    if (why !== undefined)
      this.#recordDamage({ group: frame.group, index: frame.index, term: frame.term, why });
  }

  /**
   * Applies the intact frames of a damaged batch. Returns the position of the next batch, if it can be found.
   */
  #salvageBatch(
    view: DataView,
    segment: Segment,
    start: number,
    sequence: number,
    why: string,
  ): { readonly position: number; readonly sequence: number } | undefined {
    let isLocated = false;
    let at = start;
    for (;;) {
      const frame = readFrame(view, at, this.#checksumSeed);
      if (frame === undefined) break;
      at = frame.end;
      if (frame.type === frameType.commit) {
        if (!isLocated || frame.index !== sequence) this.#recordDamage({ why });
        return { position: frame.end, sequence: frame.index + 1 };
      }
      if (isPayloadValid(view, frame, this.#checksumSeed)) {
        this.#applyFrame(view, frame, segment);
        continue;
      }
      isLocated = true;
      this.#recordCorruptFrame(view, frame, segment);
    }
    this.#recordDamage({ why });
    for (const commit of findCommitFrames(view, at, view.byteLength, this.#checksumSeed)) {
      if (commit.index >= sequence) return { position: commit.end, sequence: commit.index + 1 };
    }
    return undefined;
  }

  #recordCorruptFrame(view: DataView, frame: Frame, segment: Segment): void {
    const { group, index, term } = frame;
    if (frame.type !== frameType.entry) {
      this.#recordDamage({ group, why: 'a metadata frame of the group does not match its checksum' });
      return;
    }
    // Index the entry anyway, because its location is known. Reading it will fail.
    this.#applyFrame(view, frame, segment);
    this.#recordDamage({ group, index, term, why: "the entry's data does not match its checksum" });
  }

  #recordDamage(damage: LogDamage): void {
    // Limit the number of damage reports. One is enough to make the log reject all appends, and the others
    // only help the operator.
    if (this.#damage.length < damageReportsMax) this.#damage.push(damage);
  }
}
