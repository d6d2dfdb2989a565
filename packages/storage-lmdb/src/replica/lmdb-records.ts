// Stores a replica's records in an LMDB file. A snapshot from another node is written to a second file, which
// replaces the first only once it is complete.

import type { RetryIfFull } from '@actor/core';
import { demandLock, type DirectoryLock } from '@actor/core/plugin';

import {
  claimDataDirectory,
  type DataDirectory,
  identityRecord,
  type LmdbStorageContext,
  openDataDirectory,
} from '../data-directory.ts';
import { LmdbFile } from '../lmdb-file.ts';
import type { CommittedRecords, CommitView, RecordChange } from './committed-records.ts';

const fileName = 'replica.mdb';
const incomingName = `${fileName}.tmp-snapshot`;
const format = 1;

export async function openLmdbRecords(context: LmdbStorageContext, dir: string): Promise<CommittedRecords> {
  const { clusterName, runtime, files } = context;
  const directory = { clusterName, runtime, files, dir, fileName, format };
  const { lock, file } = await openDataDirectory(directory, async (opened) => {
    await removeIncomingFiles(directory);
    await claimDataDirectory(directory, opened);
  });
  return new LmdbRecords(directory, lock, file);
}

class LmdbRecords implements CommittedRecords {
  readonly #directory: DataDirectory;
  readonly #lock: DirectoryLock;
  #file: LmdbFile;
  #isFileOpen = true;

  constructor(directory: DataDirectory, lock: DirectoryLock, file: LmdbFile) {
    this.#directory = directory;
    this.#lock = lock;
    this.#file = file;
  }

  openView(): CommitView {
    return this.#file.openView();
  }

  async commit(changes: readonly RecordChange[]): Promise<void> {
    demandLock(this.#lock);
    await commitTo(this.#file, changes, this.#file.estimateCopyOnWriteBytes(changes.length));
  }

  async replace(batches: AsyncIterable<readonly RecordChange[]>, retryIfFull: RetryIfFull): Promise<void> {
    const { files, dir } = this.#directory;
    try {
      await this.#writeIncomingFile(batches, retryIfFull);
      demandLock(this.#lock);
      await this.#closeFile();
      await files.rename(`${dir}/${incomingName}`, `${dir}/${fileName}`);
      await files.syncDirectory(dir);
    } finally {
      // The next start removes what is left.
      await removeIncomingFiles(this.#directory).catch(() => {});
    }
    this.#file = await LmdbFile.open(files, `${dir}/${fileName}`);
    this.#isFileOpen = true;
  }

  async close(): Promise<void> {
    try {
      await this.#closeFile();
    } finally {
      await this.#lock.release();
    }
  }

  async #closeFile(): Promise<void> {
    if (!this.#isFileOpen) return;
    this.#isFileOpen = false;
    await this.#file.close();
  }

  async #writeIncomingFile(
    batches: AsyncIterable<readonly RecordChange[]>,
    retryIfFull: RetryIfFull,
  ): Promise<void> {
    const { files, dir } = this.#directory;
    await retryIfFull(() => LmdbFile.create(files, `${dir}/${incomingName}`));
    const incoming = await retryIfFull(() => LmdbFile.open(files, `${dir}/${incomingName}`));
    try {
      const [key, record] = identityRecord(this.#directory);
      await retryIfFull(() => commitTo(incoming, [{ key, record }], 0));
      // The records arrive in key order, so a commit copies almost no pages.
      for await (const changes of batches) await retryIfFull(() => commitTo(incoming, changes, 0));
    } finally {
      await incoming.close();
    }
  }
}

async function commitTo(
  file: LmdbFile,
  changes: readonly RecordChange[],
  copiedBytes: number,
): Promise<void> {
  const bytes = changes.reduce((sum, { key, record }) => sum + key.length + (record?.length ?? 0), 0);
  const recordMaxBytes = changes.reduce((max, { record }) => Math.max(max, record?.length ?? 0), 0);
  // Reserve twice the size of the changes, because LMDB's pages are never completely full.
  await file.reserve(2 * bytes + copiedBytes, recordMaxBytes);
  await file.commit(() => {
    for (const { key, record } of changes) {
      if (record === undefined) file.remove(key);
      else file.put(key, record);
    }
  });
}

async function removeIncomingFiles({ files, dir }: DataDirectory): Promise<void> {
  for (const name of await files.list(dir))
    if (name.startsWith(incomingName)) await files.unlink(`${dir}/${name}`);
}
