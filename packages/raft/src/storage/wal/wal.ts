// The write-ahead log (WAL): a LogStorage that writes all groups to one stream of checksummed batches in its
// own directory.

import { ActorError, type CapacityUsage, type StartOptions } from '@actor/core';
import {
  type Complete,
  demandLock,
  type LogDamage,
  type LogEntry,
  LogGate,
  type LogPosition,
  type LogState,
  type LogStorage,
  type LogWrite,
  optionRules as rules,
  OptionTable,
  type PluginContext,
  storageCorrupt,
  storageError,
  StorageLife,
} from '@actor/core/plugin';

import { sizeOf } from './batch.ts';
import { Catalog } from './catalog.ts';
import { batchMaxBytes, Committer } from './committer.ts';
import { readEntries } from './entry-reader.ts';
import { LogIndex } from './log-index.ts';
import { type OpenLog, openLog, snapshotsDirectory } from './open-log.ts';

export interface FileStorageOptions {
  /**
   * The directory for the log. It must be on a local disk and used for nothing else. It is created if it
   * doesn't exist.
   */
  readonly dir: string;
  /**
   * The size of each segment file, in bytes. One append may use at most a quarter of a segment.
   * @defaultValue 67_108_864
   */
  readonly segmentBytes?: number | undefined;
  /**
   * The maximum number of Raft groups in the log.
   * @defaultValue 1_024
   */
  readonly groupsMax?: number | undefined;
}

export type FileStorageContext = Pick<PluginContext, 'runtime' | 'files' | 'logger' | 'clusterName'>;

const bytesPerMebibyte = 1_048_576;
const clusterNameMaxBytes = 256;

/** @internal */
export const fileStorageOptions: OptionTable<FileStorageOptions> = new OptionTable({
  dir: { rule: rules.directory, required: true },
  segmentBytes: { rule: rules.whole(16_384, 1_024 * bytesPerMebibyte), default: 64 * bytesPerMebibyte },
  groupsMax: { rule: rules.whole(1, 2 ** 32), default: 1_024 },
});

/**
 * Creates a durable log storage that keeps a write-ahead log in a local directory.
 *
 * @example
 * const consensus = raft({ storage: fileStorage({ dir: './data/log' }) });
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if an option is invalid.
 */
export function fileStorage(options: FileStorageOptions): (context: FileStorageContext) => WriteAheadLog {
  const { dir, ...limits } = fileStorageOptions.read(options);
  const resolved = { dir: dir.replace(/(?<=.)\/+$/, ''), ...limits };
  return (context) => new WriteAheadLog(context, resolved);
}

/** The state of an open log. `committer` is undefined if recovery found no position to write at. */
interface OpenState {
  readonly log: OpenLog;
  readonly committer: Committer | undefined;
}

/**
 * A log storage that keeps all groups in a write-ahead log on disk. Create it with {@link fileStorage}.
 *
 * @example
 * const storage = fileStorage({ dir: './data/log' });
 * const cluster = new ClusterManager({ ...config, consensus: raft({ storage }) });
 */
export class WriteAheadLog implements LogStorage {
  readonly durable = true;
  readonly directory: string;
  readonly appendMaxBytes: number;
  readonly #context: FileStorageContext;
  readonly #options: Complete<FileStorageOptions>;
  readonly #lifecycle: StorageLife<OpenState>;
  readonly #validator: LogGate;
  #catalog = new Catalog();
  #damage: LogDamage[] = [];

