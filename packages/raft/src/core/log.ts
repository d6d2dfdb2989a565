// The in-memory Raft log of one node, from the compaction point onward. It maintains `base ≤ durable ≤ last`
// and `commit ≤ last`, and tracks the active configuration: the last one in the log, or else the snapshot's.
import { assert, ByteArena } from '@actor/core/plugin';
import type { Configuration } from './configuration.ts';
import { heldBytesOf, sizeOf, type Entry, type SnapshotMark } from './entry.ts';
import { TermRuns } from './term-runs.ts';

interface IndexedConfiguration {
  readonly index: number;
  readonly configuration: Configuration;
}

export class Log {
  #snapshot: SnapshotMark;
  /**
   * The index before the first entry. It equals the snapshot's index, or is lower if older entries are
   * retained for slow followers.
   */
  #baseIndex: number;
  #entries: Entry[] = [];
  #heldBytes = 0;
  /**
   * The memory into which the data of appended commands is copied. The original data is a view of a larger
   * buffer, such as Node's buffer pool, and storing that view would keep the whole buffer in memory.
   */
  readonly #commandArena = new ByteArena();
  #terms: TermRuns;
  #commitIndex: number;
  /**
   * The membership configurations in log order. The first is the one that was active at the start of the
   * in-memory log or in the snapshot, and the rest come from configuration entries in the log.
   */
  #configurations: IndexedConfiguration[];

  /**
   * Creates a log from a snapshot and the entries that follow it.
   * @param commit - The known commit index. It is raised to the snapshot's index if it is lower.
   */
  constructor(snapshot: SnapshotMark, entries: readonly Entry[], commit: number) {
    this.#snapshot = snapshot;
    this.#baseIndex = snapshot.index;
    this.#terms = new TermRuns(snapshot.index, snapshot.term);
    this.#configurations = [snapshot];
    this.#commitIndex = snapshot.index;
    this.append(entries);
    this.commitTo(Math.max(commit, snapshot.index));
  }

  get snapshot(): SnapshotMark {
    return this.#snapshot;
  }
  /** The lowest index whose term is known. The first entry is at `base + 1`. */
  get base(): number {
    return this.#baseIndex;
  }
  get last(): number {
    return this.#baseIndex + this.#entries.length;
  }
  /** The memory that the entries use. */
  get heldBytes(): number {
    return this.#heldBytes;
  }
  get lastTerm(): number {
    return this.#terms.termAt(this.last);
  }
  get commit(): number {
    return this.#commitIndex;
  }
  get configuration(): Configuration {
    return (this.#configurations.at(-1) ?? this.#snapshot).configuration;
  }
  /** The last configuration that is known to be committed. */
  get committedConfiguration(): Configuration {
    const found = this.#configurations.findLast(({ index }) => index <= this.#commitIndex);
    return (found ?? this.#snapshot).configuration;
  }
  /** The log index of the active configuration. */
  get configIndex(): number {
    return (this.#configurations.at(-1) ?? this.#snapshot).index;
  }

  /** Returns the term of the entry at `index`, or `undefined` if it is beyond the log or was compacted. */
  termAt(index: number): number | undefined {
    return index < this.#baseIndex || index > this.last ? undefined : this.#terms.termAt(index);
  }

  entryAt(index: number): Entry | undefined {
    return index <= this.#baseIndex ? undefined : this.#entries[index - this.#baseIndex - 1];
  }

  /**
   * Returns the entries from `from` through `to`, limited to `maxBytes`. The first entry is returned whatever
   * its size.
   */
  slice(from: number, to: number, maxBytes: number): readonly Entry[] {
    const taken: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= to; index++) {
      const entry = this.entryAt(index);
      assert(entry !== undefined, `entry ${index} must be in the log`);
      bytes += sizeOf(entry);
      if (taken.length > 0 && bytes > maxBytes) break;
      taken.push(entry);
    }
    return taken;
  }

  /**
   * Returns whether a log with this last index and term is at least as up to date as this log (Raft §5.4.1).
   */
  isCandidateUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm === this.lastTerm ? lastIndex >= this.last : lastTerm > this.lastTerm;
  }

  /** Returns the highest index at which this log could match a log that has `term` at `index`. */
  findConflictByTerm(index: number, term: number): number {
    return this.#terms.lastIndexWithTermAtMost(Math.min(index, this.last), term);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.last + 1, `entry ${entry.index} must directly follow entry ${this.last}`);
      assert(entry.term >= this.lastTerm, `the term must not decrease at entry ${entry.index}`);
      this.#entries.push(
        entry.kind === 'command' ? { ...entry, data: this.#commandArena.own(entry.data) } : entry,
      );
      this.#heldBytes += heldBytesOf(entry);
      this.#terms.append(entry.index, entry.term);
      if (entry.kind === 'config') this.#configurations.push(entry);
    }
  }

