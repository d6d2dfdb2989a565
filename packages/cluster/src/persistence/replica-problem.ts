// Explains why this node's replica of a replicated store can't answer reads. It uses only what the node already knows,
// so health checks can call it.

import { ActorError, type GroupInspection } from '@actor/core';
import { diskGroupOf } from '../replicated-store/disk-group.ts';
import { ReplicatedState } from '../replicated-store/replicated-state.ts';
import { storedOnDiskError } from '../replicated-store/state-machine.ts';
import type { StoreAdapter } from './store-adapter.ts';

export function findReplicaProblem(
  store: StoreAdapter,
  groups: readonly GroupInspection[],
): ActorError | undefined {
  if (store.backends.some((backend) => backend instanceof ReplicatedState && backend.lacksStorage))
    return storedOnDiskError();
  for (const { group, isOnDisk } of store.replications) {
    const copying = groups.find(({ name }) => name === (isOnDisk ? diskGroupOf(group) : group))?.copying;
    if (copying === undefined) continue;
    const message = `This node is copying the store "${group}" (${describeProgress(copying)}). Wait before you stop another node.`;
    return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { outcome: 'none' });
  }
  return undefined;
}

function describeProgress(copying: NonNullable<GroupInspection['copying']>): string {
  if (copying.step === 'replay') return `${copying.entriesLeft} log entries left`;
  return `${(copying.bytes / 1e6).toFixed(1)} MB ${copying.step === 'download' ? 'received' : 'installed'}`;
}
