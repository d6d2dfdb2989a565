// A simulated machine for WAL tests. Its process can be killed, its power cut, and its disk made to fail.
import { silentLogger } from '@actor/core';
import { type FileHandle, type FileSystem } from '@actor/core/plugin';
import { SimulatedFiles, Simulation, virtualTime, type LogStorageFixture } from '@actor/core/testkit';
import { fileStorage, type FileStorageOptions, type WriteAheadLog } from '../src/index.ts';

export const dir = 'data/log';

/** Wraps a file system to override some of its methods. */
export type FileSystemWrapper = (files: FileSystem) => FileSystem;

/** Returns a file system wrapper that overrides some methods of every file handle. */
export const withHandles =
  (change: (file: FileHandle) => Partial<FileHandle>): FileSystemWrapper =>
  (files) => ({
    ...files,
    open: async (path, mode) => {
      const file = await files.open(path, mode);
      return {
        read: (into, position) => file.read(into, position),
        write: (bytes, position) => file.write(bytes, position),
        datasync: () => file.datasync(),
        truncate: (size) => file.truncate(size),
        size: () => file.size(),
        close: () => file.close(),
        ...change(file),
      };
    },
  });

export class Machine {
  readonly simulation: Simulation;
  readonly disk: SimulatedFiles;
  readonly #options: Partial<FileStorageOptions>;
  #processCount = 0;

  constructor(seed = 1, options: Partial<FileStorageOptions> = {}) {
    this.simulation = new Simulation({ seed });
    this.disk = new SimulatedFiles({ simulation: this.simulation, node: 'machine' });
    this.#options = { segmentBytes: 16_384, ...options };
  }

  /** Creates the log in a new simulated process. */
  make(clusterName = 'test', wrapFiles: FileSystemWrapper = (files) => files): WriteAheadLog {
    this.#processCount += 1;
    const runtime = this.simulation.runtime(`life-${this.#processCount}`);
    const files = wrapFiles(this.disk.of(runtime));
    const context = { runtime, files, logger: silentLogger, clusterName };
    return fileStorage({ dir, ...this.#options })(context);
  }

  async open(wrapFiles?: FileSystemWrapper): Promise<WriteAheadLog> {
    const log = this.make('test', wrapFiles);
    await this.settle(log.start());
    return log;
  }

  kill(): void {
    for (let life = 1; life <= this.#processCount; life += 1) this.simulation.kill(`life-${life}`);
  }

  losePower(survivalRate = 0.5): void {
    this.kill();
    this.disk.losePower({ survivalRate });
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.simulation.settle(promise);
  }

  /** The file system as seen by an external tool, outside the log's process. */
  get tool(): FileSystem {
    this.#processCount += 1;
    return this.disk.of(this.simulation.runtime(`life-${this.#processCount}`));
  }

  async segments(): Promise<readonly string[]> {
    const names = await this.settle(this.tool.list(dir));
    return names.filter((name) => name.endsWith('.wal')).map((name) => `${dir}/${name}`);
  }

  fixture(): LogStorageFixture {
    return {
      ...virtualTime(this.simulation),
      make: () => this.make(),
      files: () => this.tool,
      crash: ({ losesPower }) => (losesPower ? this.losePower() : this.kill()),
      failSync: () => this.disk.faults.failSyncs(),
      close: () => Promise.resolve(),
    };
  }
}
