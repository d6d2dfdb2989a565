// Replaces every node of a cluster of the latest release with the current code, and back. The slow suite replaces only some.

import { describe } from 'vitest';
import { latestRelease } from '../programs.mjs';
import { testNodes } from './nodes-suite.ts';

describe(`nodes of release ${latestRelease()}`, () => {
  testNodes(latestRelease(), { upgraded: [0, 2, 4], rolledBack: [0, 1, 2, 3, 4] });
});
