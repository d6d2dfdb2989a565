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

/** Returns an error if the store can't have a quorum until more nodes open it, as during a deploy that adds it. */
export function findWaitForPeers(
  store: StoreAdapter,
  groups: readonly GroupInspection[],
): ActorError | undefined {
  for (const { group } of store.replications) {
    // A store on disk opens the group with its own name first, and then the group that holds its data.
    const nodes = groups.findLast(({ name }) => name === group || name === diskGroupOf(group))?.awaitedNodes;
    if (nodes === undefined) continue;
    const message = `The store "${group}" is waiting for a majority of its voters to open it, and its entities can't run until then. Deploy a version that has this store to ${nodes.join(', ')}.`;
    return new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, {
      outcome: 'none',
      details: { group, nodes },
    });
  }
  return undefined;
}

function describeProgress(copying: NonNullable<GroupInspection['copying']>): string {
  if (copying.step === 'replay') return `${copying.entriesLeft} log entries left`;
  return `${(copying.bytes / 1e6).toFixed(1)} MB ${copying.step === 'download' ? 'received' : 'installed'}`;
}
