// The files that storage plugins need, as a seam: Node's version is `systemFiles()`, the simulated one keeps a page
// cache that a simulated crash can lose. Paths use `/`.

/** One open file. Calls on one handle are ordered by their caller; a failed `datasync` must never be retried. */
export interface FileHandle {
  /** Reads up to `into.length` bytes from `position`; returns how many, 0 at the end. */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Writes all of the bytes at `position`. They are durable only after `datasync`, unless the file is open as `durable`. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Makes the file's data and size durable. After a rejection nothing is known about any write since the last success. */
  datasync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/**
 * `read` opens an existing file; `write` opens or creates; `create` fails when the file exists. `durable` opens an existing
 * file whose writes are durable when they resolve, in one step where the system can: one that fails must never be retried.
 */
export type OpenMode = 'read' | 'write' | 'create' | 'durable';

/** A claim on a directory that no other living process has. It ends with the process. */
export interface DirectoryLock {
  release(): Promise<void>;
  /**
   * Somebody has taken the directory all the same, who could not see this process: whoever has the lock must write nothing more.
   * It is noticed within some seconds.
   */
  readonly isLost?: boolean;
}

/** Errors are Node's own (`ENOENT`, `EEXIST`, `ENOSPC`, `EIO`), with their `code`. */
export interface FileSystem {
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  /** Replaces `to` atomically. Durable only after `syncDirectory` of the parent. */
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Makes the directory and its missing parents. */
  makeDirectory(path: string): Promise<void>;
  /** The names in a directory, sorted. */
  list(path: string): Promise<readonly string[]>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Claims the directory for this process, with files in it whose names begin with `lock-`. Rejects with `EBUSY` while
   * somebody has it, in another container too. Of two that ask at the same time both may be refused, and never both served.
   */
  lock(path: string): Promise<DirectoryLock>;
  /**
   * Measures the disk that holds the path. `freeBytes` leaves out what is reserved for the superuser.
   * @defaultValue the usage of disks is not reported
   */
  space?(path: string): Promise<{ readonly usedBytes: number; readonly freeBytes: number }>;
}
