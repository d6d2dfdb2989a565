import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';

import { withIntactKeys } from '../../src/checked-scan.ts';
import { LmdbFile } from '../../src/lmdb-file.ts';
import { verifyPart } from '../../src/record-count.ts';
import { keyMaxBytes } from '../../src/record-file.ts';
import { encodeDataRecord } from '../../src/record.ts';

const keyOf = (number: number): Buffer => Buffer.from(`key ${String(number).padStart(5, '0')}`);
const rangeOf = (from: number, before: number) => ({ from: keyOf(from), before: keyOf(before) });
const put = (file: LmdbFile, number: number): void =>
  file.put(keyOf(number), encodeDataRecord(keyOf(number), Buffer.of(1)));
const corrupt: unknown = expect.objectContaining({ code: 'ACTOR_STORAGE_CORRUPT' });

/** @param damage - gets the bytes of the file, and the position of key 50 */
async function createFile(count: number, damage?: (bytes: Buffer, at: number) => unknown): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  const path = `${dir}/file.mdb`;
  await LmdbFile.create(systemFiles(), path);
  const intact = await LmdbFile.open(systemFiles(), path);
  onTestFinished(() => rm(dir, { recursive: true }));
  await intact.commit(() => {
    for (let number = 0; number < count; number += 1) put(intact, number);
  });
  // With a second commit, both header pages are in use.
  if (count > 0) await intact.commit(() => put(intact, count - 1));
  await intact.close();
  const bytes = await readFile(path);
  damage?.(bytes, bytes.indexOf(keyOf(50)));
  // A store preallocates its file, so a read beyond the last page doesn't end the process.
  await writeFile(path, [bytes, Buffer.alloc(131_072)]);
  return path;
}

async function openFile(...args: Parameters<typeof createFile>): Promise<LmdbFile> {
  const file = await LmdbFile.open(systemFiles(), await createFile(...args));
  onTestFinished(() => file.close());
  return file;
}

test.each<[string, (bytes: Buffer, at: number) => unknown]>([
  ['is zeroed', (bytes, at) => bytes.fill(0, at - 8, at + 9)],
  ['sorts too early', (bytes, at) => bytes.write('c', at)],
  ['sorts too late', (bytes, at) => bytes.write('o', at)],
])('a key that %s fails the reads that should find it, but not those of other pages', async (_, damage) => {
  const file = await openFile(1_000, damage);
  expect(() => file.get(keyOf(50))).toThrow(corrupt);
  expect(() => file.countKeysInRange(rangeOf(50, 60))).toThrow(corrupt);
  for (const range of [rangeOf(0, 999), rangeOf(50, 51), rangeOf(50, 60), rangeOf(40, 51)])
    for (const isDescending of [false, true])
      expect(() => [...withIntactKeys(file.range(range, isDescending))]).toThrow(corrupt);
  expect([...file.range(rangeOf(900, 2_000))]).toHaveLength(100);
  expect(file.get(keyOf(2_000))).toBeUndefined();
});

test('a key with a damaged length fails its read, and leaves the memory of the process intact', async () => {
  const path = await createFile(1_000, (bytes, at) => bytes.writeUInt16LE(65_535, at - 2));
  const program = `
    import { systemFiles } from '@actor/core/plugin';
    import { LmdbFile } from '../../dist/lmdb-file.js';
    const file = await LmdbFile.open(systemFiles(), process.argv[1]);
    try { file.get(Buffer.from('key 00050')); } catch (error) { console.log(error.code); }
    await file.close();`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8', timeout: 60_000 } as const;
  const result = spawnSync(process.execPath, ['--input-type=module', '-e', program, path], options);
  expect(result).toMatchObject({ status: 0, stdout: 'ACTOR_STORAGE_IO\n' });
});

test.each<[string, (header: Buffer) => unknown]>([
  ['a zeroed sector', (header) => header.fill(0, 0, 512)],
  ['a flipped bit in its transaction id', (header) => header.writeUInt8(1, 153)],
])('a file is rejected if its second header page has %s', async (_, damage) => {
  const pageBytesOffset = 48;
  const opening = openFile(9, (bytes) => damage(bytes.subarray(bytes.readUInt32LE(pageBytesOffset))));
  await expect(opening).rejects.toEqual(corrupt);
});

test.each([0, 1, 300])('no lookup reports damage in an intact file of %i records', async (count) => {
  const file = await openFile(count);
  const between = Array.from({ length: count }, (_, number) => Buffer.concat([keyOf(number), Buffer.of(0)]));
  for (const key of [Buffer.of(0), Buffer.alloc(keyMaxBytes, 255), ...between])
    expect(file.get(key)).toBeUndefined();
});

test('a view that is opened during a commit has the record count of the commit that it reads', async () => {
  const file = await openFile(2_500);
  const views = [];
  for (let number = 5_000; number < 5_005; number += 1) {
    const committing = file.commit(() => put(file, number));
    await new Promise((resolve) => setImmediate(resolve));
    views.push(file.openView());
    await committing;
    views.push(file.openView());
  }
  for (const { file: view, recordCount, release } of views) {
    const cursor = verifyPart(view, recordCount);
    expect([cursor, verifyPart(view, recordCount, cursor)]).toEqual([expect.any(String), undefined]);
    expect(() => verifyPart(view, recordCount + 1, cursor)).toThrow(corrupt);
    release();
  }
});
