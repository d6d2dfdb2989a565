// Stores the snapshots of all groups of one node in one directory. A file gets its final name only once it is
// durable, so a snapshot is either complete or absent. There is at most one snapshot per log position.

import { ActorError } from '@actor/core';
import {
  assert,
  type FileHandle,
  requireWhole,
  storageError,
  syncAncestors,
  systemCode,
} from '@actor/core/plugin';

import { randomHexId } from '../storage/wal/segment.ts';
import { SnapshotWriter } from './snapshot-writer.ts';
import { snapshotFileName, SnapshotRetention, type SnapshotDirectory } from './retention.ts';
import {
  checksumBytes,
  chunkMaxBytes,
  chunkCount,
  snapshotCorruptError,
  readFileHeader,
  isChunkValid,
  readChunk,
  storedChunkBytes,
  toChunks,
  writeChunkChecksum,
  type SnapshotFile,
  type SnapshotKey,
} from './snapshot-file.ts';
import { withEventLoopYields } from './event-loop-yields.ts';

export interface SnapshotStoreOptions {
  /**
   * The size of the chunks in which a snapshot is read, verified and sent, in bytes.
   * @defaultValue 262_144
   */
  readonly chunkBytes?: number;
}

export class SnapshotStore {
  readonly chunkBytes: number;
  readonly #directory: SnapshotDirectory;
  readonly #retention: SnapshotRetention;

  /**
   * Creates a store for a directory that holds only snapshots. Only one store may use the directory at a
   * time. `start` creates it if necessary.
   */
  constructor(directory: SnapshotDirectory, options: SnapshotStoreOptions = {}) {
    const { chunkBytes = 262_144 } = options;
    requireWhole('chunkBytes', chunkBytes, 1, chunkMaxBytes);
    this.#directory = directory;
    this.chunkBytes = chunkBytes;
    this.#retention = new SnapshotRetention(directory);
  }

  /**
   * Creates the directory and deletes unfinished local snapshots. Partial downloads are kept so that they can
   * be resumed.
   */
  async start(): Promise<void> {
    const { files, dir } = this.#directory;
    try {
      await files.makeDirectory(dir);
      await syncAncestors(files, dir);
      // Earlier releases let every user read snapshots.
      for (const name of await files.list(dir)) await files.makePrivate?.(`${dir}/${name}`);
    } catch (error) {
      throw storageError(error, `opening ${dir}`);
    }
    await this.#retention.remove(({ kind }) => kind === 'draft');
  }

  stop(): void {
    this.#retention.stop();
  }

  /**
   * Writes a snapshot, and resolves once it is durable. If `pieces` throws, the partial file is deleted.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL, ACTOR_STORAGE_IO, or the error that `pieces` throws.
   */
  write({ group, index, term }: SnapshotKey, pieces: AsyncIterable<Uint8Array>): Promise<SnapshotFile> {
    const key = { group, index, term };
    const id = randomHexId(this.#directory.runtime, 16);
    const { chunkBytes } = this;
    const yielding = withEventLoopYields(pieces, this.#directory.runtime);
    return this.#withWriter(key, 'draft', async (writer) => {
      let chunk = 0;
      let sizeBytes = 0;
      for await (const stored of toChunks(yielding, chunkBytes)) {
        writeChunkChecksum(stored, chunk, id);
        await writer.writeChunk(stored, chunk, { chunkBytes });
        chunk += 1;
        sizeBytes += stored.length - checksumBytes;
      }
      return { ...key, id, sizeBytes, chunkBytes };
    });
  }

