import { mkdir, mkdtemp, readdir, readFile, rm, rmdir, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { type FileSystem, systemFiles } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';

import { lmdbStorage, type LmdbStorage } from '../src/index.ts';
import { LmdbFile } from '../src/lmdb-file.ts';
import { metadataKey } from '../src/group-metadata.ts';
import { entryKey, encodeJsonRecord } from '../src/record.ts';

const files = systemFiles();
let dir: string;
let path: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  path = `${dir}/logs.mdb`;
});
afterEach(() => rm(dir, { recursive: true }));

const make = (clusterName = 'test'): LmdbStorage =>
  lmdbStorage({ dir })({ runtime: systemRuntime(), files, clusterName });

const entry = (index: number) => ({ index, term: 3, kind: 1, data: Buffer.from(`entry number ${index}`) });

/** Writes two groups with three entries each. */
async function written(): Promise<void> {
  const log = make();
  await log.start();
  await log.append([1, 2].map((group) => ({ group, entries: [1, 2, 3].map(entry) })));
  await log.stop();
}

/** Returns an entry that is larger than the file's preallocated space. */
const large = (index: number) => ({ ...entry(index), data: new Uint8Array(8_388_608) });

/** The real file system, with an injectable fault in the calls that grow the file. */
class Disk {
  fault: readonly ['write' | 'datasync', string] | undefined;

  make(): LmdbStorage {
    const open: FileSystem['open'] = async (...args) => {
      const file = await files.open(...args);
      if (this.fault === undefined) return file;
      const [method, code] = this.fault;
      vi.spyOn(file, method).mockRejectedValue(Object.assign(new Error(code), { code }));
      return file;
    };
    return lmdbStorage({ dir })({ runtime: systemRuntime(), files: { ...files, open }, clusterName: 'test' });
  }
}

/** Modifies the file directly, as a disk fault or another program would. */
async function change(body: (file: LmdbFile) => void): Promise<void> {
  const file = await LmdbFile.open(files, path);
  await file.commit(() => body(file));
  await file.close();
}

const startCode = (log: LmdbStorage): Promise<unknown> =>
  log.start().then(
    () => log.stop(),
    (error: { readonly code: string }) => error.code,
  );

describe('a corrupt log', () => {
  beforeEach(written);

  test.each([
    ['the data of an entry', 'entry number 2', 0, { group: 1, index: 2, term: 3 }],
    ['the header of an entry', 'entry number 2', -5, { group: 1, index: 2 }],
    ['the metadata of a group', '"hardState"', 0, { group: 1 }],
  ])(
    'a log with a flipped bit in %s reports the damage and rejects appends',
    async (_, text, offset, expected) => {
      const bytes = await readFile(path);
      // Free pages contain stale copies, so corrupt every occurrence to be sure of hitting the live one.
      const places: number[] = [];
      for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) places.push(at + offset);
      expect(places.length).toBeGreaterThan(0);
      for (const place of places) bytes.writeUInt8(bytes.readUInt8(place) ^ 1, place);
      await writeFile(path, bytes);

      const log = make();
      await log.start();
      expect(log.damage()).toContainEqual({ ...expected, why: expect.any(String) });
      await expect(log.append([{ group: 7, entries: [entry(1)] }])).rejects.toMatchObject({
        code: 'ACTOR_STORAGE_CORRUPT',
      });
      await log.stop();
    },
  );

  test.each([
    ['an entry', entryKey(1, 2), { group: 1, index: 2 }],
    ['the last entry', entryKey(1, 3), { group: 1, index: 3 }],
    ['the metadata of a group', metadataKey(1), { group: 1 }],
  ])('a log that is missing %s reports the damage', async (_, key, expected) => {
    await change((file) => file.remove(key));
    const log = make();
    await log.start();
    expect(log.damage()).toEqual([{ ...expected, why: expect.any(String) }]);
    await log.stop();
  });

  test('a log file that contains an unexpected extra record is reported as damaged', async () => {
    await change((file) => file.put(entryKey(2, 9), Buffer.from('more')));
    const log = make();
    await log.start();
    expect(log.damage()).toEqual([{ why: expect.any(String) }]);
    await log.stop();
  });
});

