// What a node has on its disk: the log of all groups, their snapshots, and who it is. Without a directory it is in memory.
import { ActorError, type CapacityUsage, isActorError, type Runtime } from '@actor/core';
import {
  checkPlugin,
  type ConsensusContext,
  DiskGauge,
  type LogStorage,
  type PluginContext,
} from '@actor/core/plugin';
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
  /** It takes nothing more. */
  readonly failed: (error: unknown) => void;
}

/** A chunk of a snapshot travels in one frame. */
const chunkMaxBytes = 262_144;
const chunkHeadBytes = 64;
/** A leader sends a snapshot again within seconds, unless it isn't needed any more. */
const refusalMs = 30_000;

export class Disk {
  readonly log: LogStorage;
  readonly journal: Journal;
  readonly snapshots: SnapshotStore;
  readonly identity: Identity;
  /** The groups as they were at startup. Empty if the disk did not belong to a cluster then. */
  readonly groups: readonly StoredGroup[];
  readonly #runtime: Runtime;
  readonly #gauge: DiskGauge | undefined;
  #snapshotRefusal: { readonly error: ActorError; readonly untilMs: number } | undefined;

  private constructor(
    { log, snapshots, groups }: Pick<Disk, 'log' | 'snapshots' | 'groups'>,
    { context, failed }: DiskOptions,
  ) {
    this.groups = groups;
    this.#runtime = context.runtime;
    this.#gauge = log.directory === undefined ? undefined : new DiskGauge(context, log.directory);
    this.log = log;
    this.snapshots = snapshots;
    this.journal = new Journal({ log, context, failed });
    this.identity = new Identity(log, this.journal, context);
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_LOCKED, _FOREIGN, _IO, _CORRUPT; the signal's reason. */
  static async open(options: DiskOptions): Promise<Disk> {
    const { context, storage, signal } = options;
    const log = storage(context);
    checkPlugin('storage', log, context.logger);
    await log.start({ signal });
    try {
      demandSound(log);
      const charter = readIdentity(log)?.founding?.charter;
      const frameMaxBytes = openChannel(context, 'raft-snapshots').frameMaxBytes - chunkHeadBytes;
      const snapshots = snapshotsOf(log, context, Math.min(chunkMaxBytes, frameMaxBytes));
      await snapshots.start();
      const groups = charter === undefined ? [] : await readGroups({ log, snapshots }, charter.configuration);
      return new Disk({ log, snapshots, groups }, options);
    } catch (error) {
      await log.stop();
      throw error;
    }
  }

  capacity(): readonly CapacityUsage[] {
    return [...(this.#gauge?.capacity() ?? []), ...(this.log.capacity?.() ?? [])];
  }

  /** Why nothing can be kept here just now that other nodes have. */
  get refusal(): ActorError | undefined {
    const { error, untilMs = 0 } = this.#snapshotRefusal ?? {};
    return this.journal.refusal ?? (this.#runtime.monotonicMs() < untilMs ? error : undefined);
  }

  /** A snapshot of another node has come, or did not for this reason. */
  noteSnapshot(error?: unknown): void {
    const untilMs = this.#runtime.monotonicMs() + refusalMs;
    this.#snapshotRefusal = isActorError(error, 'ACTOR_STORAGE_FULL') ? { error, untilMs } : undefined;
  }

  async close(): Promise<void> {
    this.journal.close();
    this.snapshots.stop();
    await this.log.stop();
  }
}

/** Returns the store of the snapshots that belong to the log. */
export function snapshotsOf(
  log: LogStorage,
  { runtime, logger, files }: Pick<PluginContext, 'runtime' | 'logger' | 'files'>,
  chunkBytes: number = chunkMaxBytes,
): SnapshotStore {
  const { directory } = log;
  const place =
    directory === undefined ? { dir: 'snapshots', files: memoryFiles(runtime) } : { dir: directory, files };
  return new SnapshotStore({ ...place, runtime, logger }, { chunkBytes });
}

/**
 * Whoever lost what it may have acknowledged must not vote, and can't be mended by itself.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT
 */
export function demandSound(log: LogStorage): void {
  const damage = log.damage();
  if (damage.length === 0) return;
  const why =
    'The log of this node is damaged, and it may have lost what it acknowledged. Move its directory away and start again: ' +
    'the node joins as a new one, and gets everything from the others.';
  throw new ActorError('ACTOR_STORAGE_CORRUPT', why, { details: { damage } });
}
