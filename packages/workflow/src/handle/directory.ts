// Gives a node access to the runs of any workflow by the workflow's name.

import type { ClusterManager, FindableEntities } from '@actor/cluster';
import { type Messages, protocol, type Protocol } from '@actor/core';
import { runMessages, type RunMessages } from './messages.ts';
import type { RunFields } from '../contract/status.ts';

type Runs = FindableEntities<Protocol<RunMessages>, RunFields>;

const directories = new WeakMap<ClusterManager, WorkflowDirectory>();

export class WorkflowDirectory {
  readonly #cluster: ClusterManager;
  readonly #runsByWorkflow = new Map<string, Runs>();

  private constructor(cluster: ClusterManager) {
    this.#cluster = cluster;
  }

  static of(cluster: ClusterManager): WorkflowDirectory {
    const directory = directories.get(cluster) ?? new WorkflowDirectory(cluster);
    directories.set(cluster, directory);
    return directory;
  }

  /**
   * Registers a workflow's protocol together with the engine's own messages, and returns the workflow's
   * entities.
   *
   * The registered protocol must include the application's messages too. When a payload contains an actor ref
   * to a run, the node gives that ref the protocol that was last registered under the workflow's name.
   * Without those messages, the application couldn't send them through the ref.
   */
  add({ name, messages }: { readonly name: string; readonly messages: Messages }): Runs {
    const own: RunMessages = { ...messages, ...runMessages };
    const runs = this.#cluster.entities<Protocol<RunMessages>, RunFields>(protocol(name, own));
    this.#runsByWorkflow.set(name, runs);
    return runs;
  }

  getWorkflowRuns(name: string): Runs {
    return this.#runsByWorkflow.get(name) ?? this.add({ name, messages: {} });
  }
}
