// Defines the file system interface for storage plugins. `systemFiles()` implements it for Node.js, and the
// simulated version has a page cache that a simulated crash can lose. Paths use `/`.

/**
 * An open file. The caller must serialize the calls on one handle, and must never retry a failed `datasync`.
 */
export interface FileHandle {
  /**
   * Reads up to `into.length` bytes from `position`. Returns the number of bytes read, which is 0 at the end
   * of the file.
   */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Writes all of the bytes at `position`. They are durable only after `datasync`, unless the file is open as `durable`. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /**
   * Makes the file's data and size durable. After a failure, the state of all writes since the last
   * successful sync is unknown.
   */
  datasync(): Promise<void>;
  truncate(size: number): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/**
 * How a file is opened.
 *
 * - `read` opens an existing file.
 * - `write` opens or creates a file.
 * - `create` fails if the file exists.
 * - `durable` opens an existing file whose writes are durable when they resolve, in one system call where
 *   possible. A failed write must never be retried.
 */
export type OpenMode = 'read' | 'write' | 'create' | 'durable';

/** An exclusive lock on a directory, which is released when the process exits. */
export interface DirectoryLock {
  release(): Promise<void>;
  /**
   * True if another process has taken over the lock because it wrongly concluded that this process was dead.
   * This process must then stop writing to the directory. The loss is detected within a few seconds.
   */
  readonly isLost?: boolean;
}

/**
 * File operations for storage plugins. They reject with Node.js errors that have a `code`, such as `ENOENT`,
 * `EEXIST`, `ENOSPC` or `EIO`.
 */
export interface FileSystem {
  /** A file that the call creates can be read only by this user (mode 600). */
  open(path: string, mode: OpenMode): Promise<FileHandle>;
  /**
   * Takes all access to an existing file from other users. It leaves a directory as it is, and also a file that this
   * user can't change, or whose file system has no modes.
   * @defaultValue files have no modes
   */
  makePrivate?(path: string): Promise<void>;
  /** Replaces `to` atomically. The rename is durable only after `syncDirectory` of the parent. */
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  /** Creates the directory and any missing parents, for this user only (mode 700). An existing one keeps its mode. */
  makeDirectory(path: string): Promise<void>;
  /** Returns the sorted names in a directory. */
  list(path: string): Promise<readonly string[]>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Locks the directory for this process, using files in it whose names start with
   * `lock-`. Rejects with `EBUSY` while another process holds the lock, even in another container. Two
   * simultaneous requests may both fail, but never both succeed.
   */
  lock(path: string): Promise<DirectoryLock>;
  /**
   * Measures the disk that holds the path. `freeBytes` leaves out what is reserved for the superuser.
   * @defaultValue the usage of disks is not reported
   */
  space?(path: string): Promise<{ readonly usedBytes: number; readonly freeBytes: number }>;
}
