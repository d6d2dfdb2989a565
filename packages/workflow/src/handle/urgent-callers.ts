// Tells a library's entity, which waits for the runs of one workflow, whose calls it must not delay. A cancelled run can't
// end before its call has a reply, and a descendant of those runs would deadlock with the entity.

import type { ClusterManager } from '@actor/cluster';
import { WorkflowDirectory } from './directory.ts';

const [addressesMax, ancestorsMax] = [1_000, 100];

/** @experimental */
export class UrgentCallers {
  readonly #cluster: ClusterManager;
  readonly #awaitedWorkflow: string;
  readonly #addresses = new Set<string>();

  constructor(cluster: ClusterManager, awaitedWorkflow: string) {
    this.#cluster = cluster;
    this.#awaitedWorkflow = awaitedWorkflow;
  }

  /** Returns the last answer for the run with this address, and asks again in the background. */
  check(address: string): boolean {
    const [, workflow, id] = /^entity:\/\/([^/]+)\/(.+)$/s.exec(address) ?? [];
    if (workflow === undefined || id === undefined) return false;
    if (workflow === this.#awaitedWorkflow) return true;
    const remember = (isUrgent: boolean): void => {
      if (this.#addresses.size >= addressesMax) this.#addresses.clear();
      if (isUrgent) this.#addresses.add(address);
      else this.#addresses.delete(address);
    };
    // The node asks, and not the handler, which stays synchronous. Without an answer, the next delivery asks again.
    this.#cluster.system.runtime.after(
      0,
      () => void this.#isUrgent({ workflow, id }).then(remember, () => {}),
    );
    return this.#addresses.has(address);
  }

  async #isUrgent({ workflow, id }: { workflow: string; id: string }, depth = 0): Promise<boolean> {
    const run = WorkflowDirectory.of(this.#cluster).getWorkflowRuns(workflow).get(id);
    const { cancelled, parent } = await run.ask['workflow-status']({ withParent: true });
    if ((depth === 0 && cancelled !== undefined) || parent?.workflow === this.#awaitedWorkflow) return true;
    return parent !== undefined && depth < ancestorsMax && this.#isUrgent(parent, depth + 1);
  }
}
