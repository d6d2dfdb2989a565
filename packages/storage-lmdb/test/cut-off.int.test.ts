// Tests files that are shorter than their header says. A wrongly accepted file ends the process with SIGBUS.
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@actor/core/plugin';
import { open } from 'lmdb';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { LmdbFile } from '../src/lmdb-file.ts';

const files = systemFiles();
const keyOf = (number: number): Buffer => Buffer.from(String(number).padStart(4, '0'));
const allKeys = { from: Buffer.of(0), before: Buffer.of(255) };

let dir: string;
let path: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  path = `${dir}/whole.mdb`;
  await LmdbFile.create(files, path);
});
afterEach(() => rm(dir, { recursive: true }));

/** Commits the changes one by one without preallocating space, and returns the resulting records. */
async function commit(...changes: ((file: LmdbFile) => void)[]): Promise<string[]> {
  const file = await LmdbFile.open(files, path);
  for (const change of changes) await file.commit(() => change(file));
  const records = recordsOf(file);
  await file.close();
  return records;
}

const recordsOf = (file: LmdbFile): string[] =>
  Array.from(file.range(allKeys), ({ key, value }) => `${key.toString()}=${value.toString()}`);

const put = (from: number, to: number, bytes: number) => (file: LmdbFile) => {
  for (let number = from; number < to; number += 1) file.put(keyOf(number), Buffer.alloc(bytes, 'v'));
};
const remove = (from: number, to: number) => (file: LmdbFile) => {
  for (let number = from; number < to; number += 1) file.remove(keyOf(number));
};

test.each([
  ['small values', [put(0, 200, 200)]],
  [
    'a large value in its last pages',
    [put(0, 50, 200), put(0, 1, 1), put(1, 2, 1), put(2, 3, 1), put(7, 8, 50_000)],
  ],
  ['many deletions', [put(0, 200, 200), remove(5, 190), put(0, 1, 1), put(1, 2, 1), put(2, 3, 1)]],
])('a file with %s that is cut off anywhere is rejected, or has lost nothing', async (_, changes) => {
  const records = await commit(...changes);
  const bytes = await readFile(path);
  for (let length = 0; length < bytes.length; length += 2_048) {
    path = `${dir}/${length}.mdb`;
    await writeFile(path, bytes.subarray(0, length));
    // The commit reads the list of free pages.
    const result = await commit(put(999, 1_000, 1)).catch((error: { code: string }) => error.code);
    const isRejected = typeof result === 'string';
    expect(result).toEqual(isRejected ? 'ACTOR_STORAGE_CORRUPT' : [...records, '0999=v']);
    expect(isRejected && (await stat(path)).size).toBe(isRejected && length);
  }
});

test('a whole file whose last pages were never written opens', async () => {
  const rewrite = put(0, 200, 200);
  const putAndRemove = (file: LmdbFile): void => {
    put(0, 2_000, 200)(file);
    remove(0, 2_000)(file);
  };
  const records = await commit(rewrite, rewrite, rewrite, putAndRemove, put(0, 30, 200), put(30, 31, 5_000));
  const db = open({ path, noSubdir: true, readOnly: true });
  const { pageSize, lastPageNumber } = db.getStats() as { pageSize: number; lastPageNumber: number };
  await db.close();
  expect((await stat(path)).size).toBeLessThan((lastPageNumber + 1) * pageSize);
  expect(await commit()).toEqual(records);
});
