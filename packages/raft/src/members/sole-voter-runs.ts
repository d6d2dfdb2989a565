// Distinguishes two logs that were continued separately from copies of the same disk.
//
// Normally, entries with the same index and term are identical, because a majority elects one leader per
// term. A group's only voter elects itself, however, so it and a copy of its disk can write different entries
// with the same index and term. Each start of such a voter, called a run, therefore gets a random id, which
// its followers also store.

import { isListOfCounts } from '../checks.ts';

/**
 * One period from start to stop of a node that is its group's only voter. That process wrote the entries
 * after `index`, up to where the next such period begins.
 */
export interface SoleVoterRun {
  readonly group: number;
  readonly id: number;
  readonly index: number;
}

/**
 * The maximum number of `SoleVoterRun` records per group. A record is added each time a node starts as the
 * group's only voter, and the oldest is dropped first. The records are needed to verify the log of a node
 * that was restored from a disk image. If the image is older than the oldest record, that node can't rejoin.
 */
const soleVoterRunsPerGroupMax = 32;
const soleVoterRunsMax = 512;

/**
 * Returns the id of the process that wrote the entry at `index`. A group's only voter picks a random id each
 * time it starts, and `runs` lists these ids with the log index at each start. Returns undefined if `runs`
 * has no start before that entry.
 */
export function soleVoterRunIdAt(
  runs: readonly SoleVoterRun[],
  group: number,
  index: number,
): number | undefined {
  return runs.findLast((run) => run.group === group && run.index < index)?.id;
}

/**
 * Records that a node has started as a group's only voter, and returns the updated list of such starts. The
 * record of a previous start is dropped if that process wrote no log entries.
 */
export function appendSoleVoterRun(
  runs: readonly SoleVoterRun[],
  next: SoleVoterRun,
): readonly SoleVoterRun[] {
  const earlier = runs.filter((run) => run.group === next.group && run.index < next.index);
  return replaceSoleVoterRunsOfGroup(runs, next.group, [...earlier, next]);
}

/**
 * Returns `runs` with the records of `group` replaced by those that the leader sent. A record identifies one
 * start of a node as the group's only voter. Returns the same array if the leader has nothing new.
 */
export function adoptSoleVoterRunsFromLeader(
  runs: readonly SoleVoterRun[],
  group: number,
  leaderRuns: readonly SoleVoterRun[],
): readonly SoleVoterRun[] {
  const theirs = leaderRuns.filter((run) => run.group === group);
  if (
    theirs.length === 0 ||
    soleVoterRunIdAt(theirs, group, Infinity) === soleVoterRunIdAt(runs, group, Infinity)
  )
    return runs;
  return replaceSoleVoterRunsOfGroup(runs, group, theirs);
}

function replaceSoleVoterRunsOfGroup(
  runs: readonly SoleVoterRun[],
  group: number,
  next: readonly SoleVoterRun[],
): readonly SoleVoterRun[] {
  return [...runs.filter((run) => run.group !== group), ...next.slice(-soleVoterRunsPerGroupMax)].slice(
    -soleVoterRunsMax,
  );
}

/** Returns whether an untrusted value from another node is a valid array of `SoleVoterRun` records. */
export const areSoleVoterRuns = (value: unknown): value is readonly SoleVoterRun[] =>
  isListOfCounts(value, soleVoterRunsMax, ['group', 'id', 'index']);
