// Tests that the current packages open explicit saves, runs that are not strict, and the data of the first two releases.

import { describeFixtures } from './data-copy.ts';
import { isInSlowSuite, testArchive } from './data-archive.ts';

describeFixtures('seconds later', testArchive, { apps: ['archive'], isWanted: isInSlowSuite });