  /**
   * Returns the index of the first of `entries` that is missing from the log or conflicts with it, or
   * `undefined` if all match. If all match, the caller must not truncate the log after them, because they may
   * come from a delayed message.
   */
  findConflict(entries: readonly Entry[]): number | undefined {
    return entries.find((entry) => this.termAt(entry.index) !== entry.term)?.index;
  }

  /**
   * Removes the entries from `index` onward. Truncating a committed entry would violate Raft's safety, so it
   * fails an assertion and stops the node.
   */
  truncate(index: number): void {
    assert(index > this.#commitIndex, `entry ${index} is committed and must not be truncated`);
    this.#release(this.#entries.splice(index - this.#baseIndex - 1));
    this.#terms.truncate(index);
    while (this.#configurations.length > 1 && this.configIndex >= index) this.#configurations.pop();
  }

  commitTo(index: number): void {
    assert(index <= this.last, `commit index ${index} is beyond the last index ${this.last}`);
    this.#commitIndex = Math.max(this.#commitIndex, index);
  }

  /** Returns the metadata for a snapshot taken at a committed index. */
  snapshotMarkAt(index: number): SnapshotMark {
    const term = this.termAt(index);
    assert(
      term !== undefined && index <= this.#commitIndex,
      `snapshot index ${index} must be a committed entry of the log`,
    );
    const found = this.#configurations.findLast((config) => config.index <= index) ?? this.#snapshot;
    return { index, term, configuration: found.configuration };
  }

  /**
   * Records a durable snapshot and discards the entries up to `base`. A `base` below the snapshot's index
   * retains entries for slow followers.
   */
  compact(mark: SnapshotMark, base: number): void {
    assert(
      base <= mark.index && mark.index <= this.#commitIndex,
      'compacted entries must be covered by a committed snapshot',
    );
    this.#snapshot = mark;
    if (base <= this.#baseIndex) return;
    this.#terms.compact(base);
    this.#release(this.#entries.splice(0, base - this.#baseIndex));
    this.#baseIndex = base;
    const firstRetained = this.#configurations.findLastIndex((config) => config.index <= base);
    this.#configurations.splice(0, Math.max(firstRetained, 0));
  }

  /** Replaces the whole log, including its configurations, with a snapshot from the leader. */
  restore(snapshot: SnapshotMark): void {
    assert(
      snapshot.index > this.#commitIndex,
      `snapshot index ${snapshot.index} must be above the commit index`,
    );
    this.#snapshot = snapshot;
    this.#baseIndex = snapshot.index;
    this.#entries = [];
    this.#heldBytes = 0;
    this.#terms = new TermRuns(snapshot.index, snapshot.term);
    this.#configurations = [snapshot];
    this.#commitIndex = snapshot.index;
  }

  #release(entries: readonly Entry[]): void {
    for (const entry of entries) this.#heldBytes -= heldBytesOf(entry);
  }
}
