// The tests of the data of the application `archive`, which each release up to 4187d223 has left behind in a crash.

import type { ObservedArchive } from '../data/archive/app.ts';
import type { AppName, Fixture } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { type ArchiveCopy, openArchive } from './data-archive-copy.ts';
import { testCluster, testCounters, testRegisters, testSavedForms } from './data-archive-entities.ts';
import { testChats, testMeters } from './data-archive-patterns.ts';
import { testCheckouts, testRuns } from './data-archive-runs.ts';

/** The slow suite opens the data of the two releases that have no other, and the forms that 4187d223 was the last to write. */
export const isInSlowSuite = (release: string, backend: Backend, app: AppName): boolean =>
  app === 'archive' && backend === 'lmdb' && ['e5a0424', '7e99e9b5', '4187d223'].includes(release);

const testsOfParts = {
  registers: testRegisters,
  savedForms: testSavedForms,
  counters: testCounters,
  chats: testChats,
  meters: testMeters,
  runs: testRuns,
  checkouts: testCheckouts,
};

export function testContent(copy: ArchiveCopy, release: string): void {
  for (const part of copy.observed.parts) if (part !== 'reminders') testsOfParts[part](copy, release);
}

export function testArchive(fixture: Fixture<ObservedArchive>, backend: Backend, release: string): void {
  const copy = openArchive(fixture, backend);
  testContent(copy, release);
  testCluster(copy);
}
