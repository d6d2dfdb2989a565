// Strict runs and reliable asks that begin in a mixed cluster, and continue after an upgrade and after a rollback.

import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { expect } from 'vitest';
import type * as current from '../packages.mjs';

type Phase = 'mixed' | 'upgraded' | 'rolled-back';

const timeout = { timeoutMs: 40_000 };
const idsOf = (phase: Phase): string[] => Array.from({ length: 6 }, (_, index) => `${phase}-${index}`);

/** Hosts tills and purchases on a node, and returns the test steps that call them through that node. */
export function hostCheckout(packages: typeof current, cluster: ClusterManager, store: StateStoreFactory) {
  const { ask, durable, protocol, reliable, tell } = packages.core;
  const Till = protocol('till', { add: ask<number, number>() });
  const till = durable(Till, {
    state: () => ({ cents: 0 }),
    on: { add: (ctx, cents) => (ctx.state.cents += cents) },
  });
  const purchase = packages.workflow.workflow(
    protocol('purchase', { run: ask<string, number>(), approve: tell() }),
    async (run, tillId) => {
      const calls = run.entities(Till).get(tillId).ask;
      await calls.add(10, { undo: (_, { entities }) => entities(Till).get(tillId).ask.add(-10) });
      await run.until('approve');
      return calls.add(100);
    },
    { strict: true },
  );
  const tills = cluster.entities(till, { store, shards: 6 });
  const purchases = packages.workflow.workflows(cluster, purchase, { store, shards: 6 });
  const openTill = (id: string) => reliable(tills.get(`till-${id}`)).ask.add(1, { key: 'open', ...timeout });

  async function start(id: string): Promise<void> {
    await openTill(id);
    await purchases.get(id).start(`till-${id}`, timeout);
    await expect.poll(() => purchases.get(id).status(timeout)).toMatchObject({ step: 'approve' });
  }

  /** Approves or cancels a purchase, and checks that each call has taken effect once. */
  async function finish(id: string, isApproved: boolean): Promise<void> {
    const run = purchases.get(id);
    await (isApproved ? run.tell.approve(undefined, timeout) : run.cancel('unwanted', timeout));
    if (isApproved) expect(await run.result(timeout)).toBe(111);
    else await expect(run.result(timeout)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(await openTill(id)).toBe(1);
    expect(await reliable(tills.get(`till-${id}`)).ask.add(0, timeout)).toBe(isApproved ? 111 : 1);
  }

  return {
    /** Starts the purchases that will finish in this phase. */
    start: (phase: Phase) => Promise.all(idsOf(phase).map(start)),
    finish: (phase: Phase) => Promise.all(idsOf(phase).map((id, index) => finish(id, index % 2 === 0))),
  };
}
