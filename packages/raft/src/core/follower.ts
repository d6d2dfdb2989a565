// Applies a leader's entries, snapshots and commit index to a follower's log. Tracking the leader and sending
// replies is left to the `Raft` class.
import { assert } from '@actor/core/plugin';
import type { SnapshotMark } from './entry.ts';
import type { Log } from './log.ts';
import type { AppendEntries, AppendReply, ReadReply } from './message.ts';
import type { WriteTracker } from './write-tracker.ts';

export type AppendResult = Pick<AppendReply, 'index' | 'isRejected' | 'hintIndex' | 'hintTerm'>;

/** Returns the result for a log that matches the leader's up to `index`. */
export const createAcceptedResult = (index: number): AppendResult => ({
  index,
  isRejected: false,
  hintIndex: 0,
  hintTerm: 0,
});

/** Returns whether an AppendEntries message goes beyond this log's last index or commit index. */
export function hasNewEntriesOrCommit(log: Log, { prevIndex, entries, commit }: AppendEntries): boolean {
  return prevIndex + entries.length > log.last || commit > log.commit;
}

/** Appends the leader's entries if the log contains the entry that precedes them (Raft §5.3). */
export function appendFromLeader(log: Log, writes: WriteTracker, message: AppendEntries): AppendResult {
  const { prevIndex, prevTerm, entries, commit } = message;
  // The message starts before this node's commit index, so it is stale. Acknowledge the commit index instead,
  // which is safe because committed entries are identical on all nodes.
  if (prevIndex < log.commit) return createAcceptedResult(log.commit);
  if (log.termAt(prevIndex) !== prevTerm) return rejectWithHint(log, prevIndex, prevTerm);
  const first = log.findConflict(entries);
  if (first !== undefined) {
    if (first <= log.last) {
      log.truncate(first);
      writes.truncateFrom(first);
    }
    log.append(entries.slice(first - prevIndex - 1));
  }
  // Commit only up to the last entry of this message. Any entries after it may be left over from another
  // leader.
  const index = prevIndex + entries.length;
  log.commitTo(Math.min(commit, index));
  return createAcceptedResult(index);
}

/**
 * Builds the rejection of an append that doesn't match this log. It includes the last index at which the logs
 * could match, so that the leader can skip all conflicting entries of a term in one step.
 */
function rejectWithHint(log: Log, prevIndex: number, prevTerm: number): AppendResult {
  const hintIndex = log.findConflictByTerm(prevIndex, prevTerm);
  return { index: prevIndex, isRejected: true, hintIndex, hintTerm: log.termAt(hintIndex) ?? 0 };
}

/**
 * Restores the log from a snapshot, unless the log already contains the snapshot's last entry.
 * @returns Whether the log was replaced.
 */
export function restoreFromSnapshot(log: Log, writes: WriteTracker, snapshot: SnapshotMark): boolean {
  if (snapshot.index <= log.commit) return false;
  if (log.termAt(snapshot.index) === snapshot.term) {
    log.commitTo(snapshot.index);
    return false;
  }
  log.restore(snapshot);
  // Disk writes that are still in flight belong to the replaced log, so they must not mark any entry of the
  // new log as durable.
  writes.truncateFrom(1);
  return true;
}

/**
 * Advances the follower's commit index to the one in a heartbeat. No log check is needed, because the leader
 * never sends an index beyond what this follower has acknowledged.
 */
export function commitFromHeartbeat(log: Log, commit: number, isDamaged: boolean): void {
  assert(
    isDamaged || commit <= log.last,
    `entry ${commit} was acknowledged, but the log ends at ${log.last}`,
  );
  log.commitTo(Math.min(commit, log.last));
}

/**
 * Advances the follower's commit index to a read index, so that the read needn't wait for the leader's next message.
 * If the entry at that index is of the leader's term, the log matches the leader's up to there (Raft §5.3).
 */
export function commitFromReadReply(log: Log, { index, term }: ReadReply): void {
  if (log.termAt(index) === term) log.commitTo(index);
}
