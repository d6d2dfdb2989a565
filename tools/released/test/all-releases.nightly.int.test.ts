// Tests clusters that mix each release with the current code.

import { describe } from 'vitest';
import { releases, releasesWith, runsTonight } from '../programs.mjs';
import { testFetchClients } from './fetch-suite.ts';
import { testGateways } from './gateways-suite.ts';
import { testNodes } from './nodes-suite.ts';
import { testPackages } from './packages-suite.ts';

const hasFetchClient = (release: string): boolean =>
  releases().indexOf(release) >= releases().indexOf('0b41224a');

describe.each(releases().filter(runsTonight))('nodes of release %s', (release) => {
  testNodes(release, { upgraded: [0, 2, 4], rolledBack: [0, 1, 2, 3, 4] });
});
describe.each(releasesWith('gateway.mjs.br').filter(runsTonight))(
  'gateways and clients of release %s',
  (release) => {
    testGateways(release);
    if (hasFetchClient(release)) testFetchClients(release);
  },
);
describe.each(releasesWith('packages.mjs.br').filter(runsTonight))(
  'an application on release %s',
  (release) => {
    testPackages(release, 'entity');
    testPackages(release, 'durable');
  },
);