  /** @internal */
  constructor(context: FileStorageContext, options: Complete<FileStorageOptions>) {
    this.#context = context;
    this.#options = options;
    this.directory = `${options.dir}/${snapshotsDirectory}`;
    this.appendMaxBytes = batchMaxBytes(options.segmentBytes);
    this.#lifecycle = new StorageLife({ open: () => this.#open(), close });
    this.#validator = new LogGate({
      appendMaxBytes: this.appendMaxBytes,
      pendingMaxBytes: 64 * bytesPerMebibyte,
      groupsMax: options.groupsMax,
      groups: () => this.#catalog.groups,
      bounds: (group) => this.#catalog.find(group)?.bounds,
    });
  }

  start(options?: StartOptions): Promise<void> {
    return this.#lifecycle.start(options);
  }

  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  capacity(): readonly CapacityUsage[] {
    return this.#validator.capacity(this.#lifecycle.running?.committer?.queuedBytes ?? 0);
  }

  damage(): readonly LogDamage[] {
    return [...this.#damage];
  }

  groups(): readonly number[] {
    return this.#catalog.groups;
  }

  state(group: number): LogState {
    return (this.#catalog.find(group) ?? new LogIndex()).state;
  }

  term(group: number, index: number): number | undefined {
    return (this.#catalog.find(group) ?? new LogIndex()).term(index);
  }

  async read(group: number, from: number, to: number, maxBytes: number): Promise<readonly LogEntry[]> {
    const { salt } = this.#lifecycle.store.log;
    this.#validator.demandEntries(group, from, to);
    const log = this.#catalog.find(group) ?? new LogIndex();
    const { segment } = log.locationOf(from);
    try {
      return await readEntries(log, { group, from, to, maxBytes }, salt);
    } catch (error) {
      // The segment may have been deleted during the read, because its entries were dropped or copied to a
      // newer segment.
      this.#validator.demandEntries(group, from, to);
      if (log.locationOf(from).segment !== segment) return this.read(group, from, to, maxBytes);
      const failure = storageError(error, 'reading');
      if (failure.code === 'ACTOR_STORAGE_CORRUPT') this.#recordDamage(failure);
      throw failure;
    }
  }

  // The method is async so that an invalid call rejects instead of throwing, as in every log storage.
  async append(writes: readonly LogWrite[]): Promise<void> {
    const { committer, log } = this.#lifecycle.store;
    demandLock(log.lock);
    const damaged = this.#damage[0];
    if (damaged !== undefined || committer === undefined)
      throw storageCorrupt(damaged?.why ?? 'the end of the log could not be found');
    if (committer.failure !== undefined) throw committer.failure;
    if (committer.isIdle) this.#validator.settle();
    let bytes = 0;
    for (const write of writes) bytes += sizeOf(write);
    this.#validator.admit(writes, { bytes, pendingBytes: committer.queuedBytes });
    await committer.submit(writes, bytes);
  }

  async #open(): Promise<OpenState> {
    const { clusterName, runtime, logger } = this.#context;
    if (Buffer.byteLength(clusterName) > clusterNameMaxBytes)
      throw invalidOptionError('clusterName', `must be at most ${clusterNameMaxBytes} bytes long`);
    let log: OpenLog;
    try {
      log = await openLog({ ...this.#context, ...this.#options });
    } catch (error) {
      throw storageError(error, `opening ${this.#options.dir}`);
    }
    const { catalog, damage, end } = log.recovery;
    this.#catalog = catalog;
    this.#damage = [...damage];
    if (end === undefined) return { log, committer: undefined };
    const { segmentBytes } = this.#options;
    const committer = new Committer({ ...log, runtime, logger, catalog, segmentBytes, end });
    return { log, committer };
  }

  #recordDamage({ details }: ActorError): void {
    const { group, index, term, why } = details;
    if (this.#damage.some((known) => known.group === group && known.index === index)) return;
    if (typeof group !== 'number' || typeof index !== 'number') return;
    const at: Partial<LogPosition> = typeof term === 'number' ? { index, term } : { index };
    this.#damage.push({ group, ...at, why: String(why) });
  }
}

async function close({ log, committer }: OpenState): Promise<void> {
  try {
    await committer?.drain();
    for (const { file } of log.segments) await file.close();
  } catch (error) {
    throw storageError(error, 'closing');
  } finally {
    await log.lock.release();
  }
}

function invalidOptionError(path: string, why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path} ${why}.`, { details: { path } });
}
