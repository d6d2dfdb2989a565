// Creates the errors of storage plugins, and converts file system errors to `ActorError`s.

import { ActorError, type ActorErrorCode, systemCode, isActorError } from '../errors.ts';
import { storeDetails } from '../store-failure.ts';
import type { DirectoryLock } from '../runtime/file-system.ts';
import { messageOf } from '../thrown.ts';

const messagesByErrorCode: Readonly<Partial<Record<ActorErrorCode, string>>> = {
  ACTOR_STORAGE_FULL: 'The disk is full',
  ACTOR_STORAGE_LOCKED: 'The directory is in use',
};

/**
 * Converts a file system error to an `ActorError`, and returns an `ActorError` unchanged. `code` overrides
 * the code that would be derived from the error.
 */
export function storageError(error: unknown, doing: string, code?: ActorErrorCode): ActorError {
  if (isActorError(error)) return error;
  const cause = messageOf(error);
  const errorCode = code ?? toStorageCode(error);
  const summary = messagesByErrorCode[errorCode] ?? 'Storage failed';
  return new ActorError(errorCode, `${summary} while ${doing}: ${cause}`, {
    cause: error,
    details: { ...storeDetails(error) },
  });
}

function toStorageCode(error: unknown): ActorErrorCode {
  switch (systemCode(error)) {
    case 'ENOSPC':
    case 'EDQUOT':
    // The file has reached the size limit of the process or the file system.
    case 'EFBIG':
      return 'ACTOR_STORAGE_FULL';
    case 'EBUSY':
      return 'ACTOR_STORAGE_LOCKED';
    default:
      return 'ACTOR_STORAGE_IO';
  }
}

/**
 * Checks that this process still holds the directory lock. Call it before every write.
 * @throws {@link ActorError} ACTOR_STORAGE_LOCKED if the lock was lost.
 */
export function demandLock(lock: DirectoryLock): void {
  if (lock.isLost !== true) return;
  const why =
    'Another process has taken the directory of this storage, and may have changed it. Restart the node.';
  throw new ActorError('ACTOR_STORAGE_LOCKED', why, { outcome: 'none' });
}

/** Creates the error for a write that was rejected because the storage is full. Nothing was written. */
export function storageFull(why: string): ActorError {
  return new ActorError('ACTOR_STORAGE_FULL', `The storage can't accept more data: ${why}.`, {
    details: { why },
  });
}

/** Creates the error for corrupt data. `details` holds the affected `group` and `index`, if known. */
export function storageCorrupt(why: string, details: Readonly<Record<string, unknown>> = {}): ActorError {
  return new ActorError('ACTOR_STORAGE_CORRUPT', `The storage is damaged: ${why}.`, {
    details: { why, ...details },
  });
}

/** Creates the error for a directory that belongs to another node or application. */
export function storageForeign(why: string): ActorError {
  return new ActorError('ACTOR_STORAGE_FOREIGN', `The directory is not this node's storage: ${why}.`, {
    details: { why },
  });
}

/** Creates the error for a read from a snapshot that has been released. @experimental */
export const snapshotReleased = (): ActorError =>
  new ActorError('ACTOR_TERMINATED', 'The snapshot of the store has been released.', { outcome: 'none' });
