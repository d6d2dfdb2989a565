import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { systemFiles } from '@actor/core/plugin';
import { expect, onTestFinished, test, vi } from 'vitest';

import { LmdbFile } from '../src/lmdb-file.ts';

test.runIf(process.platform === 'linux').for([
  [4_096, 'off'],
  [2 ** 30, 'on'],
  [0, 'on'], // no limit
] as const)('with a memory limit of %i bytes, read-ahead of a new file is %s', async ([limit, expected]) => {
  const dir = mkdtempSync(join(tmpdir(), 'actor-read-ahead-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  using _limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(limit);
  await LmdbFile.create(systemFiles(), `${dir}/file.mdb`);
  const file = await LmdbFile.open(systemFiles(), `${dir}/file.mdb`);
  const [, mapping = ''] = readFileSync('/proc/self/smaps', 'utf8').split(`${basename(dir)}/file.mdb\n`);
  await file.close();
  // Linux marks a mapping without read-ahead as `rr`, for random reads.
  const [flags] = /VmFlags:.*/.exec(mapping) ?? expect.unreachable();
  expect(flags.includes(' rr') ? 'off' : 'on').toBe(expected);
});
