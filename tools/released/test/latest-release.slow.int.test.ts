// Tests clusters that mix the latest release with the current code.

import { describe } from 'vitest';
import { latestRelease } from '../programs.mjs';
import { testFetchClients } from './fetch-suite.ts';
import { testGateways } from './gateways-suite.ts';
import { testNodes } from './nodes-suite.ts';
import { testPackages } from './packages-suite.ts';

const release = latestRelease();

describe(`nodes of release ${release}`, () => {
  testNodes(release, { upgraded: [0], rolledBack: [0, 1] });
});
describe(`gateways and clients of release ${release}`, () => {
  testGateways(release);
  testFetchClients(release);
});
describe(`an application on release ${release}`, () => {
  testPackages(release);
});
