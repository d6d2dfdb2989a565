// A `LogStorage` backed by an LMDB file, with one record per entry and one metadata record per group.

import { ActorError, type CapacityUsage, type StartOptions } from '@actor/core';
import {
  type Complete,
  demandLock,
  type LogDamage,
  type LogEntry,
  LogGate,
  type LogState,
  type LogStorage,
  type LogWrite,
  optionRules as rules,
  OptionTable,
  storageCorrupt,
  StorageLife,
} from '@actor/core/plugin';

import { Committer } from './committer.ts';
import {
  closeDataDirectory,
  type LmdbStorageContext,
  type OpenDataDirectory,
  trimTrailingSlashes,
} from './data-directory.ts';
import { copyWrite, freesSpace, type CopiedWrite, storeWrites } from './log-writes.ts';
import { boundsOf, type GroupMetadata, emptyMetadata } from './group-metadata.ts';
import { type VerifiedLogs, openLogs, snapshotsDirectory } from './open-logs.ts';
import { entryKey, readEntry, readHeader } from './record.ts';

export interface LmdbStorageOptions {
  /** A dedicated directory on a local disk. It is created if it doesn't exist. */
  readonly dir: string;
  /**
   * The maximum number of groups.
   * @defaultValue 1_024
   */
  readonly groupsMax?: number | undefined;
}

/** The estimated overhead of an entry or a group's metadata record, in bytes. */
const recordOverheadBytes = 48;
/** The most bytes that wait to be written to disk, and so also the largest append. */
const pendingMaxBytes = 67_108_864;

/** @internal */
export const lmdbStorageOptions: OptionTable<LmdbStorageOptions> = new OptionTable(
  {
    dir: { rule: rules.directory, required: true },
    groupsMax: { rule: rules.whole(1, 2 ** 32), default: 1_024 },
  },
  // Accept and ignore `segmentBytes`, so that the options of `fileStorage()` can be passed unchanged.
  { others: ['segmentBytes'] },
);

/**
 * Creates a log storage backed by an LMDB file. The library does its own I/O, bypassing `context.files`, so
 * the storage can't be used in simulations.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 *
 * @example
 * const storage = lmdbStorage({ dir: './data/log' });
 */
export function lmdbStorage(options: LmdbStorageOptions): (context: LmdbStorageContext) => LmdbStorage {
  const { dir, ...limits } = lmdbStorageOptions.read(options);
  return (context) => new LmdbStorage(context, { dir: trimTrailingSlashes(dir), ...limits });
}

interface OpenLogStorage extends OpenDataDirectory<VerifiedLogs> {
  readonly committer: Committer<readonly CopiedWrite[]>;
}

/**
 * A log storage backed by an LMDB file. Create it with {@link lmdbStorage}.
 *
 * @example
 * const consensus = raft({ storage: lmdbStorage({ dir: './data/log' }) });
 */
export class LmdbStorage implements LogStorage {
  readonly durable = true;
  readonly directory: string;
  readonly appendMaxBytes: number;
  readonly #context: LmdbStorageContext;
  readonly #dir: string;
  readonly #lifecycle = new StorageLife<OpenLogStorage>({ open: () => this.#open(), close });
  readonly #validator: LogGate;
  #groups: ReadonlyMap<number, GroupMetadata> = new Map();
  #damage: LogDamage[] = [];

  /** @internal */
  constructor(context: LmdbStorageContext, options: Complete<LmdbStorageOptions>) {
    const { dir, groupsMax } = options;
    this.#context = context;
    this.#dir = dir;
    this.directory = `${dir}/${snapshotsDirectory}`;
    this.appendMaxBytes = pendingMaxBytes;
    this.#validator = new LogGate({
      appendMaxBytes: pendingMaxBytes,
      pendingMaxBytes,
      groupsMax,
      groups: () => this.groups(),
      bounds: (group) => boundsOf(this.#groups.get(group)),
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
    return this.#validator.capacity(this.#lifecycle.running?.committer.pendingBytes ?? 0);
  }

  damage(): readonly LogDamage[] {
    return [...this.#damage];
  }

  groups(): readonly number[] {
    return [...this.#groups.keys()].toSorted((a, b) => a - b);
  }

  state(group: number): LogState {
    const { hardState, snapshot, base, last } = this.#groups.get(group) ?? emptyMetadata;
    return { hardState, snapshot, base, last: { index: last, term: this.term(group, last) ?? 0 } };
  }

  term(group: number, index: number): number | undefined {
    const { base, last } = this.#groups.get(group) ?? emptyMetadata;
    if (index === base.index) return base.term;
    if (!(index > base.index && index <= last)) return undefined;
    const key = entryKey(group, index);
    const record = this.#lifecycle.store.file.getUnchecked(key);
    return record && readHeader(key, record)?.term;
  }

  async read(group: number, from: number, to: number, maxBytes: number): Promise<readonly LogEntry[]> {
    const { file } = this.#lifecycle.store;
    this.#validator.demandEntries(group, from, to);
    const entries: LogEntry[] = [];
    let bytes = 0;
    for (let index = from; index <= to; index += 1) {
      const key = entryKey(group, index);
      const entry = readEntry(key, file.getUnchecked(key));
      if ('why' in entry) throw this.#reportDamage(entry);
      bytes += entry.data.length;
      if (index > from && bytes > maxBytes) break;
      entries.push(entry);
    }
    return entries;
  }

  // This method is async so that invalid calls reject instead of throwing.
  async append(writes: readonly LogWrite[]): Promise<void> {
    const { committer, lock } = this.#lifecycle.store;
    demandLock(lock);
    const damaged = this.#damage[0];
    if (damaged !== undefined) throw storageCorrupt(damaged.why);
    if (committer.failure !== undefined) throw committer.failure;
    const { pendingBytes } = committer;
    if (pendingBytes === 0) this.#validator.settle();
    let bytes = 0;
    for (const write of writes) bytes += sizeOf(write);
    this.#validator.admit(writes, { bytes, pendingBytes });
    await committer.submit(writes.map(copyWrite), bytes);
  }

  async #open(): Promise<OpenLogStorage> {
    const logs = await openLogs(this.#context, this.#dir);
    const { file, content } = logs;
    this.#groups = content.groups;
    this.#damage = [...content.damage];
    const committer = new Committer<readonly CopiedWrite[]>({
      file,
      runtime: this.#context.runtime,
      prepare: (appends) => ({
        scatteredRecords: 0,
        store: () => storeWrites(file, content.groups, appends.flat()),
      }),
      freesSpace: (writes) => writes.some(freesSpace),
      areIndependent: false,
    });
    return { ...logs, committer };
  }

  #reportDamage(damage: LogDamage): ActorError {
    const { group, index, why } = damage;
    if (!this.#damage.some((known) => known.group === group && known.index === index))
      this.#damage.push(damage);
    return storageCorrupt(why, { ...damage });
  }
}

async function close(running: OpenLogStorage): Promise<void> {
  await running.committer.drain();
  await closeDataDirectory(running);
}

function sizeOf({ entries = [], snapshot, hardState }: LogWrite): number {
  let bytes = recordOverheadBytes + (snapshot?.data.length ?? 0) + (hardState?.vote.length ?? 0);
  for (const { data } of entries) bytes += recordOverheadBytes + data.length;
  return bytes;
}
