// Opens a node's persistent Raft state: the log of all groups, their snapshots, and the node's identity.
// Snapshots stay in memory if the log storage has no directory.
import { ActorError, type CapacityUsage, isActorError, type Runtime } from '@actor/core';
import {
  checkPlugin,
  type ConsensusContext,
  DiskGauge,
  type LogStorage,
  type PluginContext,
} from '@actor/core/plugin';
import { requireFinishedRestore } from '../backup/restore-marker.ts';
import { memoryFiles } from '../snapshot/memory-files.ts';
import { SnapshotStore } from '../snapshot/store.ts';
import { openChannel } from './channels.ts';
import { Identity, readIdentity } from './identity.ts';
import { Journal } from './journal.ts';
import { readGroups, type StoredGroup } from './stored-groups.ts';

export interface DiskOptions {
  readonly context: ConsensusContext;
  readonly storage: (context: PluginContext) => LogStorage;
  readonly signal: AbortSignal | undefined;
  /** Called when the log has failed and accepts no more writes. */
  readonly onFailure: (error: unknown) => void;
}

/** The maximum size of a snapshot chunk, which must fit in one frame. */
const chunkMaxBytes = 262_144;
const chunkHeaderBytes = 64;
/**
 * How long a snapshot download that failed on a full disk is reported as a write error. If the snapshot is
 * still needed, the leader resends it within seconds, and another failure renews the error.
 */
const snapshotErrorTtlMs = 30_000;

export class Disk {
  readonly log: LogStorage;
  readonly journal: Journal;
  readonly snapshots: SnapshotStore;
  readonly identity: Identity;
  /**
   * The Raft groups that were on the disk when the node started. Empty if the node was not a cluster member
   * yet.
   */
  readonly groups: readonly StoredGroup[];
  readonly #runtime: Runtime;
  readonly #diskGauge: DiskGauge | undefined;
  #snapshotError: { readonly error: ActorError; readonly untilMs: number } | undefined;

  private constructor(
    { log, snapshots, groups }: Pick<Disk, 'log' | 'snapshots' | 'groups'>,
    { context, onFailure }: DiskOptions,
  ) {
    this.groups = groups;
    this.#runtime = context.runtime;
    this.#diskGauge = log.directory === undefined ? undefined : new DiskGauge(context, log.directory);
    this.log = log;
    this.snapshots = snapshots;
    this.journal = new Journal({ log, context, onFailure });
    this.identity = new Identity(log, this.journal, context);
  }

  /**
   * Opens the log and the snapshot store.
   * @throws {@link ActorError} ACTOR_STORAGE_LOCKED, ACTOR_STORAGE_FOREIGN, ACTOR_STORAGE_IO,
   * ACTOR_STORAGE_CORRUPT, or the signal's reason.
   */
  static async open(options: DiskOptions): Promise<Disk> {
    const { context, storage, signal } = options;
    const log = storage(context);
    checkPlugin('storage', log, context.logger);
    await log.start({ signal });
    try {
      requireUndamagedLog(log);
      const charter = readIdentity(log)?.founding?.charter;
      const frameMaxBytes = openChannel(context, 'raft-snapshots').frameMaxBytes - chunkHeaderBytes;
      const snapshots = createSnapshotStore(log, context, Math.min(chunkMaxBytes, frameMaxBytes));
      await snapshots.start();
      await requireFinishedRestore(log, context.files);
      const groups = charter === undefined ? [] : await readGroups({ log, snapshots }, charter.configuration);
      return new Disk({ log, snapshots, groups }, options);
    } catch (error) {
      await log.stop();
      throw error;
    }
  }

  capacity(): readonly CapacityUsage[] {
    return [...(this.#diskGauge?.capacity() ?? []), ...(this.log.capacity?.() ?? [])];
  }

  /**
   * The ACTOR_STORAGE_FULL error that currently prevents this node from storing entries or a snapshot, if
   * any.
   */
  get writeError(): ActorError | undefined {
    const { error, untilMs = 0 } = this.#snapshotError ?? {};
    return this.journal.writeError ?? (this.#runtime.monotonicMs() < untilMs ? error : undefined);
  }

  /** Records the result of a snapshot download. `error` is undefined on success. */
  recordSnapshotResult(error?: unknown): void {
    const untilMs = this.#runtime.monotonicMs() + snapshotErrorTtlMs;
    this.#snapshotError = isActorError(error, 'ACTOR_STORAGE_FULL') ? { error, untilMs } : undefined;
  }

  async close(): Promise<void> {
    this.journal.close();
    this.snapshots.stop();
    await this.log.stop();
  }
}

/** Creates the snapshot store that belongs to the log. */
export function createSnapshotStore(
  log: LogStorage,
  { runtime, logger, files }: Pick<PluginContext, 'runtime' | 'logger' | 'files'>,
  chunkBytes: number = chunkMaxBytes,
): SnapshotStore {
  const { directory } = log;
  const location =
    directory === undefined ? { dir: 'snapshots', files: memoryFiles(runtime) } : { dir: directory, files };
  return new SnapshotStore({ ...location, runtime, logger }, { chunkBytes });
}

/**
 * Checks that the log is undamaged. A node that may have lost acknowledged entries must not vote, and can't
 * repair its log automatically.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the log is damaged.
 */
export function requireUndamagedLog(log: LogStorage): void {
  const damage = log.damage();
  if (damage.length === 0) return;
  const message =
    'The Raft log of this node is damaged, and acknowledged entries may be lost. Move its directory ' +
    'away and restart: the node then joins as a new member and copies the state from the others.';
  throw new ActorError('ACTOR_STORAGE_CORRUPT', message, { details: { damage } });
}
