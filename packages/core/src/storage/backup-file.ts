// Writes and verifies backup files. A backup ends with the SHA-256 of all bytes before it, so that a tool can
// check it without knowing the format of the consensus plugin that made it.

import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import { requireText } from '../argument-checks.ts';
import { ActorError } from '../errors.ts';
import type { FileHandle, FileSystem } from '../runtime/file-system.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { storageError } from './storage-error.ts';

/** A backup file that has been verified. */
export interface BackupFile {
  readonly sizeBytes: number;
  /** The checksum at the end of the file, in hexadecimal. */
  readonly checksum: string;
}

const checksumBytes = 32;
const readBytes = 262_144;
const pathMaxChars = 4_096;

/** Passes the bytes of a backup through, and appends their checksum. */
export async function* withBackupChecksum(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/**
 * Writes a backup to a temporary file, reads it back to verify it, and then renames it to `path`. A failure
 * leaves an existing file at `path` unchanged.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the backup is incomplete or damaged; ACTOR_STORAGE_FULL;
 * ACTOR_STORAGE_IO; or the error that `chunks` throws.
 */
export async function saveBackupFile(
  { files, runtime }: { readonly files: FileSystem; readonly runtime: Runtime },
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<BackupFile> {
  requireText('file', path, pathMaxChars);
  const partial = `${path}.${Buffer.from(runtime.randomBytes(4)).toString('hex')}.partial`;
  const onDisk = <T>(operation: Promise<T>): Promise<T> =>
    operation.catch((error: unknown) => Promise.reject(storageError(error, `writing the backup ${path}`)));
  const file = await onDisk(files.open(partial, 'create'));
  try {
    let backup: BackupFile;
    try {
      let position = 0;
      for await (const chunk of chunks) {
        await onDisk(file.write(chunk, position));
        position += chunk.length;
      }
      await onDisk(file.datasync());
      backup = await onDisk(verifyBackupFile(file, path));
    } finally {
      await onDisk(file.close());
    }
    await onDisk(files.rename(partial, path));
    await onDisk(files.syncDirectory(directoryOf(path)));
    return backup;
  } catch (error) {
    await files.unlink(partial).catch(() => {});
    throw error;
  }
}

/**
 * Checks an open backup file against its checksum.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if it doesn't match.
 */
export async function verifyBackupFile(file: FileHandle, path: string): Promise<BackupFile> {
  const sizeBytes = await file.size();
  const contentBytes = Math.max(0, sizeBytes - checksumBytes);
  const hash = createHash('sha256');
  const buffer = Buffer.alloc(readBytes);
  for (let position = 0; position < contentBytes; position += readBytes) {
    const part = buffer.subarray(0, Math.min(readBytes, contentBytes - position));
    hash.update(part.subarray(0, await file.read(part, position)));
  }
  const stored = Buffer.alloc(checksumBytes);
  await file.read(stored, contentBytes);
  if (hash.digest().equals(stored)) return { sizeBytes, checksum: stored.toString('hex') };
  throw new ActorError(
    'ACTOR_STORAGE_CORRUPT',
    `The backup ${path} is incomplete or damaged: it does not match its checksum.`,
    { details: { path } },
  );
}

function directoryOf(path: string): string {
  const end = path.lastIndexOf('/');
  return end < 0 ? '.' : path.slice(0, Math.max(1, end));
}
