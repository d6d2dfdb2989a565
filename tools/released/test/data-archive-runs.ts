// The tests of stored runs that are not strict, and of strict runs that were interrupted among their calls.

import { fits, type RunStatus } from '@actor/workflow';
import { expect, test } from 'vitest';
import type { FunctionName } from '../data/archive/runs.ts';
import type { ArchiveCopy } from './data-archive-copy.ts';
import { eventually, longTimeout } from './data-copy.ts';

interface Scenario {
  /** The effects until the run is done, or can't finish. */
  readonly calls: readonly string[];
  readonly result?: unknown;
  /** The status of a run that can't finish, because an operator must not confirm its step or has none to confirm. */
  readonly stuck?: Pick<RunStatus, 'step' | 'reusableStep'>;
  /** The steps whose reuse an operator has to confirm. */
  readonly confirmed?: readonly string[];
  /** The effects that a cancellation undoes, in order. Absent if the run continues by itself before a test can cancel it. */
  readonly undos?: readonly string[];
}

const order = { calls: ['pay'], result: ['reserve', 'pay'], undos: ['pay', 'reserve'] };
const unlocked = { calls: ['pay'], result: 'pay', confirmed: ['unlock'], undos: ['unlock', 'pay'] };
const payroll = { calls: ['pay bob', 'report'], result: 'report', confirmed: ['pay cy'] };
const shipped = { calls: ['charge ann', 'ship ann'], result: 'shipped' };
const ambiguous = { calls: ['charge ann'], stuck: { step: 'ship', reusableStep: 'ship' } };
const shippingUndos = ['ship bob', 'charge bob', 'charge ann'];

/**
 * The data has two runs of each function, `NAME` and `cancelled-NAME`. Their step `pay`, `pay bob` or `charge ann` has
 * failed, if they have one. In a name, `twice` means that a retry has failed too, `retried` that it has succeeded, and
 * `retrying` that its step was in progress, like that of `running` and `unhashed-keys`.
 * The undos are those that release 4187d223 runs for the same histories.
 */
const scenarios: Partial<Record<FunctionName, Scenario>> = {
  running: { calls: ['pay'], result: ['reserve', 'pay'] },
  stuck: order,
  'stuck-twice': order,
  'final-error': order,
  'wrapped-error': { ...order, result: 'pay' },
  'unhashed-keys': { calls: ['Łódź', 'Köln'], result: ['Łódź', 'Köln'] },
  caught: { calls: [], result: 'invoice', undos: ['invoice', 'pay'] },
  'inside-catch': { calls: ['refund', 'pay'], stuck: { step: 'go' }, undos: ['pay', 'reserve'] },
  'after-catch': { calls: ['pay'], stuck: { step: 'refund' }, undos: ['refund', 'pay', 'reserve'] },
  'catch-with-shared-name': {
    calls: ['pay'],
    stuck: { step: 'mail', reusableStep: 'mail' },
    undos: ['apologize', 'pay'],
  },
  finally: unlocked,
  'finally-direct': unlocked,
  'retried-before-finally': { calls: [], result: 'paid', confirmed: ['unlock'], undos: ['pay', 'unlock'] },
  'retried-past-finally': { calls: ['ship'], result: 'ship', undos: ['pay', 'unlock'] },
  parallel: { calls: ['pay'], result: 'pay', undos: ['slow 2', 'slow 1', 'pay'] },
  payroll: { ...payroll, undos: ['pay cy', 'pay bob', 'pay ann'] },
  'payroll-stuck-twice': { ...payroll, undos: ['pay bob', 'pay cy', 'pay ann'] },
  'payroll-retrying': payroll,
  'unique-names': { ...shipped, confirmed: ['charge bob', 'ship bob'], undos: shippingUndos },
  'unique-names-retrying': { ...shipped, confirmed: ['charge bob', 'ship bob'] },
  'shared-names': { ...ambiguous, undos: shippingUndos },
  'shared-names-retrying': ambiguous,
  'lost-race': { calls: ['ship'], result: 'ship', undos: [] },
  parent: { calls: ['ship'], result: 'ship', undos: ['reserve'] },
  'first-round': { calls: ['ship'], result: 'ship', undos: ['reserve'] },
};

/** A retry of release 7561df54 didn't store the execution that it abandoned, so these undos differ, also on 4187d223. */
const undosWithoutPaths: Record<string, { undos?: readonly string[]; unreachable?: string }> = {
  'retried-before-finally': { undos: ['pay'], unreachable: 'unlock' },
  'retried-past-finally': { undos: ['unlock', 'pay'] },
  'payroll-stuck-twice': { undos: ['pay cy', 'pay bob', 'pay ann'] },
};

const expectCancelled = (run: { status(): Promise<RunStatus> }): Promise<unknown> =>
  eventually(async () => expect(await run.status()).toMatchObject({ state: 'cancelled' }));

/** Waits until the run has ended, or can't continue by itself. */
async function settle(run: { status(): Promise<RunStatus> }): Promise<RunStatus> {
  return (await eventually(async () => {
    const status = await run.status();
    expect(['done', 'cancelled', 'stuck', 'waiting']).toContain(status.state);
    return status;
  })) as RunStatus;
}

