// The persistent state of a Raft node: log entries, the hard state (term and vote), and snapshot metadata.
import type { Configuration } from './configuration.ts';
import type { PeerId } from './peer.ts';

interface Position {
  /** The position in the log. Indexes start at 1 and have no gaps. */
  readonly index: number;
  /** The term of the leader that created the entry. */
  readonly term: number;
}

/** A log entry with data for the state machine. */
export interface Command extends Position {
  readonly kind: 'command';
  readonly data: Uint8Array;
}

/**
 * The empty entry that a new leader appends so that it can commit the entries of earlier terms (Raft §5.4.2,
 * §8).
 */
interface NoOp extends Position {
  readonly kind: 'no-op';
}

/**
 * A log entry with the complete configuration after a membership change. It takes effect when it is
 * *appended*, not when it is committed. The active configuration is therefore always the last one in the log,
 * also after a truncation.
 */
interface ConfigEntry extends Position {
  readonly kind: 'config';
  readonly configuration: Configuration;
}

export type Entry = Command | NoOp | ConfigEntry;

/**
 * The fixed size that each entry counts against byte limits, in addition to its data. Without it, the number
 * of empty entries would be unlimited.
 */
export const entryOverheadBytes = 32;

/** Returns the size of an entry as counted against byte limits. */
export const sizeOf = (entry: Entry): number =>
  entryOverheadBytes + (entry.kind === 'command' ? entry.data.byteLength : 0);

/** The V8 heap overhead of one entry: the entry object, the view of its data, and its slot in the log. */
const entryHeapBytes = 160;

/** Returns how much memory the entry takes while it is in the log. */
export const heldBytesOf = (entry: Entry): number => sizeOf(entry) - entryOverheadBytes + entryHeapBytes;

/** The state that must be durable before any message that depends on it is sent. */
export interface HardState {
  readonly term: number;
  /** The candidate that this node voted for in `term`, or {@link nobody}. */
  readonly vote: PeerId;
  /**
   * The commit index, stored only to speed up a restart. It may be out of date, because changing it never
   * triggers a write.
   */
  readonly commit: number;
}

/**
 * Snapshot metadata: the last index and term that the snapshot covers, and the full committed configuration
 * at that index.
 */
export interface SnapshotMark extends Position {
  readonly configuration: Configuration;
}
