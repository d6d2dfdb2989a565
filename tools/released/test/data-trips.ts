// The tests of the stored data for labels, deadlines, `onEnd` and cancellations. `data/write-trips.ts` shows what their data contains.

import { expect, test } from 'vitest';
import { withTravel } from '../data/deployment.ts';
import type { ObservedTravel } from '../data/fixture.ts';
import { Vault } from '../data/purchases.ts';
import { eventually, longTimeout, type OpenCopy } from './data-copy.ts';

const calledOff = { state: 'cancelled', cancelled: 'called off' };
const overdue = { state: 'cancelled', error: { code: 'WORKFLOW_DEADLINE' } };

function accessTravel(copy: OpenCopy) {
  const node = () => withTravel(copy.node());
  const callsOf = (id: string): string[] =>
    copy.callNames().flatMap((name) => (name.startsWith(`${id} `) ? name.slice(id.length + 1) : []));

  /** Checks that the entity which started the run has heard of its end once, and that no further message waits for it. */
  async function expectOneEnd(id: string, end: object, kind: 'agency' | 'kiosk' = 'agency'): Promise<void> {
    const { cluster, storeName, agencies, kiosks } = node();
    const { ask } = (kind === 'agency' ? agencies : kiosks).get(id);
    await eventually(async () => {
      expect(await ask.ends()).not.toEqual([]);
      const { messages } = await cluster.askConsole('pendingMessages', { store: storeName(kind), kind, id });
      expect(messages).toEqual([]);
    });
    expect(await ask.ends(undefined, longTimeout)).toMatchObject([{ id, ...end }]);
  }

  async function refundsOf(id: string) {
    const { cluster, checkout } = node();
    const tills = checkout?.tills ?? expect.unreachable();
    return {
      till: await tills.get(id).ask.entries(undefined, longTimeout),
      vault: await cluster.entities(Vault).get(id).ask.entries(undefined, longTimeout),
    };
  }
  return { node, callsOf, expectOneEnd, refundsOf, trip: (id: string) => node().trips.get(id) };
}

export function testIdleTrips(copy: OpenCopy, observed: ObservedTravel, release: string): void {
  const { node, trip } = accessTravel(copy);

  test('runs with a label, a deadline or onEnd keep their status and history', async () => {
    for (const type of ['trips', 'tours'] as const)
      for (const [id, before] of Object.entries(observed[type])) {
        const run = node()[type].get(id);
        expect({
          status: await run.status(longTimeout),
          history: await run.history(longTimeout),
        }).toMatchObject(before);
      }
  });

  test('runs are found by their label and by their user', async () => {
    const find = async (where: object, runs = node().trips) =>
      (await runs.find({ where }, longTimeout)).items.map(({ id }) => id).toSorted();
    expect(await find({ label: 'acme' })).toEqual([
      'acme-done',
      'acme-parent',
      'acme-parent-child',
      'end-open',
    ]);
    expect(await find({ label: 'acme', state: 'done' })).toEqual(['acme-done']);
    expect(await find({ label: 'größer 🙂' })).toEqual(['other']);
    // Release 0b41224a gave a child no user.
    const children = release === '0b41224a' ? [] : ['acme-parent-child'];
    expect(await find({ startedBy: 'ann' })).toEqual(['acme-parent', ...children, 'other']);
    await copy.waitForCall('start-queued onEnd');
    for (const where of [{ label: 'acme' }, { startedBy: 'bob' }])
      expect(await find(where, node().cruises)).toEqual(['start-queued']);
  });

  test('run.since keeps its answer for runs of both versions', async () => {
    for (const [id, result] of Object.entries({ 'since-1': 'uninsured', 'since-2': 'insure' })) {
      await trip(id).tell.approve(undefined, longTimeout);
      expect(await trip(id).result(longTimeout)).toBe(result);
    }
  });
}

export function testTripEnds(copy: OpenCopy, observed: ObservedTravel): void {
  const { node, callsOf, expectOneEnd, trip } = accessTravel(copy);

  test('onEnd arrives once, whether the start, the run or the message itself was waiting', async () => {
    await expectOneEnd('start-queued', { state: 'done', result: 'done' });
    await expectOneEnd('end-queued', { state: 'done', result: 'approved' }, 'kiosk');
    await trip('end-open').tell.approve(undefined, longTimeout);
    await expectOneEnd('end-open', { state: 'done', result: 'approved' });
  });

  test('an onEnd message that the release has delivered is not sent again', async () => {
    await trip('end-handled').status(longTimeout);
    await expectOneEnd('end-handled', { state: 'done', result: 'done' });
    expect(callsOf('end-handled')).toEqual([]);
  });

  test('a cancellation that waited in the outbox ends its run, even if the start waited too', async () => {
    for (const id of ['cancel-queued', 'both-queued']) await expectOneEnd(id, calledOff);
    expect(callsOf('cancel-queued')).toEqual(['undo book', 'onEnd']);
    expect(await node().cruises.get('cancel-queued').status(longTimeout)).toMatchObject({
      unreadMessages: [{ name: 'note' }],
    });
  });

  test.each(['full-busy', 'full-stuck'])(
    'a cancellation that follows the stored messages for a full run ends that run (%s)',
    async (id) => {
      if (observed.hasUncancelledFullRuns)
        await node().agencies.get(id).ask.cancel({ type: 'trip', id }, longTimeout);
      await copy.waitForCall(`${id} onEnd`);
      await expectOneEnd(id, calledOff);
      const { unreadMessages = [] } = await trip(id).status(longTimeout);
      const notes = [
        ...callsOf(id).flatMap((name) => /^read (\d+)$/.exec(name)?.[1] ?? []),
        ...unreadMessages.map(({ payload }) => payload),
      ].map(Number);
      expect(notes).toEqual([...new Set(notes)].toSorted((a, b) => a - b));
      // The run held 14 notes. It may have taken one whose step the cancellation prevented.
      expect(notes.filter((note) => note < 14).length).toBeGreaterThanOrEqual(13);
    },
  );
}

export function testTripUndos(copy: OpenCopy): void {
  const { node, callsOf, expectOneEnd, refundsOf, trip } = accessTravel(copy);

  test('an undo that waited for a reply gets it, and repeats neither that call nor the refused one before it', async () => {
    const id = 'refund-or-transfer';
    await copy.waitForCall(`${id} undo book`);
    await expect(trip(id).result(longTimeout)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(await refundsOf(id)).toEqual({ till: [], vault: [-30] });
    expect(callsOf(id)).toEqual(['add -30', 'undo book']);
  });

  test('a run whose deadline had passed finishes its undo, and reports the deadline', async () => {
    await expectOneEnd('overdue', overdue);
    expect(await node().tours.get('overdue').status(longTimeout)).toMatchObject(overdue);
    expect(await refundsOf('overdue')).toEqual({ till: [], vault: [-30] });
  });

  test('retrying an undo that threw a refusal sends that call again', async () => {
    await trip('refund').retry(longTimeout);
    await expect(trip('refund').result(longTimeout)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(await refundsOf('refund')).toEqual({ till: [-30], vault: [] });
  });
}

export function testDeadlines(copy: OpenCopy, observed: ObservedTravel): void {
  const { node, expectOneEnd } = accessTravel(copy);

  test('stored deadlines cancel runs that wait, are stuck, have started over or belong to a batch', async () => {
    for (const id of Object.keys(observed.tours)) {
      await copy.waitForCall(`${id} undo book`);
      await eventually(async () => expect(await node().tours.get(id).status()).toMatchObject(overdue));
    }
    await expectOneEnd('due-waiting', overdue);
  });
}