describe('a log file', () => {
  test('a truncated log file is rejected before any read past its end', async () => {
    const log = make();
    await log.start();
    const data = new Uint8Array(1_048_576);
    const entries = Array.from({ length: 8 }, (_, i) => ({ index: i + 1, term: 1, kind: 0, data }));
    await log.append([{ group: 1, entries }]);
    await log.stop();
    await truncate(path, 1_048_576);
    expect(await startCode(make())).toBe('ACTOR_STORAGE_CORRUPT');
  });

  test('a log file that cannot grow rejects appends before writing them, and accepts appends once it can grow', async () => {
    const disk = new Disk();
    const log = disk.make();
    await log.start();
    disk.fault = ['write', 'ENOSPC'];
    await expect(log.append([{ group: 1, entries: [large(1)] }])).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_FULL',
    });
    expect(log.state(1).last.index).toBe(0);
    disk.fault = undefined;
    await log.append([{ group: 1, entries: [large(1)] }]);
    expect(log.state(1).last.index).toBe(1);
    await log.stop();
  });

  test('a log file that fails to sync rejects all further appends, even after the disk recovers', async () => {
    const disk = new Disk();
    const log = disk.make();
    await log.start();
    const refusal = { code: 'ACTOR_STORAGE_IO', cause: { code: 'EIO' } };
    disk.fault = ['datasync', 'EIO'];
    await expect(log.append([{ group: 1, entries: [large(1)] }])).rejects.toMatchObject(refusal);
    disk.fault = undefined;
    await expect(log.append([{ group: 1, entries: [entry(1)] }])).rejects.toMatchObject(refusal);
    await log.stop();
    expect(await startCode(make())).toBeUndefined();
  });
});

describe('a log directory', () => {
  test('a log directory from another cluster or a newer version is rejected and left unchanged', async () => {
    await written();
    expect(await startCode(make('another'))).toBe('ACTOR_STORAGE_FOREIGN');
    const identity = Buffer.of(0);
    await change((file) =>
      file.put(identity, encodeJsonRecord(identity, { format: 2, clusterName: 'test' })),
    );
    const before = await readFile(path);
    expect(await startCode(make())).toBe('ACTOR_STORAGE_FOREIGN');
    expect(before.equals(await readFile(path))).toBe(true);
  });

  test("a log directory in which another program's file has the log file's name is rejected and left unchanged", async () => {
    await writeFile(path, 'something else'.repeat(1_000));
    expect(await startCode(make())).toBe('ACTOR_STORAGE_FOREIGN');
    expect(await readFile(path, 'utf8')).toBe('something else'.repeat(1_000));
    await LmdbFile.create(files, path);
    await change((file) => file.put(Buffer.from('key'), Buffer.from('value')));
    expect(await startCode(make())).toBe('ACTOR_STORAGE_FOREIGN');
  });

  test('a log directory left by an interrupted first start is treated as new', async () => {
    await mkdir(dir, { recursive: true });
    await writeFile(`${path}.tmp`, 'half a header');
    await writeFile(`${path}.tmp-lock`, '');
    expect(await startCode(make())).toBeUndefined();
    expect(await readdir(dir)).toEqual(['logs.mdb', 'logs.mdb-lock', 'snapshots']);
  });

  test('a copy that ended before the log file is rejected', async () => {
    await writeFile(`${path}-lock`, '');
    expect(await startCode(make())).toBe('ACTOR_STORAGE_CORRUPT');
  });

  test('a new volume with an unreadable lost+found is treated as new', async () => {
    await mkdir(`${dir}/lost+found`, { mode: 0 });
    expect(await startCode(make())).toBeUndefined();
    await rmdir(`${dir}/lost+found`);
  });
});
