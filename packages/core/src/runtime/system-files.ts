// Implements the file system interface with Node.js. It hides the operating system's partial reads and
// writes.

import { constants } from 'node:fs';
import * as fs from 'node:fs/promises';

import type { FileHandle, FileSystem, OpenMode } from './file-system.ts';
import { lockDirectory } from './system-lock.ts';

/**
 * O_DSYNC is trusted only on Linux. On other systems, such a write may stay in the drive's cache until
 * `fdatasync`.
 */
const hasDurableWrites = process.platform === 'linux';

const flagsByOpenMode: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  durable: constants.O_RDWR | (hasDurableWrites ? constants.O_DSYNC : 0),
  write: constants.O_RDWR | constants.O_CREAT,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

/** Returns the real file system of this machine. */
export function systemFiles(): FileSystem {
  return {
    open: async (path, mode) =>
      new SystemFile(
        await fs.open(path, flagsByOpenMode[mode], 0o600),
        mode === 'durable' && !hasDurableWrites,
      ),
    makePrivate,
    rename: (from, to) => fs.rename(from, to),
    unlink: (path) => fs.unlink(path),
    makeDirectory: async (path) => void (await fs.mkdir(path, { recursive: true, mode: 0o700 })),
    list: async (path) => (await fs.readdir(path)).toSorted(),
    syncDirectory,
    lock: (path) => lockDirectory(path),
    space: async (path) => {
      const { blocks, bfree, bavail, bsize } = await fs.statfs(path);
      return { usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize };
    },
  };
}

/** The file is gone, belongs to another user, or is on a file system without modes. */
const unchangeableModeCodes: readonly unknown[] = [
  'ENOENT',
  'EPERM',
  'EACCES',
  'ENOTSUP',
  'ENOSYS',
  'EINVAL',
];

async function makePrivate(path: string): Promise<void> {
  try {
    const stats = await fs.stat(path);
    if (stats.isFile() && (stats.mode & 0o077) !== 0) await fs.chmod(path, stats.mode & 0o700);
  } catch (error) {
    if (!unchangeableModeCodes.includes((error as NodeJS.ErrnoException).code)) throw error;
  }
}

async function syncDirectory(path: string): Promise<void> {
  // Windows can't open a directory, and makes directory entries durable on its own.
  if (process.platform === 'win32') return;
  const directory = await fs.open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

class SystemFile implements FileHandle {
  readonly #file: fs.FileHandle;
  readonly #syncsWrites: boolean;

  constructor(file: fs.FileHandle, syncsWrites: boolean) {
    this.#file = file;
    this.#syncsWrites = syncsWrites;
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    let read = 0;
    while (read < into.length) {
      const { bytesRead } = await this.#file.read(into, read, into.length - read, position + read);
      if (bytesRead === 0) break;
      read += bytesRead;
    }
    return read;
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    let written = 0;
    while (written < bytes.length) {
      const rest = bytes.length - written;
      const { bytesWritten } = await this.#file.write(bytes, written, rest, position + written);
      written += bytesWritten;
    }
    if (this.#syncsWrites) await this.#file.datasync();
  }

  datasync(): Promise<void> {
    return this.#file.datasync();
  }

  truncate(size: number): Promise<void> {
    return this.#file.truncate(size);
  }

  async size(): Promise<number> {
    return (await this.#file.stat()).size;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
