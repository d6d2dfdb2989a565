// Compares `skip` of `testCluster` with `sleep`, which simulates every moment, and runs it on a cluster with faults.

import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { createTimedApp, timedErrors as expectedErrors, timedEvents } from './timed-app.ts';

const hourMs = 3_600_000;

test('a sleep gives the times that are expected of a skip', async () => {
  const { host, readEvents } = createTimedApp();
  await testCluster({ host, standalone: true, expectedErrors }, async (t) => {
    await t.app.start();
    await t.sleep(4 * hourMs);
  });
  expect(readEvents()).toEqual(timedEvents);
});

test('a skip is on time on three nodes with delays, right after they have crashed', async () => {
  const { host, readEvents } = createTimedApp();
  await testCluster({ host, seeds: 2, expectedErrors }, async (t) => {
    await t.crash();
    await t.app.start();
    await t.skip(4 * hourMs);
    expect(readEvents()).toEqual(timedEvents);
  });
});

test('a skip finds the reminders of shards that a crash has left without an owner', async () => {
  const { host, readEvents } = createTimedApp();
  await testCluster({ host, expectedErrors }, async (t) => {
    await t.app.start();
    await t.skip(2.25 * hourMs);
    await t.crash();
    await t.skip(1.75 * hourMs);
  });
  expect(readEvents()).toEqual(timedEvents);
});
