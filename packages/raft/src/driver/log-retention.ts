// Drops committed entries from the log on disk, in a group whose machine has its own storage. A snapshot of such
// a group may take minutes to send, so entries stay on disk after they have left memory: always a fixed amount,
// and up to a limit what a member needs to catch up. Sizes count the writes of all groups, which share the files.
// They also count the data that the machine rebuilt from its entries, which bounds the time of a catch-up.
import type { NodeId } from '@actor/core';
import type { LogPosition, LogStorage } from '@actor/core/plugin';
import type { SnapshotMark } from '../core/entry.ts';
import type { CompactorOptions } from './compactor.ts';
import { toStoredMark } from './log-codec.ts';

export interface LogRetentionOptions extends CompactorOptions {
  readonly log: LogStorage;
}

/** A member that is catching up, and needs the entries after `index`. */
export interface LogReader {
  readonly nodeId: NodeId;
  readonly index: number;
  /** How much of a snapshot it has received. */
  readonly snapshotBytes: number;
}

interface Commit extends LogPosition {
  /** The value of `writtenBytes` at the time of the commit. */
  readonly writtenBytes: number;
}

/** The log that is always retained, as a multiple of `snapshotAfterBytes`. */
const retainedMultiplier = 4;
/**
 * The most log that is retained for a member, as multiples of `snapshotAfterBytes` and of the snapshot that it
 * has received. A member reaches the limit only if the group is written faster than the member can copy it.
 */
const limitMultipliers = { snapshotAfterBytes: 16, snapshot: 2 };

export class LogRetention {
  readonly #options: LogRetentionOptions;
  /** The positions through which the log may be dropped, oldest first. The first one is already due. */
  #commits: Commit[] = [];
  #droppedIndex: number;
  /** The index of the last commit that the log records. A machine may replay the log from an older one. */
  #markedIndex: number;

  constructor(options: LogRetentionOptions) {
    const { number, core, log } = options;
    const { snapshot, base } = log.state(number);
    this.#options = options;
    this.#markedIndex = snapshot?.index ?? 0;
    this.#droppedIndex = base.index;
    this.add(core.markAt(core.appliedIndex));
  }

  /** The total of the journal and of the rebuilt data. */
  get writtenBytes(): number {
    return this.#options.journal.writtenBytes + this.#options.replica.expandedBytes;
  }

  /** Records a commit of the machine's storage in the log. */
  add(mark: SnapshotMark): void {
    const { number: group, journal } = this.#options;
    this.#commits.push({ index: mark.index, term: mark.term, writtenBytes: this.writtenBytes });
    if (mark.index <= this.#markedIndex) return;
    this.#markedIndex = mark.index;
    journal.write({ group, snapshot: toStoredMark(mark) });
  }

  /** Forgets the earlier commits after a snapshot was installed, because it may have replaced the log. */
  restart(): void {
    const { number, log } = this.#options;
    const { base } = log.state(number);
    this.#commits = [{ index: base.index, term: base.term, writtenBytes: this.writtenBytes }];
    this.#droppedIndex = Math.max(this.#droppedIndex, base.index);
  }

  /** Drops the entries that are old enough and that no reader needs. Returns the readers that lose entries. */
  trim(readers: readonly LogReader[]): readonly LogReader[] {
    const { number: group, core, journal, logger, snapshotAfterBytes } = this.#options;
    if (core.isRestoring) return [];
    const served = readers.filter(({ index }) => index >= this.#droppedIndex);
    const ageOf = ({ writtenBytes }: Commit): number => this.writtenBytes - writtenBytes;
    const limitOf = ({ snapshotBytes }: LogReader): number =>
      limitMultipliers.snapshotAfterBytes * snapshotAfterBytes + limitMultipliers.snapshot * snapshotBytes;
    const canDropThrough = (commit: Commit | undefined): boolean =>
      commit !== undefined &&
      ageOf(commit) >= retainedMultiplier * snapshotAfterBytes &&
      served.every((reader) => reader.index >= commit.index || ageOf(commit) > limitOf(reader));
    while (canDropThrough(this.#commits[1])) this.#commits.shift();
    const { index = 0, term = 0 } = this.#commits[0] ?? {};
    if (index <= this.#droppedIndex) return [];
    this.#droppedIndex = index;
    journal.write({ group, dropThrough: { index, term } });
    const overtaken = served.filter((reader) => reader.index < index);
    for (const { nodeId } of overtaken)
      logger.warn(
        { group, peer: nodeId },
        'a member copies the Raft group more slowly than the group is written, and has to start again from a snapshot',
      );
    return overtaken;
  }
}
