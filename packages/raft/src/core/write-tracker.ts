// Tracks the disk writes in flight, and the index up to which the log is durable. If the log is truncated
// while a write is in flight, that write no longer counts for the truncated indexes.
import { assert } from '@actor/core/plugin';

interface PendingWrite {
  readonly seq: number;
  readonly term: number;
  /**
   * The log index up to which entries are durable once this write and all earlier writes have completed. It
   * is lowered if the log is truncated in the meantime.
   */
  last: number;
}

export class WriteTracker {
  #durableIndex: number;
  #durableTerm: number;
  #inFlightWrites: PendingWrite[] = [];
  #lastSeq = 0;
  #lastSubmittedIndex: number;
  #stalledTicks = 0;
  #lastWriteTicks = 0;
  /** Whether the write in flight has failed and is being retried. */
  isFailing = false;

  constructor(index: number, term: number) {
    this.#durableIndex = index;
    this.#lastSubmittedIndex = index;
    this.#durableTerm = term;
  }

  /** The highest log index that is durable on this node. */
  get durable(): number {
    return this.#durableIndex;
  }
  /** The term of the last durable hard state. */
  get durableTerm(): number {
    return this.#durableTerm;
  }
  /** The last index that was handed to the driver for writing. Entries up to it are durable or in flight. */
  get lastSubmittedIndex(): number {
    return this.#lastSubmittedIndex;
  }
  get inFlightWriteCount(): number {
    return this.#inFlightWrites.length;
  }
  /**
   * The number of ticks for which writes have been in flight without any of them completing. Each completed
   * write resets it to 0.
   */
  get stalledTicks(): number {
    return this.#stalledTicks;
  }

  /** The ticks that the last write took, or that the current one has taken if that is longer. */
  get writeTicks(): number {
    return Math.max(this.#lastWriteTicks, this.#stalledTicks);
  }

  tick(): void {
    if (this.inFlightWriteCount > 0) this.#stalledTicks++;
  }

  registerWrite(term: number, last: number): number {
    this.#lastSubmittedIndex = last;
    this.#inFlightWrites.push({ seq: ++this.#lastSeq, term, last });
    return this.#lastSeq;
  }

  /**
   * Records that the log was truncated from `index` onward. Earlier writes stored the old entries at those
   * indexes, so the new entries don't count as durable.
   */
  truncateFrom(index: number): void {
    this.#durableIndex = Math.min(this.#durableIndex, index - 1);
    this.#lastSubmittedIndex = Math.min(this.#lastSubmittedIndex, index - 1);
    for (const write of this.#inFlightWrites) write.last = Math.min(write.last, index - 1);
  }

  /**
   * Records that write `seq` and all earlier writes are durable. If the term has changed since the write
   * started, it returns false and doesn't advance the durable index. The index catches up shortly afterwards:
   * the new term must be written to disk too, and completing that write also marks the earlier entries as
   * durable.
   */
  complete(seq: number, term: number, currentTerm: number): boolean {
    assert(Number.isSafeInteger(seq) && seq <= this.#lastSeq, `write ${seq} was never handed out`);
    const complete = this.#inFlightWrites.findLast((write) => write.seq <= seq);
    this.#inFlightWrites = this.#inFlightWrites.filter((write) => write.seq > seq);
    if (complete === undefined) return false;
    this.isFailing = false;
    this.#lastWriteTicks = this.#stalledTicks;
    this.#stalledTicks = 0;
    this.#durableTerm = complete.term;
    if (term !== currentTerm) return false;
    this.#durableIndex = Math.max(this.#durableIndex, complete.last);
    return true;
  }
}
