// Tests that the oldest data of each store opens whole, although the nodes were killed again and again during their first start.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect } from 'vitest';
import { bundle } from '../bundle.mjs';
import type { ObservedArchive } from '../data/archive/app.ts';
import { unpack } from '../programs.mjs';
import { openArchive } from './data-archive-copy.ts';
import { testCluster } from './data-archive-entities.ts';
import { testContent } from './data-archive.ts';
import { describeFixtures } from './data-copy.ts';
import type { FirstStart } from './data-first-start.ts';

const folder = unpack({});
const program = join(folder, 'first-start.mjs');
beforeAll(() => bundle(fileURLToPath(new URL('data-first-start.ts', import.meta.url)), program));
afterAll(() => rmSync(folder, { recursive: true }));

/** Each start continues on the data that the last one has left, and gets a little further. */
async function crashUntilStarted(start: Omit<FirstStart, 'operationsMax'>): Promise<void> {
  for (let crashes = 0, operationsMax = 2; ; crashes += 1, operationsMax = Math.ceil(operationsMax * 1.5)) {
    const args = [JSON.stringify({ ...start, operationsMax })];
    const [code, signal] = (await once(
      fork(program, args, { execArgv: [], timeout: 150_000 }),
      'exit',
    )) as unknown[];
    if (signal === 'SIGKILL') continue;
    expect(code, `the exit code after ${crashes} crashes`).toBe(0);
    return expect(crashes).toBeGreaterThan(4);
  }
}

describeFixtures<ObservedArchive>(
  'after crashes in the first start',
  (fixture, backend, release) => {
    const { observed } = fixture;
    const copy = openArchive(fixture, backend, undefined, (location) =>
      crashUntilStarted({ backend, location, observed }),
    );
    testContent(copy, release);
    testCluster(copy);
  },
  {
    apps: ['archive'],
    // The first release had no PostgreSQL store.
    isWanted: (release, backend) => release === (backend === 'postgres' ? '7e99e9b5' : 'e5a0424'),
  },
);
