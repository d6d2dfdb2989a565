import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { logStorageSuite, realTime, type LogStorageFixture } from '@actor/core/testkit';
import { describe, test } from 'vitest';

import { lmdbStorage } from '../src/index.ts';

async function fixture(): Promise<LogStorageFixture> {
  const root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };
  return {
    ...realTime(context.runtime),
    make: () => lmdbStorage({ dir: `${root}/data/log` })(context),
    files: () => context.files,
    close: () => rm(root, { recursive: true }),
  };
}

describe('log storage conformance, lmdb', () => {
  const cases = logStorageSuite(fixture).filter(
    ({ requires }) => requires === undefined || requires === 'durable',
  );
  for (const c of cases) test(c.name, () => c.run());
});
