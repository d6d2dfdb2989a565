import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { silentLogger, systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { logStorageSuite, realTime, type LogStorageFixture } from '@actor/core/testkit';
import { describe, test } from 'vitest';

import { fileStorage } from '../src/index.ts';

async function fixture(): Promise<LogStorageFixture> {
  const root = await mkdtemp(join(tmpdir(), 'actor-log-'));
  const runtime = systemRuntime();
  const context = { runtime, files: systemFiles(), logger: silentLogger, clusterName: 'test' };
  return {
    ...realTime(runtime),
    make: () => fileStorage({ dir: `${root}/data/log`, segmentBytes: 65_536 })(context),
    files: () => context.files,
    close: () => rm(root, { recursive: true }),
  };
}

// This test uses real files and graceful shutdowns. The key-value example covers killing a real process.
describe('log storage conformance, files on the real disk', () => {
  const cases = logStorageSuite(fixture).filter(
    ({ requires }) => requires === undefined || requires === 'durable',
  );
  for (const c of cases) test(c.name, () => c.run());
});
