// Runs the tests of `data-archive.slow.int.test.ts` on the other releases and stores, and on clusters that release 4187d223
// has taken over from an earlier one without `upgrade()`.

import { describeFixtures } from './data-copy.ts';
import { isInSlowSuite, testArchive } from './data-archive.ts';

describeFixtures('seconds later', testArchive, {
  apps: ['archive', 'archive-from-7e99e9b5', 'archive-from-7561df54'],
  isWanted: (release, backend, app) => !isInSlowSuite(release, backend, app),
});
