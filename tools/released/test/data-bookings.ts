// The tests of the stored data for patches, enqueued batches, reads of views, unfinished calls and a client's keys.
// `data/write-bookings.ts` shows what their data contains.

import { live } from '@actor/core';
import { expect, test } from 'vitest';
import { planOf } from '../data/bookings.ts';
import { withBoxOffice } from '../data/box-office.ts';
import { withPurchases, withTheater } from '../data/deployment.ts';
import type { ClientCall, ObservedTheater } from '../data/fixture.ts';
import { Vault } from '../data/purchases.ts';
import { patchedBuyers } from '../data/write-bookings.ts';
import { eventually, longTimeout, type OpenCopy } from './data-copy.ts';

function accessTheater(copy: OpenCopy) {
  const node = () => withTheater(copy.node());
  const callsOf = (id: string): string[] =>
    copy.callNames().flatMap((name) => (name.startsWith(`${id} `) ? name.slice(id.length + 1) : []));
  const entriesOf = (id: string) => withPurchases(node()).tills.get(id).ask.entries(undefined, longTimeout);
  const booking = (id: string) => node().bookings.get(id);
  async function approve(id: string): Promise<string> {
    await booking(id).tell.approve(undefined, longTimeout);
    return booking(id).result(longTimeout);
  }
  return { node, callsOf, entriesOf, booking, approve };
}

/** The workflow of the mails sets no option for batches. */
export function testMails(copy: OpenCopy, { mails: ids }: ObservedTheater): void {
  const { node, callsOf } = accessTheater(copy);
  const idOf = (input: string): string => ids[input] ?? expect.unreachable();
  const mail = (input: string) => node().mails.get(idOf(input));

  test('enqueued runs that were in progress resume with the same key, and those behind their limit follow', async () => {
    for (const input of ['hanging', 'holding']) {
      const name = `${idOf(input)} ${input}`;
      expect(await copy.waitForCall(name)).toMatchObject({ key: copy.keyBeforeCrash(name) });
    }
    for (const input of ['limited 1', 'limited 2', 'limited 3'])
      await copy.waitForCall(`${idOf(input)} limited`);
  });

  test('enqueued runs that have left their batch can be retried and sent a message', async () => {
    expect(await mail('failing').status(longTimeout)).toMatchObject({ state: 'stuck' });
    await mail('failing').retry(longTimeout);
    await mail('waiting').tell.approve(undefined, longTimeout);
    for (const input of ['failing', 'waiting']) expect(await mail(input).result(longTimeout)).toBe(input);
    expect([callsOf(idOf('failing')), callsOf(idOf('waiting'))]).toEqual([['failing'], []]);
  });
}

export function testFinishedMails(copy: OpenCopy, { mails: ids }: ObservedTheater): void {
  const { node, callsOf } = accessTheater(copy);

  test('every enqueued run has its result, and those that had finished do not run again', async () => {
    for (const [input, id] of Object.entries(ids)) {
      expect(await node().mails.get(id).result(longTimeout)).toBe(input);
      if (input.startsWith('quick')) expect(callsOf(id)).toEqual([]);
    }
    const isUnfinished = ({ state }: { state: string }): boolean => state !== 'done';
    await eventually(async () =>
      expect((await node().mails.find({})).items.filter(isUnfinished)).toEqual([]),
    );
  });
}

export function testIdleBookings(copy: OpenCopy, observed: ObservedTheater): void {
  const { node, entriesOf, booking } = accessTheater(copy);

  test('runs that have read a view, replied or left calls behind keep their status and history', async () => {
    for (const [id, before] of Object.entries(observed.bookings))
      expect({
        status: await booking(id).status(longTimeout),
        history: await booking(id).history(longTimeout),
      }).toMatchObject(before);
  });

  test('children and schedules are found by their user and by their label', async () => {
    for (const where of [{ startedBy: 'ann' }, { label: 'acme' }]) {
      const { items } = await node().bookings.find({ where }, longTimeout);
      expect(items.map(({ id }) => id).toSorted()).toEqual(['family', 'family-child', 'season']);
    }
  });

  test('a call that was in flight when its run returned takes effect, and the others are not retried early', async () => {
    const vault = node().cluster.entities(Vault).get('leaving/in-flight');
    await eventually(async () => expect(await vault.ask.entries()).toEqual([7]));
    expect([await entriesOf('leaving/delayed'), await entriesOf('leaving/failed')]).toEqual([[], []]);
  });
}

