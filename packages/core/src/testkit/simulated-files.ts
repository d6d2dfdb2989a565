// Implements FileSystem on a simulated disk. The page cache survives when a process is killed. A power loss
// keeps the synced data and an arbitrary part of the rest.

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { DirectoryLock, FileHandle, FileSystem, OpenMode } from '../runtime/file-system.ts';
import { DiskFaults, fsError } from './disk-faults.ts';
import type { RandomStream } from './random-stream.ts';
import { Directory, type Entry, Inode } from './simulated-disk.ts';
import type { SimulatedRuntime } from './simulated-runtime.ts';
import type { Simulation } from './simulation.ts';

/** How long an operation in the page cache takes. */
const cacheLatencyMs = 0.02;

export interface SimulatedFilesOptions {
  /** The simulation that provides time and randomness. */
  readonly simulation: Simulation;
  /** The name of the disk's machine, which selects the disk's random stream. */
  readonly node: string;
  /**
   * The mean duration of a sync, in milliseconds. Each sync takes at least half of this, and occasionally
   * much longer.
   * @defaultValue 1
   */
  readonly syncMs?: number | undefined;
}

const filesOptions = new OptionTable<SimulatedFilesOptions>({
  simulation: { rule: rules.object, required: true },
  node: { rule: rules.string, required: true },
  syncMs: { rule: rules.duration(0), default: 1 },
});

const powerLossOptions = new OptionTable<{
  /** The probability that unsynced data survives. With 0, all of it is lost. */
  survivalRate?: number | undefined;
}>({ survivalRate: { rule: rules.amount, default: 0.5 } }, { others: 'any', takesNull: true });

/**
 * The simulated disk of one machine.
 *
 * @example
 * const disk = new SimulatedFiles({ simulation, node: 'a' });
 * const files = disk.of(simulation.runtime('a'));
 * simulation.kill('a');
 * disk.losePower();
 */