  /**
   * Stores a snapshot from another node. `source` yields the chunks from the given number onward. If it
   * fails, the received chunks are kept, and the next call for the same id resumes after them.
   * @throws {@link ActorError} The errors of `write`; ACTOR_BAD_FRAME for an invalid chunk; or the error that
   * `source` throws.
   */
  async receive(
    file: SnapshotFile,
    source: (first: number) => AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<SnapshotFile> {
    const name = snapshotFileName(file, 'part');
    await this.#retention.remove(
      (found) => found.kind === 'part' && found.group === file.group && found.name !== name,
    );
    return this.#withWriter(file, 'part', async (writer) => {
      let chunk = 0;
      while (chunk < chunkCount(file) && (await writer.hasChunk(chunk, file))) {
        signal.throwIfAborted();
        chunk += 1;
      }
      let received = file;
      for await (const stored of source(chunk)) {
        // The size of a stream is known once its last chunk arrives, which is the only short one.
        if (file.sizeBytes === Infinity && stored.length < storedChunkBytes(chunk, file)) {
          const sizeBytes = chunk * file.chunkBytes + Math.max(stored.length - checksumBytes, 0);
          received = { ...file, sizeBytes };
        }
        if (!isChunkValid(stored, chunk, received))
          throw new ActorError(
            'ACTOR_BAD_FRAME',
            `Chunk ${chunk} of a snapshot does not match its checksum.`,
          );
        await writer.writeChunk(stored, chunk, file);
        chunk += 1;
        if (chunk === chunkCount(received)) break;
      }
      assert(chunk === chunkCount(received), 'the source must yield every chunk of the snapshot');
      return received;
    });
  }

  /**
   * Returns the header of a snapshot, or undefined if it doesn't exist. The snapshot is then retained for at
   * least `idleMs`.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, ACTOR_STORAGE_IO.
   */
  find(key: SnapshotKey): Promise<SnapshotFile | undefined> {
    return this.#withOpenFile(key, (_, file) => Promise.resolve(file));
  }

  /**
   * Returns a chunk with its checksum, or undefined if the snapshot or the chunk doesn't exist. The snapshot
   * is then protected from deletion for `idleMs`.
   */
  chunk(key: SnapshotKey, id: string, chunk: number): Promise<Uint8Array | undefined> {
    return this.#withOpenFile(key, async (handle, file) => {
      if (file.id !== id || chunk >= chunkCount(file)) return undefined;
      const stored = await readChunk(handle, chunk, file);
      if (stored === undefined)
        throw snapshotCorruptError(file, `chunk ${chunk} does not match its checksum`);
      return stored;
    });
  }

  /**
   * Streams the data of a snapshot, to restore the group's state machine.
   * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the snapshot is missing or corrupt; ACTOR_STORAGE_IO.
   */
  read(key: SnapshotKey): AsyncIterable<Uint8Array> {
    return withEventLoopYields(this.#readChunks(key), this.#directory.runtime);
  }

  /**
   * Deletes the group's snapshots before `index`. A snapshot that is being read is deleted after `idleMs`
   * without a read. Never rejects.
   */
  retain(group: number, index: number): Promise<void> {
    return this.#retention.retain(group, index);
  }

  async *#readChunks(key: SnapshotKey): AsyncIterable<Uint8Array> {
    const file = await this.find(key);
    if (file === undefined) throw snapshotCorruptError(key, 'the file is missing');
    for (let chunk = 0; chunk < chunkCount(file); chunk += 1) {
      const stored = await this.chunk(key, file.id, chunk);
      if (stored === undefined) throw snapshotCorruptError(key, 'the file is missing');
      if (stored.length > checksumBytes) yield stored.subarray(checksumBytes);
    }
  }

  /** Lets `body` fill a temporary file, and gives the file its final name if `body` succeeds. */
  #withWriter(
    key: SnapshotKey,
    kind: 'draft' | 'part',
    body: (writer: SnapshotWriter) => Promise<SnapshotFile>,
  ): Promise<SnapshotFile> {
    const name = snapshotFileName(key, kind);
    return this.#retention.protectWhileWriting(name, async () => {
      const writer = await SnapshotWriter.open(this.#directory, name, kind === 'part');
      try {
        const file = await body(writer);
        await writer.finish(file, snapshotFileName(key, 'snapshot'));
        return file;
      } finally {
        await writer.close();
      }
    });
  }

  async #withOpenFile<T>(
    key: SnapshotKey,
    body: (handle: FileHandle, file: SnapshotFile) => Promise<T>,
  ): Promise<T | undefined> {
    const { files, dir } = this.#directory;
    const name = snapshotFileName(key, 'snapshot');
    try {
      const handle = await files.open(`${dir}/${name}`, 'read');
      this.#retention.touch(name);
      try {
        return await body(handle, await readFileHeader(handle, key));
      } finally {
        await handle.close();
      }
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw storageError(error, 'reading a snapshot');
    }
  }
}