export function testBookings(copy: OpenCopy): void {
  const { node, callsOf, entriesOf, booking, approve } = accessTheater(copy);

  test('a state whose last writes were patches is restored, and can be changed', async () => {
    const hall = node().halls.get('patched');
    expect(await hall.ask.sell('today', longTimeout)).toBe(patchedBuyers.length + 1);
    expect(await hall.ask.sell('tomorrow', longTimeout)).toBe(patchedBuyers.length + 2);
    expect(await live(hall).plan().get()).toBe(planOf([...patchedBuyers, 'today', 'tomorrow']));
  });

  test('a run replays the value that it has read from a view, and its next read gets the current one', async () => {
    expect(await approve('reading')).toBe('100,101');
    expect(callsOf('reading')).toEqual([]);
  });

  test('a strict run gets the result of the child that it has started', async () => {
    await booking('family-child').tell.note('row 1', longTimeout);
    await approve('family-child');
    expect(await booking('family').result(longTimeout)).toBe('row 1');
  });

  test('retrying an undo does not repeat the refused call that it has caught', async () => {
    await booking('refused').retry(longTimeout);
    await expect(booking('refused').result(longTimeout)).rejects.toMatchObject({
      code: 'WORKFLOW_CANCELLED',
    });
    expect([callsOf('refused'), await entriesOf('refused')]).toEqual([['voucher'], []]);
  });
}

export function testClientKeys(copy: OpenCopy, { clientCalls }: ObservedTheater): void {
  const { node, callsOf, booking, approve } = accessTheater(copy);
  const callsTo = (prefix: string): ClientCall[] =>
    Object.entries(clientCalls).flatMap(([name, call]) => (name.startsWith(prefix) ? call : []));

  /** Sends the recorded requests again, one after the other, and returns the responses. */
  const repeat = (calls: readonly ClientCall[]) =>
    withBoxOffice(node(), async (origin) => {
      const responses: ClientCall['response'][] = [];
      for (const { path, headers, body } of calls.map(({ request }) => request)) {
        const response = await fetch(origin + path, { method: 'POST', headers, body });
        responses.push({ status: response.status, body: await response.text() });
      }
      return responses;
    });

  test.each(['generated', 'chosen'])(
    'a call to a run that a client repeats with its %s key gets the first response, and has no effect',
    async (kind) => {
      const calls = callsTo(kind);
      expect(calls).toHaveLength(12);
      expect(await repeat(calls)).toEqual(calls.map(({ response }) => response));
      const states = ['deleted', 'retried'].map((id) => booking(`${kind}-${id}`).status(longTimeout));
      expect(await Promise.all(states)).toMatchObject([{ state: 'new' }, { state: 'stuck' }]);
      expect([await approve(`${kind}-open`), await approve(`${kind}-reused`)]).toEqual(['hello,21', '']);

      // Without their stored keys, these calls would now start new runs.
      await approve(`${kind}-joined`);
      for (const id of ['joined', 'done']) await booking(`${kind}-${id}`).delete(longTimeout);
      await repeat([...callsTo(`${kind}-joined`), ...callsTo(`${kind}-done`)]);
      for (const id of ['joined', 'done'])
        expect(await booking(`${kind}-${id}`).status(longTimeout)).toMatchObject({ state: 'new' });
      expect(copy.callNames().filter((name) => name.startsWith(kind))).toEqual([]);
    },
  );

  test('a plain ask whose request arrives again is rejected', async () => {
    expect(await repeat(callsTo('plain'))).toMatchObject([
      { body: expect.stringContaining('ACTOR_REPLY_EXPIRED') },
    ]);
    expect(callsOf('plain')).toEqual([]);
  });
}

export function testBookingsThreeDaysLater(copy: OpenCopy): void {
  const { node, entriesOf } = accessTheater(copy);

  test('a call that awaited a retry when its run returned is retried, and one that had failed is not', async () => {
    await copy.waitForCall('leaving/delayed add 7');
    expect([await entriesOf('leaving/delayed'), await entriesOf('leaving/failed')]).toEqual([[7], []]);
  });

  test('a schedule passes its user and its label to the run that it starts', async () => {
    const findRuns = async () =>
      (await node().bookings.find({ where: { label: 'acme' } })).items.filter(({ id }) =>
        id.startsWith('season/'),
      );
    await eventually(async () => expect(await findRuns()).toHaveLength(1));
    const [{ id } = expect.unreachable()] = await findRuns();
    expect(await node().bookings.get(id).result(longTimeout)).toBe('subscription for ann');
  });
}