export class SimulatedFiles {
  readonly #options: SimulatedFilesOptions;
  readonly #random: RandomStream;
  readonly #syncLatencyMs: number;
  readonly #root = new Directory();
  readonly #lockHolders = new Map<string, SimulatedRuntime>();
  /** Injects faults other than power loss into this disk. */
  readonly faults: DiskFaults = new DiskFaults(this.#root, (path) => this.#resolveParent(path, 'fault'));

  constructor(options: SimulatedFilesOptions) {
    const { syncMs } = filesOptions.read(options);
    this.#options = options;
    this.#random = options.simulation.random(`disk/${options.node}`);
    this.#syncLatencyMs = syncMs;
  }

  /** Returns the file system for one simulated process. */
  of(runtime: SimulatedRuntime): FileSystem {
    const cached = <T>(body: () => T): Promise<T> => runAfter(runtime, cacheLatencyMs, body);
    const synced = <T>(body: () => T): Promise<T> => {
      const ms = this.#syncLatencyMs / 2 + this.#random.exponential(this.#syncLatencyMs / 2);
      return runAfter(runtime, ms + this.faults.takeDelay(), body);
    };
    const changed = <T>(body: () => T): Promise<T> =>
      cached(() => {
        this.faults.allowChange();
        return body();
      });
    const disk = { cached, synced, changed, faults: this.faults };
    return {
      open: (path, mode) => cached(() => new SimulatedFile(this.#open(path, mode), disk, mode === 'durable')),
      rename: (from, to) => changed(() => this.#rename(from, to)),
      unlink: (path) => changed(() => this.#unlink(path)),
      makeDirectory: (path) => cached(() => this.#makeDirectory(path)),
      list: (path) => cached(() => [...this.#resolveDirectory(path, 'scandir').entries.keys()].toSorted()),
      syncDirectory: (path) => synced(() => this.#resolveDirectory(path, 'fsync').sync()),
      lock: (path) => changed(() => this.#lock(path, runtime)),
    };
  }

  /**
   * Returns a copy of the disk's current contents for another machine, like a storage snapshot of a running
   * system.
   */
  image(node: string): SimulatedFiles {
    const image = new SimulatedFiles({ ...this.#options, node });
    this.#root.copyTo(image.#root);
    return image;
  }

  /**
   * Simulates a power loss. Kill the machine's process first. With a `survivalRate` of 0, all unsynced data
   * is lost. With a higher rate, some written sectors and a prefix of each directory's changes survive.
   */
  losePower(options: { readonly survivalRate?: number | undefined } = {}): void {
    this.#root.losePower(this.#random, powerLossOptions.read(options).survivalRate);
  }

  #open(path: string, mode: OpenMode): Inode {
    const { parent, name } = this.#resolveParent(path, 'open');
    const found = parent.entries.get(name);
    if (found instanceof Directory) throw fsError('EISDIR', 'illegal operation on a directory', 'open', path);
    if (found === undefined && (mode === 'read' || mode === 'durable')) throw notFoundError('open', path);
    if (found !== undefined && mode === 'create')
      throw fsError('EEXIST', 'file already exists', 'open', path);
    if (found !== undefined) {
      if (mode !== 'read') this.faults.allowChange();
      return found;
    }
    this.faults.allowChange();
    const made = new Inode();
    parent.set(name, made);
    return made;
  }

  #rename(from: string, to: string): void {
    const source = this.#resolveParent(from, 'rename');
    const target = this.#resolveParent(to, 'rename');
    const moved = source.parent.entries.get(source.name);
    if (moved === undefined) throw notFoundError('rename', from);
    if (source.parent === target.parent) {
      source.parent.rename(source.name, target.name, moved);
      return;
    }
    // A rename across directories is two changes that become durable independently.
    target.parent.set(target.name, moved);
    source.parent.delete(source.name);
  }

  #unlink(path: string): void {
    const { parent, name } = this.#resolveParent(path, 'unlink');
    const found = parent.entries.get(name);
    if (found === undefined) throw notFoundError('unlink', path);
    if (found instanceof Directory)
      throw fsError('EISDIR', 'illegal operation on a directory', 'unlink', path);
    parent.delete(name);
  }

  #makeDirectory(path: string): void {
    let directory = this.#root;
    for (const name of splitPath(path)) {
      let next = directory.entries.get(name);
      if (next === undefined) {
        this.faults.allowChange();
        next = new Directory();
        directory.set(name, next);
      }
      if (!(next instanceof Directory)) throw fsError('EEXIST', 'file already exists', 'mkdir', path);
      directory = next;
    }
  }

  // Locks a directory for a process. The lock is held in memory rather than in a lock file, because it must
  // end with its process and no caller depends on the name of a lock file.
  #lock(path: string, runtime: SimulatedRuntime): DirectoryLock {
    this.#resolveDirectory(path, 'lock');
    const lockKey = splitPath(path).join('/');
    const holder = this.#lockHolders.get(lockKey);
    if (holder?.isDead === false) throw fsError('EBUSY', `locked by ${holder.node}`, 'lock', path);
    this.#lockHolders.set(lockKey, runtime);
    return {
      release: () => runAfter(runtime, cacheLatencyMs, () => void this.#lockHolders.delete(lockKey)),
    };
  }

  #resolveDirectory(path: string, call: string): Directory {
    let entry: Entry = this.#root;
    for (const name of splitPath(path)) {
      if (!(entry instanceof Directory)) throw fsError('ENOTDIR', 'not a directory', call, path);
      const next: Entry | undefined = entry.entries.get(name);
      if (next === undefined) throw notFoundError(call, path);
      entry = next;
    }
    if (!(entry instanceof Directory)) throw fsError('ENOTDIR', 'not a directory', call, path);
    return entry;
  }

  #resolveParent(path: string, call: string): { readonly parent: Directory; readonly name: string } {
    const names = splitPath(path);
    const name = names.pop();
    if (name === undefined) throw fsError('EISDIR', 'illegal operation on a directory', call, path);
    return { parent: this.#resolveDirectory(names.join('/'), call), name };
  }
}

interface DiskAccess {
  readonly cached: <T>(body: () => T) => Promise<T>;
  readonly synced: <T>(body: () => T) => Promise<T>;
  readonly changed: <T>(body: () => T) => Promise<T>;
  readonly faults: DiskFaults;
}

class SimulatedFile implements FileHandle {
  readonly #inode: Inode;
  readonly #disk: DiskAccess;
  readonly #syncsWrites: boolean;
  #isClosed = false;

  constructor(inode: Inode, disk: DiskAccess, syncsWrites: boolean) {
    this.#inode = inode;
    this.#disk = disk;
    this.#syncsWrites = syncsWrites;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#disk.cached(() => this.#open('read').read(into, position));
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    // As with a real file, the caller must not modify the bytes until the write has completed.
    await this.#disk.changed(() => {
      const inode = this.#open('write');
      this.#disk.faults.allowSize(inode, position + bytes.length);
      inode.write(position, bytes);
    });
    if (this.#syncsWrites) await this.datasync();
  }

  datasync(): Promise<void> {
    return this.#disk.synced(() => this.#disk.faults.sync(this.#open('fdatasync')));
  }

  truncate(size: number): Promise<void> {
    return this.#disk.changed(() => this.#open('ftruncate').truncate(size));
  }

  size(): Promise<number> {
    return this.#disk.cached(() => this.#open('fstat').size);
  }

  close(): Promise<void> {
    return this.#disk.cached(() => {
      this.#open('close');
      this.#isClosed = true;
    });
  }

  #open(call: string): Inode {
    if (this.#isClosed) throw fsError('EBADF', 'bad file descriptor', call);
    return this.#inode;
  }
}

function runAfter<T>(runtime: SimulatedRuntime, ms: number, body: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    runtime.input(ms, () => {
      try {
        resolve(body());
      } catch (error) {
        reject(error);
      }
    });
  });
}

function splitPath(path: string): string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}

function notFoundError(call: string, path: string): Error {
  return fsError('ENOENT', 'no such file or directory', call, path);
}
