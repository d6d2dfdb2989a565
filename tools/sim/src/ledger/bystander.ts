// A workflow on the same workers as the others, but with a store that has no outages. Its runs must succeed promptly
// whatever happens to the other runs, unless a node is down.
import type { ClusterManager } from '@actor/cluster';
import { ask, protocol, type Runtime, type StateStoreFactory } from '@actor/core';
import { messageOf, pause } from '@actor/core/plugin';
import type { Workflows } from '@actor/workflow';
import { type Engine, strict } from './engine.ts';
import type { Ledger } from './ledger.ts';
import { recoveryMs } from './provider.ts';

export const Errand = protocol('errand', { run: ask<void, string>() });

const timeoutMs = 2_000;
const intervalMs = 1_000;

export function hostErrands(cluster: ClusterManager, { workflow }: Engine, store: StateStoreFactory): void {
  const code = workflow.workflow(Errand, (run) => run.step('greet', () => 'hello'), strict);
  workflow.workflows(cluster, code, { store, shards: 2 });
}

interface BystanderOptions {
  readonly errands: Workflows<(typeof Errand)['messages']>;
  readonly ledger: Ledger;
  readonly runtime: Runtime;
  /** Returns true while the other runs have a fault. */
  readonly isFaulty: () => boolean;
}

/** Runs errands during the faults, until the simulation ends. */
export async function runErrands({ errands, ledger, runtime, isFaulty }: BystanderOptions): Promise<never> {
  for (let number = 1; ; number += 1) {
    await pause(runtime, intervalMs);
    if (!isFaulty()) continue;
    const startMs = ledger.nowMs;
    try {
      await errands.get(`errand-${number}`).run(undefined, { timeoutMs });
      ledger.count('calls of a bystander that succeeded during a fault');
    } catch (error) {
      if (!ledger.wasDisruptedSince(startMs - recoveryMs, 'node'))
        ledger.violate('bystander', undefined, `errand-${number} failed: ${messageOf(error)}`);
    }
  }
}
