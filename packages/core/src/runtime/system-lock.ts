// Locks a directory using only files, because Node.js has no flock. Each process first creates its own lock
// file, and then looks for those of other processes. The later of two processes always sees the file of the
// earlier one, so they never both get the lock. The process that gets the lock removes the files of dead
// processes.
//
// - `lock-PID-START-ID` is the lock file. Whether its PID is running proves nothing across containers.
// - `lock-socket-ID` is a Unix socket that accepts connections while the process is alive. If it exists, it
//   is checked instead of the PID.
//
// Neither check works for a process on another machine. On a shared file system, the owner therefore rewrites
// its lock file periodically as a heartbeat. If the owner finds that its lock file is gone, another process
// has considered it dead, and it has lost the lock.

import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import { systemCode } from '../errors.ts';
import type { DirectoryLock } from './file-system.ts';
import { isLockSocketAlive, listenOnLockSocket } from './system-lock-socket.ts';

interface LockOptions {
  /**
   * Whether to use a Unix socket to show that the lock's owner is alive.
   * @defaultValue true, on Linux
   */
  readonly hasSockets?: boolean;
  /**
   * True if several machines may access the directory.
   * @defaultValue detected from the file system type
   */
  readonly isShared?: boolean;
  /** How often the owner checks or rewrites its lock file, in milliseconds. */
  readonly renewMs?: number;
  /**
   * How long a lock file in a shared directory must stay unchanged before its owner is considered dead, in
   * milliseconds.
   */
  readonly silentMs?: number;
}

/** The lock files of one process. */
interface LockFiles {
  readonly id: string;
  claim?: { readonly name: string; readonly pid: number; readonly born: string };
  socket?: string;
}

const lockFilePattern = /^lock-(?<pid>\d+)-(?<born>\d+)-(?<id>.*)$/;
const socketPattern = /^lock-socket-(?<id>.*)$/;
const temporarySocketPattern = /^lock-draft-/;
/**
 * The `statfs` types of file systems that only one machine mounts at a time: ext, XFS, Btrfs, F2FS, ZFS,
 * bcachefs, tmpfs and overlay.
 */
const localFileSystems: ReadonlySet<number> = new Set([
  ...[0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1, 0xca451a4e, 0x01021994, 0x794c7630],
]);

export async function lockDirectory(path: string, options: LockOptions = {}): Promise<DirectoryLock> {
  const {
    hasSockets = true,
    isShared = await mayBeSharedFileSystem(path),
    renewMs = 2_000,
    silentMs = 10_000,
  } = options;
  const id = randomUUID().slice(0, 8);
  const socket = `lock-socket-${id}`;
  const server = hasSockets
    ? await listenOnLockSocket(path, socket, `lock-draft-${id}`).catch(toBusyErrorIfRemoved(path))
    : undefined;
  const claim = `${path}/lock-${process.pid}-${await processStartTime(process.pid)}-${id}`;
  const watch = new LockFileMonitor(claim, isShared);
  const release = async (): Promise<void> => {
    await watch.stop();
    await removeIfExists(claim);
    if (server === undefined) return;
    await removeIfExists(`${path}/${socket}`);
    server.close();
  };
  try {
    await fs.writeFile(claim, '', { flag: 'wx' });
    watch.start(renewMs);
    const names = await fs.readdir(path);
    const others = groupLockFiles(names).filter((files) => files.id !== id);
    for (const other of others)
      if (await isLockOwnerAlive(path, other, server !== undefined)) throw busyError(path, other);
    if (isShared && others.length > 0) await requireNoHeartbeat(path, others, silentMs);
    for (const { claim: old, socket: dead } of others)
      for (const name of [old?.name, dead]) if (name !== undefined) await removeIfExists(`${path}/${name}`);
    // This process now holds the lock. A competing process may still be setting up its socket under a
    // temporary name, and removing that file makes its attempt to lock fail.
    for (const name of names) if (temporarySocketPattern.test(name)) await removeIfExists(`${path}/${name}`);
  } catch (error) {
    await release();
    throw error;
  }
  return {
    release,
    get isLost() {
      return watch.isLost;
    },
  };
}

/**
 * Checks periodically that this process's lock file still exists, and rewrites it as a heartbeat on a shared
 * file system.
 */
class LockFileMonitor {
  isLost = false;
  readonly #lockFilePath: string;
  readonly #isOnSharedFileSystem: boolean;
  #timer: NodeJS.Timeout | undefined;
  #heartbeatCount = 0;
  #pendingCheck: Promise<void> | undefined;

  constructor(claim: string, isShared: boolean) {
    this.#lockFilePath = claim;
    this.#isOnSharedFileSystem = isShared;
  }

