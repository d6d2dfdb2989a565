// Tests that the current packages open the data that a release left behind in a crash: nothing is lost, and unfinished work resumes.
// `data/write-bank.ts` shows what the data contains. Node clocks are relative to the date in the data, not to the real date.

import { type Interceptor, reliable } from '@actor/core';
import { beforeAll, expect, test } from 'vitest';
import { isChange, profile } from '../data/application.ts';
import type { Fixture } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import {
  testBookings,
  testClientKeys,
  testFinishedMails,
  testIdleBookings,
  testMails,
} from './data-bookings.ts';
import { describeFixtures, eventually, longTimeout, open } from './data-copy.ts';
import { testMeters } from './data-meters.ts';
import { testPurchases, testReplies } from './data-purchases.ts';
import { testOrders, testOutbox, testWallets } from './data-shop.ts';
import { testIdleTrips, testTripEnds, testTripUndos } from './data-trips.ts';

function testOneMinuteLater(fixture: Fixture, backend: Backend, release: string): void {
  const { observed } = fixture;
  // A limit skips a run that is unreachable for 30 seconds, and on a busy machine the nodes can need longer to open
  // the store. So the limit gets no message, and doesn't start, until its first run has replied.
  let isUrgentRunReachable = false;
  const holdBackLimit: Interceptor = {
    hasContext: () => false,
    send({ recipient }, next) {
      if (!isUrgentRunReachable && recipient === 'entity://workflow-limit/printer')
        throw new Error('Not yet.');
      return next();
    },
  };
  const copy = open(fixture, backend, {
    // Writing the data with the theater took over two minutes of its clock.
    afterMs: observed.theater === undefined ? 60_000 : 180_000,
    isSameServer: true,
    interceptors: [holdBackLimit],
    // The copies share one event loop. A lost lease would repeat handlers, and these tests count their calls.
    leaseMs: 8_000,
  });
  const { node, callNames, waitForCall, read, job, result, keyBeforeCrash } = copy;
  beforeAll(async () => {
    await job('queued-urgent').status(longTimeout);
    isUrgentRunReachable = true;
  });

  test('workflow steps that were in progress run again with the same idempotency key', async () => {
    for (const name of [
      'running work',
      'parallel slow',
      'limit-holder print',
      `${observed.batches.open[2]} hanging`,
    ])
      expect(await waitForCall(name)).toMatchObject({ key: keyBeforeCrash(name) });
    expect(await Promise.all(['running', 'parallel', 'limit-holder'].map(result))).toEqual([
      'work',
      'slow,fast',
      'print',
    ]);
  });

  test('workflow runs that were queued for a concurrency limit resume in priority order', async () => {
    await waitForCall('queued print');
    expect(callNames().find((name) => name.startsWith('queued'))).toBe('queued-urgent print');
    expect(await Promise.all(['queued', 'queued-urgent'].map(result))).toEqual(['print', 'print']);
  });

  test('an interrupted workflow compensation resumes at the unfinished undo step', async () => {
    await waitForCall('undoing undo reserve=reserve');
    await expect(result('undoing')).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect([...new Set(callNames().filter((name) => name.startsWith('undoing ')))]).toEqual([
      'undoing undo charge=charge',
      'undoing undo reserve=reserve',
    ]);
  });

  test('an onStuck callback that failed is called again, and a remembered entity is reactivated', async () => {
    await waitForCall('stuck-unreported onStuck');
    await waitForCall('sensor start');
    expect(callNames()).not.toContain('stuck onStuck');
  });

  test('entity states and events written by the release are fully restored', async () => {
    expect(await read('saved')).toEqual({ owner: 'ada', balance: 0, notes: [], profile });
    expect(await read('events')).toEqual({ owner: 'ada', balance: 30, notes: [], profile });
    expect(await read('old')).toEqual({ owner: 'bob', balance: 7, notes: [], profile });
    expect(await read('only-events')).toEqual({ owner: '', balance: 5, notes: [] });
    expect(await read('ünï/cødé 🙂')).toMatchObject({ owner: 'zoë' });
    expect(await read('expiring')).toMatchObject({ owner: 'eve' });
    expect(await node().accounts.exists('deleted', longTimeout)).toBe(false);
  });

  test('find() and count() return the entities that the release indexed', async () => {
    const { accounts } = node();
    const { items } = await accounts.find({ where: { owner: 'ada' }, orderBy: 'balance' }, longTimeout);
    expect(items).toEqual([
      { id: 'saved', owner: 'ada', balance: 0 },
      { id: 'events', owner: 'ada', balance: 30 },
    ]);
    expect(await accounts.count({ where: { owner: 'bob' } }, longTimeout)).toBe(2);
  });

  test('repeated reliable messages are deduplicated, even if the entity was deleted', async () => {
    const { accounts } = node();
    await reliable(accounts.get('events')).tell.deposit(20, { key: 'deposit-20' });
    await reliable(accounts.get('events')).tell.deposit(40, { key: 'deposit-40' });
    await reliable(accounts.get('noted')).tell.note('hello', { key: 'note-1' });
    await reliable(accounts.get('deleted')).tell.deposit(9, { key: 'deposit-9' });
    expect(await Promise.all(['events', 'noted', 'deleted'].map(read))).toMatchObject([
      { balance: 70 },
      { notes: ['hello'] },
      { balance: 0 },
    ]);
  });

  test('reminders keep their due times and failures, and a reminder that was being retried is delivered', async () => {
    for (const [id, reminders] of Object.entries(observed.reminders))
      expect(await node().accounts.reminders(id, longTimeout)).toMatchObject(reminders);
    await waitForCall('flaky mail');
    expect(await read('flaky')).toMatchObject({ notes: ['mail'] });
  });

  test('idle workflow runs have the status and history that the release reported, and are found by state', async () => {
    const idle = Object.entries(observed.jobs).filter(
      ([, { status }]) => !['running', 'queued'].includes(status.state),
    );
    for (const [id, before] of idle)
      expect({
        status: await job(id).status(longTimeout),
        history: await job(id).history(longTimeout),
      }).toMatchObject(before);
    const all = await node().jobs.find({}, longTimeout);
    expect(all.items.map(({ id }) => id).toSorted()).toEqual(Object.keys(observed.jobs).toSorted());
    for (const state of ['waiting', 'sleeping', 'stuck', 'scheduled'] as const) {
      const { items } = await node().jobs.find({ where: { state } }, longTimeout);
      const expected = idle.filter(([, { status }]) => status.state === state).map(([id]) => id);
      expect(items.map(({ id }) => id).toSorted()).toEqual(expected.toSorted());
    }
  });

  test('waiting workflow runs replay their history and accept a message', async () => {
    for (const id of ['waiting', 'caught', 'again', 'versioned', 'parent-child'])
      await job(id).tell.approve('bob', longTimeout);
    expect(await Promise.all(['waiting', 'caught', 'again', 'versioned', 'parent'].map(result))).toEqual([
      'bob',
      'DECLINED,bob',
      'bob',
      'unchecked,bob',
      'quick,bob',
    ]);
  });

  test('workflow runs keep their unread messages, message keys and replies', async () => {
    expect(await job('asked').ask.quote(21, { key: 'quote-1', ...longTimeout })).toBe(42);
    await job('inbox').ask.quote(1, longTimeout);
    for (const id of ['asked', 'inbox']) {
      await job(id).tell.approve('ann', { key: 'approval-1', ...longTimeout });
      await job(id).tell.approve('bob', longTimeout);
      expect(await result(id)).toBe('ann,bob');
    }
    expect(await job('new').run('waiting', longTimeout)).toBe('early');
  });

  test('stuck workflow runs can be retried, and a sleeping run can be cancelled', async () => {
    await job('stuck').retry(longTimeout);
    expect(await result('stuck')).toBe('work');
    await job('stuck-undoing').retry(longTimeout);
    await job('sleeping').cancel('changed my mind', longTimeout);
    for (const id of ['stuck-undoing', 'sleeping']) {
      await expect(result(id)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      expect(callNames()).toContain(`${id} undo reserve=reserve`);
    }
  });

  test('finished workflow runs keep their outcome, and their ids stay taken', async () => {
    expect(await job('done').run('done', longTimeout)).toBe('done');
    await expect(job('done').start('other', longTimeout)).rejects.toMatchObject({
      code: 'WORKFLOW_ID_TAKEN',
    });
    await expect(result('cancelled')).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  });

  test('workflow batches keep their keys and results', async () => {
    const { tasks } = node();
    const { finished, open: unfinished } = observed.batches;
    expect(await tasks.startAll(['one', 'two'], { key: 'finished', ...longTimeout })).toEqual(finished);
    await tasks.get(unfinished[1] ?? '').retry(longTimeout);
    const results = await Promise.all(
      [...finished, ...unfinished].map((id) => tasks.get(id).result(longTimeout)),
    );
    expect(results).toEqual(['one', 'two', 'quick', 'failing', 'hanging']);
  });

  if (observed.shop !== undefined) {
    testOutbox(copy, observed.shop, backend);
    testWallets(copy, backend);
    testOrders(copy, observed.shop);
  }

  if (observed.purchases !== undefined) {
    testReplies(copy);
    testPurchases(copy, observed.purchases);
  }

  if (observed.travel !== undefined) {
    testMeters(copy, observed.travel);
    testIdleTrips(copy, observed.travel, release);
    testTripEnds(copy, observed.travel);
    testTripUndos(copy);
  }

  if (observed.theater !== undefined) {
    testMails(copy, observed.theater);
    testFinishedMails(copy, observed.theater);
    testIdleBookings(copy, observed.theater);
    testBookings(copy);
    testClientKeys(copy, observed.theater);
  }

  test('no completed workflow step runs again, and no timer fires early', () => {
    const completed =
      /^(?!new |erased )\S+ (reserve|charge|ship|fast|quick|one|two|undo ship=ship)$|^caught work$|^(?!(start|both)-queued )\S+ (book|pay|insure|pack)$/;
    const early = /^(reminded|stateless|retrying|timing-out|delayed|schedule|due)\b/;
    expect(callNames().filter((name) => completed.test(name) || early.test(name))).toEqual([]);
  });

  test('new lock tokens and entity epochs are higher than those that the release issued', async () => {
    const lock = await node().cluster.lock('audit', longTimeout);
    await lock.release();
    expect(lock.token).toBeGreaterThan(observed.lockToken);
    expect(await node().accounts.get('saved').ask.epoch(undefined, longTimeout)).toBeGreaterThan(
      observed.epoch,
    );
  });

  test('a replicated group keeps its entries and accepts new ones', async () => {
    const { journal } = node();
    await journal.propose(Buffer.from('today'), longTimeout);
    const lines = JSON.parse(Buffer.from(await journal.read(longTimeout)).toString()) as string[];
    expect(lines.map((line) => line.trim())).toEqual(['first', 'long', 'last', 'today']);
  });

  test('every consensus group keeps its voters', async () => {
    const voters = backend === 'raft-cluster' ? ['a', 'b', 'c'] : ['a'];
    const groups = () => node().cluster.inspect().groups;
    await eventually(() =>
      expect(new Set(groups().map((group) => group.voters.toSorted().join()))).toEqual(
        new Set([voters.join()]),
      ),
    );
  });

  if (backend !== 'postgres') return;

  test('db.once returns the stored result', async () => {
    expect(await node().db?.once('invoice-1', async () => ({ number: 2 }))).toEqual({ number: 1 });
  });

  test('stored events are read in order, followed by new ones', async () => {
    // Release 7561df54 erased the events of a deleted entity, and later releases retain them.
    const expected = release === '7561df54' ? [7, 10, 20, 5, 1, 40] : [7, 10, 20, 5, 9, 1, 40];
    const amounts: unknown[] = [];
    for await (const { event } of node().accounts.events({ after: 0 }))
      if (!isChange(event) && amounts.push(event) === expected.length) break;
    expect(amounts).toEqual(expected);
  });
}

describeFixtures('a minute later', testOneMinuteLater);
