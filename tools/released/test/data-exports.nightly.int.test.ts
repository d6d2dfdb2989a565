// Tests that the current packages import the export file of each release from da64e3d6 to 4187d223.

import type { ObservedArchive } from '../data/archive/app.ts';
import { openArchive } from './data-archive-copy.ts';
import { testContent } from './data-archive.ts';
import { describeFixtures } from './data-copy.ts';

const releasesWithoutExport = ['e5a0424', '7e99e9b5', '7561df54'];

describeFixtures<ObservedArchive>(
  'imported from its export file',
  (fixture, backend, release) =>
    testContent(openArchive(fixture, backend, fixture.observed.exportFile ?? ''), release),
  {
    apps: ['archive'],
    isWanted: (release, backend) => backend === 'lmdb' && !releasesWithoutExport.includes(release),
  },
);
