// Reads the queue of a limit from the stores of the workflows.

import type { ClusterManager } from '@actor/cluster';
import { type AskOptions, isActorError } from '@actor/core';
import { WorkflowDirectory } from '../directory.ts';
import { findActorOnNode, isMissingActorError } from '../peer-actor.ts';
import { SlotHolder } from './holder.ts';
import { type QueuedRun, queuePageSize } from './queue.ts';

/** Returns the names of the workflows that any member hosts, or undefined if a member did not reply. */
export async function listHostedWorkflows(
  cluster: ClusterManager,
  options: AskOptions,
): Promise<readonly string[] | undefined> {
  const names = new Set<string>();
  const replies = cluster.members().map(async ({ nodeId }) => {
    try {
      const stores = await findActorOnNode(cluster, nodeId, SlotHolder)?.ask.stores(undefined, options);
      for (const { workflow } of stores ?? []) names.add(workflow);
      return true;
    } catch (error) {
      // A release without this message reports its queued runs in its next scan.
      return isMissingActorError(error) || isActorError(error, 'ACTOR_UNKNOWN_MESSAGE');
    }
  });
  return (await Promise.all(replies)).includes(false) ? undefined : [...names];
}

/** Returns the first runs of a workflow that are queued for a limit, from the sort key `from` onwards. */
export async function readQueuePage(
  cluster: ClusterManager,
  { limit, workflow, from }: { readonly limit: string; readonly workflow: string; readonly from: string },
  options: AskOptions,
): Promise<readonly QueuedRun[]> {
  const runs = WorkflowDirectory.of(cluster).getWorkflowRuns(workflow);
  const where = { limit, turn: { from } };
  // `allowIncomplete` keeps the query from failing if the store holds states that an old release stored
  // without their ids. Such states may belong to any entity type, and must not block this queue.
  const { items } = await runs.find({ where, limit: queuePageSize, allowIncomplete: true }, options);
  return items.map(({ id, turn }) => ({ workflow, id, turn: turn ?? '' }));
}