export function testRuns({ node, observed, callsOf, expectOneKeyEach }: ArchiveCopy, release: string): void {
  const job = (id: string) => node().runs.jobs.get(id);
  const entries = Object.entries(scenarios);

  /** Does what an operator and the application would do to finish the run. Returns the steps that were confirmed. */
  async function finish(id: string, confirmable: readonly string[]): Promise<string[]> {
    const confirmed: string[] = [];
    for (let turn = 0; turn < 6; turn += 1) {
      const { state, reusableStep } = await settle(job(id));
      if (state === 'done' || state === 'cancelled') break;
      const reuse = confirmable.find((name) => name === reusableStep);
      if (reuse !== undefined) confirmed.push(reuse);
      if (state === 'stuck') await job(id).retry({ reuse, ...longTimeout });
      else await job(id === 'parent' ? 'parent-child' : id).tell.go(undefined, { key: 'go', ...longTimeout });
    }
    return confirmed;
  }

  test('runs that are stuck or waiting keep their state and step', async () => {
    for (const [id] of entries.filter(([, { undos }]) => undos !== undefined)) {
      const { state, step } = observed.statuses[id] ?? expect.unreachable();
      const today = await job(id).status(longTimeout);
      expect({ state: today.state, step: today.step }, id).toEqual({ state, step });
      expect(await job(id).history(longTimeout), id).not.toHaveProperty('strict');
    }
  });

  test.each(entries)('the run "%s" continues, and repeats no effect', async (id, scenario) => {
    const { calls, result, stuck, confirmed = [] } = scenario;
    expect(await finish(id, confirmed)).toEqual(confirmed);
    if (stuck === undefined) expect(await job(id).result(longTimeout)).toEqual(result);
    else {
      const { state, step, reusableStep } = await settle(job(id));
      expect({ state, step, reusableStep }).toEqual({ state: 'stuck', ...stuck });
    }
    expect(callsOf(id)).toEqual(calls);
    expectOneKeyEach(id);
  });

  const cancellable = entries.flatMap(([name, { undos }]) =>
    undos === undefined ? [] : [[name, undos] as const],
  );
  test.each(cancellable)('cancelling the run "%s" undoes its steps', async (name, usualUndos) => {
    const id = `cancelled-${name}`;
    const { undos = usualUndos, unreachable } = (release === '7561df54' && undosWithoutPaths[name]) || {};
    await job(id).cancel('stop', longTimeout);
    if (unreachable !== undefined) {
      await eventually(async () =>
        expect(await job(id).status()).toMatchObject({ state: 'stuck', step: unreachable }),
      );
      await job(id).cancel('stop', { undo: false, ...longTimeout });
    }
    await expectCancelled(job(id));
    expect(callsOf(id)).toEqual(undos.map((effect) => `undo ${effect}`));
    if (name === 'parent') expect(callsOf(`${id}-child`)).toEqual(['undo book']);
  });

  if (!('downgraded' in observed.statuses)) return;

  // Version 2 has started both runs, and version 1 has continued them. Version 2 has then begun the last step of the second.
  test.each(['downgraded', 'upgraded-again'])('the run "%s" of two versions finishes', async (id) => {
    const run = node().runs.shipments.get(id);
    if (id === 'downgraded') await run.tell.go(undefined, longTimeout);
    expect([await run.result(longTimeout), callsOf(id)]).toEqual(['close', ['close']]);
    expectOneKeyEach(id);
  });
}

export function testCheckouts({ node, observed }: ArchiveCopy, release: string): void {
  const run = (id: string) => node().checkouts.checkouts.get(id);
  const entriesOf = (id: string) => node().checkouts.tills.get(id).ask.entries(undefined, longTimeout);
  const allEntries = [1, 2, 3, 4, 5, 6];

  // The number is the entry whose call was in progress or has failed. In `refused`, the till has refused 3 and 4.
  test.each([...allEntries.flatMap((entry) => [`hanging-${entry}`, `failed-${entry}`]), 'refused'])(
    'the undo of the run "%s" finishes, and each call takes effect once',
    async (id) => {
      if (!id.startsWith('hanging')) await run(id).retry(longTimeout);
      if (id === 'refused' && ['e2d6e482', '0b41224a'].includes(release)) {
        // These releases have kept the second refusal, which fails the undo once more.
        expect(await settle(run(id))).toMatchObject({ state: 'stuck', error: { code: 'ACTOR_REFUSED' } });
        await run(id).retry(longTimeout);
      }
      await expect(run(id).result(longTimeout)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      expect(await entriesOf(id)).toEqual(allEntries);
    },
  );

  if (!('usage' in observed.statuses)) return;

  test('a run that has read its usage fits its code, and continues', async () => {
    const history = await run('usage').history(longTimeout);
    expect(await fits(node().checkouts.checkout, history)).toEqual({ ok: true });
    await run('usage').tell.go(undefined, longTimeout);
    expect([await run('usage').result(longTimeout), await entriesOf('usage')]).toEqual([2, [1, 2]]);
  });

  // Only release 0b41224a has left runs in these two states.
  if (!('changed' in observed.statuses)) return;

  // That release didn't record that a step has no undo.
  test('a run that was stuck in its cancellation because its code had changed ends only without undo', async () => {
    await run('changed').retry(longTimeout);
    expect(await settle(run('changed'))).toMatchObject({
      state: 'stuck',
      error: { code: 'WORKFLOW_CHANGED' },
    });
    await run('changed').cancel('stopped', { undo: false, ...longTimeout });
    await expectCancelled(run('changed'));
  });

  test('a reply that waited behind the messages for a full run is delivered', async () => {
    expect([await run('notes').result(longTimeout), await entriesOf('notes')]).toEqual(['read', allEntries]);
  });
}
