// Finds the slots of a pool that outlast their node's memory. A pool is a limit whose slots runs keep between steps.
// Such a run lists its slots in its index row, so that the limit counts them while the run is not loaded.

import type { ClusterManager } from '@actor/cluster';
import { ActorError, type AskOptions } from '@actor/core';
import { WorkflowDirectory } from '../handle/directory.ts';
import { findActorOnNode, ignoreMissingActor } from '../handle/peer-actor.ts';
import type { HeldSlot } from '../history/records.ts';
import { poolPrefix } from '../history/step-options.ts';
import { OtherHolders, type PoolReport, SlotHolder, type SlotOfRun } from './holder.ts';

/** Returns the `turn` in the index row of a run that holds these slots. */
export function encodeStoredSlots(slots: readonly HeldSlot[]): string {
  const turnsByLimit: Record<string, string[]> = {};
  for (const { limit, turn } of slots) (turnsByLimit[limit] ??= []).push(turn);
  return JSON.stringify(turnsByLimit);
}

const decodeStoredSlots = (text: string, limit: string): readonly string[] =>
  (JSON.parse(text) as Record<string, string[] | undefined>)[limit] ?? [];

export interface PoolSurvey {
  /** The workflows that use the pool, and that some node runs. */
  readonly workflows: readonly string[];
  readonly reports: readonly PoolReport[];
  readonly stored: readonly SlotOfRun[];
  /** Reads the slots that runs have got from another owner than the pool. */
  readonly readOthers: () => Promise<readonly SlotOfRun[]>;
}

/**
 * Asks the nodes about a pool, and then reads its stored slots. A slot moves only from a node to the store, so this order
 * misses none. Rejects unless every node and query answers.
 */
export async function surveyPool(
  cluster: ClusterManager,
  limit: string,
  options: AskOptions,
): Promise<PoolSurvey> {
  const replies = await Promise.all(
    cluster.members().map(async ({ nodeId }) => {
      const report = await findActorOnNode(cluster, nodeId, SlotHolder)
        ?.ask.pool(limit, options)
        .catch(ignoreMissingActor);
      return report ? [{ nodeId, report }] : [];
    }),
  ).then((all) => all.flat());
  const reports = replies.map(({ report }) => report);
  const hosted = new Set(reports.flatMap((report) => report.hosted));
  const host = replies.find(({ report }) => report.listed !== undefined);
  const listed = reports.flatMap((report) => report.listed ?? []);
  const workflows = [...hosted].filter((workflow) => host === undefined || listed.includes(workflow));
  const stored = await Promise.all(workflows.map((one) => readStoredSlots(cluster, one, limit, options)));
  const readOthers = async () => (host ? readOtherSlots(cluster, host.nodeId, limit, options) : []);
  return { workflows, reports, stored: stored.flat(), readOthers };
}

async function readOtherSlots(
  cluster: ClusterManager,
  nodeId: string,
  limit: string,
  options: AskOptions,
): Promise<readonly SlotOfRun[]> {
  const others = findActorOnNode(cluster, nodeId, OtherHolders);
  if (others === undefined) throw new ActorError('ACTOR_NO_ROUTE', `The node ${nodeId} has left.`);
  return others.ask.list(limit, options);
}

async function readStoredSlots(
  cluster: ClusterManager,
  workflow: string,
  limit: string,
  options: AskOptions,
): Promise<readonly SlotOfRun[]> {
  const runs = WorkflowDirectory.of(cluster).getWorkflowRuns(workflow);
  const slots: SlotOfRun[] = [];
  let after: string | undefined;
  do {
    const page = await runs.find(
      { where: { limit: poolPrefix }, after, limit: 1_000, allowIncomplete: true },
      options,
    );
    for (const { id: runId, turn: text } of page.items)
      for (const turn of decodeStoredSlots(text ?? '{}', limit)) slots.push({ turn, runId, workflow });
    after = page.next;
  } while (after !== undefined);
  return slots;
}