  start(renewMs: number): void {
    this.#timer = setInterval(() => {
      this.#pendingCheck ??= this.#checkLockFile().finally(() => (this.#pendingCheck = undefined));
    }, renewMs);
    this.#timer.unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#pendingCheck;
  }

  async #checkLockFile(): Promise<void> {
    this.#heartbeatCount += 1;
    try {
      // The file is reopened each time, because a network file system publishes changes only on open and
      // close.
      if (this.#isOnSharedFileSystem)
        await fs.writeFile(this.#lockFilePath, String(this.#heartbeatCount), { flag: 'r+' });
      else await fs.access(this.#lockFilePath);
    } catch (error) {
      if (systemCode(error) === 'ENOENT') this.isLost = true;
    }
  }
}

function groupLockFiles(names: readonly string[]): readonly LockFiles[] {
  const filesById = new Map<string, LockFiles>();
  for (const name of names) {
    const claim = lockFilePattern.exec(name)?.groups;
    const id = claim?.['id'] ?? socketPattern.exec(name)?.groups?.['id'];
    if (id === undefined) continue;
    const files = filesById.get(id) ?? { id };
    filesById.set(id, files);
    if (claim === undefined) files.socket = name;
    else files.claim = { name, pid: Number(claim['pid']), born: claim['born'] ?? '' };
  }
  return [...filesById.values()];
}

async function isLockOwnerAlive(
  path: string,
  { claim, socket }: LockFiles,
  hasSocket: boolean,
): Promise<boolean> {
  if (socket !== undefined) return isLockSocketAlive(path, socket);
  if (claim === undefined || !(await isProcessRunning(claim.pid, claim.born))) return false;
  if (claim.pid !== process.pid) return true;
  // The lock file has this process's PID. Either this process holds the lock, or a killed process had the
  // same PID, which is common in containers. A lock of this process would come with a socket if `hasSocket`
  // is true, and this one has none. Without sockets, the file belongs to this process only if it was written
  // after the process started.
  if (hasSocket) return false;
  const { mtimeMs } = await fs.stat(`${path}/${claim.name}`);
  return mtimeMs >= performance.timeOrigin;
}

/**
 * Removes a file or socket. `fs.rm` would call `lstat` first. While the last result of `lstat` describes a socket,
 * Node.js doesn't resolve symbolic links in `realpathSync`, and so loads second copies of linked packages.
 */
async function removeIfExists(path: string): Promise<void> {
  await fs.unlink(path).catch((error: unknown) => {
    if (systemCode(error) !== 'ENOENT') throw error;
  });
}

async function isProcessRunning(pid: number, born: string): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // Any error other than "no such process" means that the process exists and belongs to another user.
    return systemCode(error) !== 'ESRCH';
  }
  return (await processStartTime(pid)) === born;
}

/**
 * Returns a process's start time on Linux, and 0 elsewhere. PIDs are reused, but a PID with its start time is
 * unique.
 */
async function processStartTime(pid: number): Promise<string> {
  const stat = await fs.readFile(`/proc/${pid}/stat`, 'latin1').catch(() => '');
  // The second field is the command name in parentheses, which may itself contain spaces and parentheses.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '0';
}

async function mayBeSharedFileSystem(path: string): Promise<boolean> {
  return process.platform === 'linux' && !localFileSystems.has((await fs.statfs(path)).type);
}

async function requireNoHeartbeat(
  path: string,
  others: readonly LockFiles[],
  silentMs: number,
): Promise<void> {
  const read = ({ claim }: LockFiles): Promise<string | undefined> =>
    fs.readFile(`${path}/${claim?.name}`, 'latin1').catch(() => undefined);
  const before = await Promise.all(others.map(read));
  await sleep(silentMs);
  for (const [at, other] of others.entries()) {
    const content = await read(other);
    if (content !== undefined && content !== before[at]) throw busyError(path, other);
  }
}

/**
 * Converts ENOENT to EBUSY. A temporary socket file disappears only if the lock's owner removes it, which
 * means that the directory is locked.
 */
const toBusyErrorIfRemoved =
  (path: string) =>
  (error: unknown): never => {
    throw systemCode(error) === 'ENOENT' ? busyError(path) : error;
  };

function busyError(path: string, owner?: LockFiles): Error {
  const holder = owner?.claim === undefined ? 'another process' : `process ${owner.claim.pid}`;
  return Object.assign(new Error(`EBUSY: the directory is locked by ${holder}, lock '${path}'`), {
    code: 'EBUSY',
    syscall: 'lock',
    path,
  });
}
