// A model of the durable part of a group's log on one disk. It stores only each entry's term, because two
// logs with the same index and term agree on that entry and all earlier ones.
import type { HardState, LogPosition, LogState, LogWrite } from '@actor/core/plugin';

const emptyPosition: LogPosition = { index: 0, term: 0 };

export class DiskLog {
  hardState: HardState = { term: 0, vote: '', commit: 0 };
  snapshot: LogPosition = emptyPosition;
  #base: LogPosition = emptyPosition;
  /** The terms of the entries after the base. */
  #terms: number[] = [];
  /** The lowest index at which an in-flight write may have truncated the log. */
  #truncatedAt = Infinity;

  get base(): number {
    return this.#base.index;
  }
  get last(): number {
    return this.#base.index + this.#terms.length;
  }

  /** The last index that is durable whether or not the in-flight write completes. */
  get guaranteedLast(): number {
    return Math.min(this.last, this.#truncatedAt);
  }

  /** Returns the term at `index`, or `undefined` if the entry doesn't exist or was compacted. */
  termAt(index: number): number | undefined {
    return index === this.#base.index ? this.#base.term : this.#terms[index - this.#base.index - 1];
  }

  /** Returns whether the log has, or had before compaction, an entry of the term. */
  hasTerm(term: number): boolean {
    return this.#base.term >= term || this.#terms.lastIndexOf(term) >= 0;
  }

  startWrite({ truncateAfter = Infinity, resetTo }: LogWrite): void {
    this.#truncatedAt = Math.min(this.#truncatedAt, truncateAfter, resetTo?.index ?? Infinity);
  }

  write({ snapshot, resetTo, dropThrough, truncateAfter, entries = [], hardState }: LogWrite): void {
    if (snapshot !== undefined) this.snapshot = snapshot;
    if (resetTo !== undefined) {
      this.#base = resetTo;
      this.#terms = [];
    }
    if (dropThrough !== undefined) {
      this.#terms.splice(0, dropThrough.index - this.#base.index);
      this.#base = dropThrough;
    }
    if (truncateAfter !== undefined) this.#terms.length = truncateAfter - this.#base.index;
    for (const { term } of entries) this.#terms.push(term);
    if (hardState !== undefined) this.hardState = hardState;
    this.#truncatedAt = Infinity;
  }

  /**
   * Resets the model to what a restarted process read from disk, which includes at least every acknowledged
   * write.
   */
  reopen({ hardState, snapshot, base }: LogState, terms: readonly number[]): void {
    this.hardState = hardState;
    this.snapshot = snapshot ?? emptyPosition;
    this.#base = base;
    this.#terms = [...terms];
    this.#truncatedAt = Infinity;
  }
}
