// Writes the stored replies of the fixtures, and strict runs that are interrupted at each stage of a call and of an undo.

import { rejects } from 'node:assert/strict';
import { reliable } from '@actor/core';
import type { RunState } from '@actor/workflow';
import type { PurchasesNode } from './deployment.ts';
import type { Observed } from './fixture.ts';
import { callStages, unusualValues } from './purchases.ts';
import { waitUntil } from './wait-until.ts';

const preorderIds = ['call-replied', 'undo-replied'];

/** Waits until a run's second call is in the outbox. */
function waitForRequest({ cluster, storeName }: PurchasesNode, kind: string, runId: string): Promise<void> {
  const query = { store: storeName('till'), kind, id: `${runId}/second` };
  return waitUntil(
    `the request of ${runId}`,
    async () => (await cluster.askConsole('pendingMessages', query)).messages.length > 0,
  );
}

export async function writeFirstPurchasesVersion(node: PurchasesNode): Promise<void> {
  for (const id of preorderIds) {
    await node.preorders.get(id).start(id);
    await waitForRequest(node, 'depot', id);
  }
}

async function writeReplies({ tills }: PurchasesNode): Promise<void> {
  const till = reliable(tills.get('keyed')).ask;
  for (const cents of [5, 7]) await till.add({ cents }, { key: `add-${cents}` });
  await rejects(till.add({ cents: 9, fault: 'refuses' }, { key: 'add-9' }));
  for (const key of ['swap-1', 'swap-2']) await till.swap(unusualValues, { key });
  await tills.get('closed').ask.add({ cents: 3 });
  await reliable(tills.get('closed')).ask.close(undefined, { key: 'close' });
}

/** Returns the status and history of the runs that don't continue by themselves. */
export async function writePurchases(
  node: PurchasesNode,
  hasCalled: (name: string) => Promise<void>,
): Promise<Observed['jobs']> {
  const { cluster, purchases } = node;
  await writeReplies(node);
  for (const id of preorderIds) {
    const depot = cluster.entities(callStages.replied.type).get(`${id}/second`);
    await waitUntil(`the reply to ${id}`, async () => (await depot.ask.entries()).length > 0);
  }
  for (const id of ['call-requested', 'undo-requested', 'call-cancelled']) {
    await purchases.get(id).start(id.replace('cancelled', 'requested'));
    await waitForRequest(node, 'vault', id);
  }
  await purchases.get('call-cancelled').cancel('no longer needed');
  for (const id of ['refusal', 'undo-effect']) await purchases.get(id).start(id);
  await hasCalled('undo-effect notify');
  for (const id of ['call-handling', 'undo-handling', 'undo-failed', 'call-failed']) {
    await purchases.get(id).start(id);
    await hasCalled(`${id}/second add 102`);
  }

  const observe = async (id: string, state: RunState, step: string) => {
    const run = purchases.get(id);
    await waitUntil(`${id} is ${state}`, async () => {
      const status = await run.status();
      return status.state === state && status.step === step;
    });
    return { status: await run.status(), history: await run.history() };
  };
  return {
    refusal: await observe('refusal', 'waiting', 'approve'),
    'undo-failed': await observe('undo-failed', 'stuck', 'ship'),
  };
}
