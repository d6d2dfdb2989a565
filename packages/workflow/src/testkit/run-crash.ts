// Crashes a run of a test at one of its writes. The write fails with a lost lease, which ends the run's activation as a crash
// of its process would. The node continues, so the test's handles stay valid.

import type { ClusterManager } from '@actor/cluster';
import { ActorError, type StateStore } from '@actor/core';
import { applicationClockOf } from '@actor/core/internal';
import { WorkflowNode } from '../worker/workflow-node.ts';

export const injectedCrashPattern: RegExp = /The test injected a crash at this write/;

export class RunCrash {
  /** The number of writes that runs have made so far. */
  writeCount = 0;
  /** True from the crash until the test has given the run time to recover. */
  isRecent = false;
  readonly #types: readonly string[];
  readonly #crashAt: number;

  constructor(types: readonly string[], crashAt: number) {
    this.#types = types;
    this.#crashAt = crashAt;
  }

  wrap(cluster: ClusterManager, store: StateStore): StateStore {
    const counted =
      <A extends unknown[]>(write: (key: string, ...rest: A) => Promise<void>) =>
      (key: string, ...rest: A): Promise<void> => {
        const [type, id] = splitKey(key);
        if (!this.#types.includes(type) || (this.writeCount += 1) !== this.#crashAt)
          return write(key, ...rest);
        this.isRecent = true;
        applicationClockOf(cluster.system.runtime).after(1, () =>
          WorkflowNode.of(cluster).getRunRef(type, id).tell['workflow-wake'](),
        );
        return Promise.reject(new ActorError('ACTOR_LEASE_LOST', `${injectedCrashPattern.source}.`));
      };
    return {
      ...store,
      load: (key, ...rest) => {
        // A node that has only lost its lease would still know the outcomes of the run's steps.
        const [type, id] = splitKey(key);
        WorkflowNode.of(cluster).unstoredOutcomes.get(type)?.forget(id);
        return store.load(key, ...rest);
      },
      save: counted(store.save.bind(store)),
      append: counted(store.append.bind(store)),
    };
  }
}

function splitKey(key: string): readonly [type: string, id: string] {
  const [type = '', ...id] = key.split('/');
  return [type, id.join('/')];
}
