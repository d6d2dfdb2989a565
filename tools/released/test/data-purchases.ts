// The tests of the stored data for replies and strict runs. `data/write-purchases.ts` shows what their data contains.

import { reliable, withHeaders } from '@actor/core';
import { expect, test } from 'vitest';
import { withPurchases } from '../data/deployment.ts';
import type { Observed } from '../data/fixture.ts';
import { type CallStage, callStages, unusualValues } from '../data/purchases.ts';
import { longTimeout, type OpenCopy } from './data-copy.ts';

const cancelled = { code: 'WORKFLOW_CANCELLED' };
const withKey = (key: string) => ({ key, ...longTimeout });

export function testReplies({ node }: OpenCopy): void {
  const till = (id: string) => reliable(withPurchases(node()).tills.get(id)).ask;

  test('a repeated ask gets its stored result or refusal, and its handler does not run', async () => {
    expect(await till('keyed').add({ cents: 5 }, withKey('add-5'))).toBe(5);
    expect(await till('keyed').add({ cents: 7 }, withKey('add-7'))).toBe(12);
    await expect(till('keyed').add({ cents: 9, fault: 'refuses' }, withKey('add-9'))).rejects.toMatchObject({
      details: { cents: 9 },
    });
    await expect(till('keyed').add({ cents: 6 }, withKey('add-5'))).rejects.toMatchObject({
      code: 'ACTOR_KEY_REUSED',
    });
    expect(await till('keyed').entries(undefined, longTimeout)).toEqual([5, 7]);
  });

  test('a reply that was stored without its user also answers a repeat that has a subject', async () => {
    const { ask } = reliable(withHeaders(withPurchases(node()).tills.get('keyed'), { subject: 'ada' }));
    expect(await ask.add({ cents: 5 }, withKey('add-5'))).toBe(5);
  });

  test('unusual values are unchanged in a state and a stored reply, and match the payload of a repeated ask', async () => {
    expect(await till('keyed').swap('today', longTimeout)).toEqual(unusualValues);
    expect(await till('keyed').swap(unusualValues, withKey('swap-1'))).toBeNull();
    expect(await till('keyed').swap(unusualValues, withKey('swap-2'))).toEqual(unusualValues);
  });

  test('a stored reply outlives its deleted entity', async () => {
    expect(await till('closed').close(undefined, withKey('close'))).toEqual([3]);
  });
}

export function testPurchases(copy: OpenCopy, observed: Observed['jobs']): void {
  const node = () => withPurchases(copy.node());
  const run = (id: string) => node()[id.endsWith('replied') ? 'preorders' : 'purchases'].get(id);
  const entries = (id: string) => node().tills.get(id).ask.entries(undefined, longTimeout);
  const secondEntries = (id: string, stage: CallStage) =>
    node().cluster.entities(callStages[stage].type).get(`${id}/second`).ask.entries(undefined, longTimeout);
  const stages = Object.keys(callStages) as CallStage[];

  test('idle strict runs keep their status and history, and replay a refusal that they caught', async () => {
    for (const [id, before] of Object.entries(observed))
      expect({
        status: await run(id).status(longTimeout),
        history: await run(id).history(longTimeout),
      }).toMatchObject(before);
    await run('refusal').tell.approve(undefined, longTimeout);
    expect(await run('refusal').result(longTimeout)).toMatchObject({ cents: 1 });
    expect(await entries('refusal')).toEqual([100]);
  });

  test.each(stages)(
    'a strict run continues from a call at the stage "%s", and each call takes effect once',
    async (stage) => {
      const id = `call-${stage}`;
      await copy.waitForCall(`${id} add 103`);
      expect(await run(id).result(longTimeout)).toBe(204);
      expect([await entries(id), await secondEntries(id, stage)]).toEqual([[100, 1, 103], [102]]);
    },
  );

  test.each(stages)(
    'an undo continues from a call at the stage "%s", and each call takes effect once',
    async (stage) => {
      const id = `undo-${stage}`;
      if (stage === 'failed') await run(id).retry(longTimeout);
      await copy.waitForCall(`${id} add -100`);
      await expect(run(id).result(longTimeout)).rejects.toMatchObject(cancelled);
      expect([await entries(id), await secondEntries(id, stage)]).toEqual([[100, 1, 103, -100], [102]]);
    },
  );

  test('an undo that was interrupted after its last call runs again with the same key, without repeating the call', async () => {
    const name = 'undo-effect notify';
    expect(await copy.waitForCall(name)).toMatchObject({ key: copy.keyBeforeCrash(name) });
    await expect(run('undo-effect').result(longTimeout)).rejects.toMatchObject(cancelled);
    expect(await entries('undo-effect')).toEqual([100, 1, -100]);
  });

  test('a run that was cancelled during a call waits for its outcome, and then undoes its steps', async () => {
    const id = 'call-cancelled';
    await expect(run(id).result(longTimeout)).rejects.toMatchObject(cancelled);
    expect([await entries(id), await secondEntries(id, 'requested')]).toEqual([[100, 1, -100], [102]]);
  });
}
