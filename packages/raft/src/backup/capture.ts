// Captures the state of all Raft groups as of one instant.
//
// The groups commit independently, so this node may have applied a write in one group but not yet an earlier
// write in another. The node therefore catches up with all groups repeatedly. If a round applies nothing,
// every replica was complete at the start of that round. To make such a round likely under load, the leaders
// hold back new proposals meanwhile. Correctness doesn't depend on that hold.

import { ActorError, type MachineView, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { HostedGroup } from '../driver/hosted-group.ts';
import { controlGroup } from '../driver/replica.ts';
import type { BackupGroup } from './backup-format.ts';

export interface CapturedGroup extends BackupGroup {
  readonly snapshot: MachineView;
}

export interface CaptureOptions {
  /** The groups that are open on this node, by number. */
  readonly groups: ReadonlyMap<number, HostedGroup>;
  readonly runtime: Runtime;
  /** How long a leader holds back proposals at most. */
  readonly holdMs: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Resolves with a snapshot of each group, which includes every entry that was committed before the call. The
 * caller must release the snapshots.
 * @throws {@link ActorError} ACTOR_NO_QUORUM; ACTOR_CONFIG_INVALID if a group is not open on this node;
 * ACTOR_ASK_TIMEOUT if the writes never paused; or the signal's reason.
 */
export async function captureGroups(options: CaptureOptions): Promise<readonly CapturedGroup[]> {
  const { groups, runtime, holdMs, timeoutMs, signal } = options;
  const untilMs = runtime.monotonicMs() + timeoutMs;
  const catchUp = async (): Promise<string> => {
    const limits = { timeoutMs: Math.max(holdMs, untilMs - runtime.monotonicMs()), signal };
    await Promise.all([...groups.values()].map(({ client }) => client.catchUp(limits)));
    return describePositions(groups);
  };
  for (;;) {
    // Catch up before the hold, so that a node that is far behind doesn't delay the writes.
    await catchUp();
    const held = [...groups.values()];
    const holdEndMs = runtime.monotonicMs() + holdMs;
    if (findUnopenedGroup(groups) === undefined) for (const { client } of held) client.requestHold(true);
    try {
      let before = await catchUp();
      do {
        const after = await catchUp();
        // No `await` may separate this check from the snapshots.
        if (before === describePositions(groups) && isComplete(groups)) return snapshotAll(groups);
        before = after;
      } while (runtime.monotonicMs() < holdEndMs && findUnopenedGroup(groups) === undefined);
    } finally {
      for (const { client } of held) client.requestHold(false);
    }
    if (runtime.monotonicMs() + holdMs >= untilMs) throw timeoutError(findUnopenedGroup(groups));
    await pause(runtime, holdMs, signal);
    signal?.throwIfAborted();
  }
}

type Groups = CaptureOptions['groups'];

const describePositions = (groups: Groups): string =>
  Array.from(groups, ([number, { group }]) => `${number}:${group.core.appliedIndex}`).join();

const groupNamesOf = (groups: Groups): ReadonlyMap<number, string> =>
  groups.get(controlGroup)?.group.replica.groupNames ?? new Map();

const findUnopenedGroup = (groups: Groups): string | undefined =>
  [...groupNamesOf(groups)].find(([number]) => !groups.has(number))?.[1];

const isComplete = (groups: Groups): boolean =>
  findUnopenedGroup(groups) === undefined && [...groups.values()].every(({ group }) => group.isReadable);

function snapshotAll(groups: Groups): readonly CapturedGroup[] {
  const names = groupNamesOf(groups);
  return Array.from(groups, ([number, { group }]) => {
    const { index, term } = group.core.markAt(group.core.appliedIndex);
    return { number, name: names.get(number) ?? 'cluster', index, term, snapshot: group.capture() };
  }).sort((a, b) => a.number - b.number);
}

function timeoutError(unopened: string | undefined): ActorError {
  if (unopened !== undefined)
    return new ActorError(
      'ACTOR_CONFIG_INVALID',
      `The backup would lack the Raft group "${unopened}", which is not open on this node. Back up a node that calls replicate() for every group.`,
      { details: { group: unopened } },
    );
  return new ActorError(
    'ACTOR_ASK_TIMEOUT',
    'The backup found no instant at which this node had applied all writes. Retry, or back up the leader.',
    { outcome: 'none' },
  );
}
