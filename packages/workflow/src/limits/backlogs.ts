// Tells a starting limit which of this node's workflows may have queued runs, so that it reads only their queues.
//
// All limits share one query per workflow. A run that is queued after that query is known to its own node, which the
// limit asks too. So the result holds until a node leaves.

import type { ClusterManager } from '@actor/cluster';
import { ask, type AskSpec, protocol, type Protocol } from '@actor/core';
import { findActorOnNode } from '../handle/peer-actor.ts';
import { WorkflowDirectory } from '../handle/directory.ts';

const queryTimeoutMs = 1_000;

export const BacklogProtocol: Protocol<{ readonly list: AskSpec<void, readonly string[]> }> = protocol(
  'workflow-backlogs',
  {
    list: ask<void, readonly string[]>(),
  },
);

/** Returns the workflows that may have queued runs, according to the nodes that reply. Never rejects. */
export async function fetchBacklogs(cluster: ClusterManager): Promise<ReadonlySet<string>> {
  const options = { timeoutMs: 2 * queryTimeoutMs };
  const replies = await Promise.allSettled(
    cluster
      .members()
      .map(async ({ nodeId }) =>
        findActorOnNode(cluster, nodeId, BacklogProtocol)?.ask.list(undefined, options),
      ),
  );
  return new Set(replies.flatMap((reply) => (reply.status === 'fulfilled' ? (reply.value ?? []) : [])));
}

export class Backlogs {
  readonly #cluster: ClusterManager;
  readonly #answers = new Map<string, Promise<boolean>>();
  /** The workflows that have had queued runs. An outage of another workflow's store must not hold up every limit. */
  readonly #knownToQueue = new Set<string>();
  #memberIds = '';

  constructor(cluster: ClusterManager) {
    this.#cluster = cluster;
  }

  /** Starts the queries unless there are answers, so that they overlap with the write before a step's request. */
  prefetch(workflows: Iterable<string>): void {
    if (this.#answers.size === 0) void this.filter([...workflows]);
  }

  markQueued(workflow: string): void {
    this.#knownToQueue.add(workflow);
    this.#answers.set(workflow, Promise.resolve(true));
  }

  /** Discards the answers, because queues may have drained. */
  expire(): void {
    this.#answers.clear();
  }

  /** Returns those of the workflows that may have queued runs. Never rejects. */
  async filter(workflows: readonly string[]): Promise<readonly string[]> {
    const memberIds = this.#cluster
      .members()
      .map(({ nodeId }) => nodeId)
      .join();
    if (memberIds !== this.#memberIds) this.expire();
    this.#memberIds = memberIds;
    const answers = await Promise.all(
      workflows.map((workflow) => {
        const answer = this.#answers.get(workflow) ?? this.#query(workflow);
        this.#answers.set(workflow, answer);
        return answer;
      }),
    );
    return workflows.filter((_, at) => answers[at]);
  }

  async #query(workflow: string): Promise<boolean> {
    const runs = WorkflowDirectory.of(this.#cluster).getWorkflowRuns(workflow);
    const query = { where: { limit: { from: '' } }, limit: 1, allowIncomplete: true };
    try {
      return (await runs.find(query, { timeoutMs: queryTimeoutMs })).items.length > 0;
    } catch {
      return this.#knownToQueue.has(workflow);
    }
  }
}
