// Tests that the timers in the data of each release fire if the current packages open it three days after the crash.

import { expect, test } from 'vitest';
import { dayMs } from '../data/application.ts';
import type { Fixture } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { runsTonight } from '../programs.mjs';
import { testBookings, testBookingsThreeDaysLater, testMails } from './data-bookings.ts';
import { describeFixtures, eventually, longTimeout, open } from './data-copy.ts';
import { testMetersThreeDaysLater } from './data-meters.ts';
import { testPurchases } from './data-purchases.ts';
import { testShopThreeDaysLater } from './data-shop.ts';
import { testDeadlines, testTripEnds, testTripUndos } from './data-trips.ts';

function testThreeDaysLater(fixture: Fixture, backend: Backend, release: string): void {
  const copy = open(fixture, backend, {
    afterMs: 3 * dayMs,
    isSameServer: false,
    // Several nodes work off their timers at once, in one event loop. A lost lease would repeat handlers and drop
    // `afterCommit` callbacks, and these tests count both.
    leaseMs: 15_000,
  });
  const { node, callNames, waitForCall, read, job, result, keyBeforeCrash } = copy;

  test('overdue workflow sleeps, timeouts, retry backoffs and delayed starts fire', async () => {
    for (const name of ['sleeping work', 'timing-out work', 'delayed reserve']) await waitForCall(name);
    expect(await waitForCall('retrying work')).toMatchObject({
      attempt: 2,
      key: keyBeforeCrash('retrying work'),
    });
    await waitForCall(`${fixture.observed.batches.delayed[0]} later`);
    expect(await Promise.all(['sleeping', 'timing-out', 'retrying', 'delayed'].map(result))).toEqual([
      'work',
      'work',
      'work',
      'delayed',
    ]);
  });

  test('a workflow schedule starts a single run for all of its missed occurrences', async () => {
    const runs = () => new Set(callNames().filter((name) => name.startsWith('schedule/')));
    await eventually(() => expect(runs().size).toBe(1));
    const [id = ''] = [...runs()].map((name) => name.replace(/ reserve$/, ''));
    expect(await result(id)).toBe('scheduled');
    expect(await job('schedule').status(longTimeout)).toMatchObject({ state: 'scheduled' });
  });

  test('overdue reminders are delivered once, and a recurring reminder advances to its next occurrence', async () => {
    for (const name of ['reminded daily', 'reminded once', 'reminded welcome', 'stateless once'])
      await waitForCall(name);
    await eventually(async () =>
      expect(await node().accounts.reminders('reminded')).toMatchObject([
        { name: 'daily', dueMs: Date.parse('2026-01-09T09:00+01:00') },
        { name: 'distant' },
      ]),
    );
    expect((await read('reminded')).notes.toSorted()).toEqual(['daily', 'once', 'welcome']);
  });

  test('expired entities and finished workflow runs are deleted, and all others are retained', async () => {
    const { accounts, jobs } = node();
    // Later releases wake a run that was never started to log its lost messages, and delete it a minute after that.
    const expired = ['done', 'cancelled', ...(release === '7561df54' ? ['new'] : [])];
    await eventually(async () => expect(await accounts.exists('expiring')).toBe(false));
    await eventually(async () => {
      const { items } = await jobs.find({});
      expect(items.filter(({ id }) => expired.includes(id))).toEqual([]);
    });
    expect(await accounts.exists('saved', longTimeout)).toBe(true);
    expect(await job('stuck').status(longTimeout)).toMatchObject({ state: 'stuck' });
  });

  test('an expired message for a run that was never started is dropped', async () => {
    await job('new').start('waiting', longTimeout);
    await job('new').tell.approve('bob', longTimeout);
    expect(await result('new')).toBe('bob');
  });

  if (fixture.observed.shop !== undefined) testShopThreeDaysLater(copy, fixture.observed.shop);
  if (fixture.observed.purchases !== undefined) testPurchases(copy, fixture.observed.purchases);
  if (fixture.observed.travel === undefined) return;
  testDeadlines(copy, fixture.observed.travel);
  testMetersThreeDaysLater(copy, fixture.observed.travel);
  testTripEnds(copy, fixture.observed.travel);
  testTripUndos(copy);
  if (fixture.observed.theater === undefined) return;
  testMails(copy, fixture.observed.theater);
  testBookings(copy);
  testBookingsThreeDaysLater(copy);
}

describeFixtures('three days later', testThreeDaysLater, {
  isWanted: runsTonight,
  isConcurrent: (backend) => backend !== 'raft-cluster',
});
