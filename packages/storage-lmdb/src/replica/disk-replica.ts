// One node's replica of a replicated store. The Raft log is its write-ahead log: changes wait in memory, and are
// committed together with the checkpoint that says which entries they include.
//
// After a read error, the replica throws from every call. Going on without the record could give a result that differs
// from the other replicas'.

import { ActorError, type CapacityUsage, type MachineView, type RetryIfFull } from '@actor/core';
import {
  assert,
  DiskGauge,
  type ReplicaTable,
  snapshotReleased,
  type StateReplica,
  storageError,
  type TableView,
} from '@actor/core/plugin';

import { identityKey, type LmdbStorageContext } from '../data-directory.ts';
import type { KeyRange } from '../record-file.ts';
import { encodeDataRecord, readRequiredRecordData } from '../record.ts';
import { tableKey, tablePrefixes } from '../state-keys.ts';
import type { CommittedRecords, RecordChange } from './committed-records.ts';
import { Overlay } from './overlay.ts';
import { decodeRecords, encodeRecords } from './record-stream.ts';
import { createReplicaReads, createReplicaWrites } from './replica-table.ts';
import { VerifiedView } from './verified-view.ts';

export interface DiskReplicaOptions {
  readonly context: LmdbStorageContext;
  readonly dir: string;
  readonly pendingMaxBytes: number;
  readonly openRecords: (context: LmdbStorageContext, dir: string) => Promise<CommittedRecords>;
}

const checkpointKey = tableKey(tablePrefixes.checkpoint);
/** The keys that are the same in all replicas. The identity record sorts before them, and the checkpoint after. */
const replicatedKeys: KeyRange = { from: tableKey(tablePrefixes.slots), before: checkpointKey };

const writeOnce: RetryIfFull = (write) => write();

export class DiskReplica implements StateReplica {
  readonly #options: DiskReplicaOptions;
  #committed: CommittedRecords | undefined;
  #overlay: Overlay | undefined;
  #table: ReplicaTable | undefined;
  #disk: DiskGauge | undefined;
  #failure: ActorError | undefined;
  #views: readonly VerifiedView[] = [];

  constructor(options: DiskReplicaOptions) {
    this.#options = options;
  }

  get table(): ReplicaTable | undefined {
    return this.#table;
  }

  get failure(): ActorError | undefined {
    return this.#failure;
  }

  get isFull(): boolean {
    return this.#overlay?.hasReached(this.#options.pendingMaxBytes) === true;
  }

  capacity(): readonly CapacityUsage[] {
    return this.#disk?.capacity() ?? [];
  }

  async open(): Promise<Uint8Array | undefined> {
    const { context, dir, openRecords } = this.#options;
    this.#failure = undefined;
    try {
      this.#committed = await openRecords(context, dir);
      this.#disk = new DiskGauge(context, dir);
      const record = this.#startOverlay().base.get(checkpointKey);
      return record && readRequiredRecordData(checkpointKey, record, 'the checkpoint');
    } catch (error) {
      // Ignore cleanup errors, so that the original error is reported.
      await this.close().catch(() => {});
      throw this.#failure ?? storageError(error, `opening ${dir}`);
    }
  }

  async commit(checkpoint: Uint8Array, retryIfFull: RetryIfFull = writeOnce): Promise<void> {
    const [committed, overlay] = [this.#requireCommitted(), this.#requireOverlay()];
    const changes = overlay.startCommit();
    changes.push(checkpointChange(checkpoint));
    await this.#write(retryIfFull(() => committed.commit(changes)));
    overlay.finishCommit(this.#openCommitView());
  }

  view(): MachineView {
    const base = this.#requireOverlay().base.retain();
    let isReleased = false;
    const open = (): VerifiedView => {
      if (isReleased) throw snapshotReleased();
      return base;
    };
    return {
      chunks: (async function* () {
        yield* encodeRecords(open, replicatedKeys, (count) =>
          open().assertRecordCount(count, [identityKey, checkpointKey]),
        );
      })(),
      release() {
        if (!isReleased) base.release();
        isReleased = true;
      },
    };
  }

  async install(
    chunks: AsyncIterable<Uint8Array>,
    checkpoint: Uint8Array,
    retryIfFull: RetryIfFull = writeOnce,
  ): Promise<void> {
    const [committed, last] = [this.#requireCommitted(), checkpointChange(checkpoint)];
    const records = decodeRecords(chunks, this.#options.pendingMaxBytes);
    this.#closeViews();
    const batches = (async function* () {
      yield* records;
      yield [last];
    })();
    await this.#write(committed.replace(batches, retryIfFull));
    this.#startOverlay();
  }

  async close(): Promise<void> {
    const committed = this.#committed;
    this.#closeViews();
    this.#committed = this.#overlay = this.#table = this.#disk = undefined;
    await committed?.close();
  }

  #startOverlay(): Overlay {
    const overlay = (this.#overlay = new Overlay(this.#openCommitView()));
    const use = <T>(operation: (open: Overlay['current']) => T): T =>
      this.#unlessFailed(operation, this.#requireOverlay().current);
    const { queue, items, ...reads } = createReplicaReads(use);
    const { update, clear, change } = createReplicaWrites(use);
    this.#table = {
      ...reads,
      change,
      queue: { ...queue, update },
      items: { ...items, clear },
      get heldBytes() {
        return overlay.heldBytes;
      },
      openView: () => this.#openTableView(),
    };
    return overlay;
  }

  #openTableView(): TableView {
    const overlay = this.#requireOverlay();
    const [base, frozen] = [overlay.base.retain(), overlay.freeze()];
    let isReleased = false;
    const reads = createReplicaReads((operation) => {
      if (isReleased || !base.isOpen) throw snapshotReleased();
      return this.#unlessFailed(operation, frozen);
    });
    const release = (): void => {
      if (!isReleased) base.release();
      isReleased = true;
    };
    return { ...reads, verify: (after) => base.verifyPart(after), release };
  }

  /** Checks for a failure afterwards too, because the state records work around some corrupt records. */
  #unlessFailed<A, T>(operation: (argument: A) => T, argument: A): T {
    const result = this.#failure === undefined ? operation(argument) : undefined;
    if (this.#failure !== undefined) throw this.#failure;
    return result as T;
  }

  #openCommitView(): VerifiedView {
    const view = new VerifiedView(this.#requireCommitted().openView(), (error) => this.#failRead(error));
    this.#views = [...this.#views.filter(({ isOpen }) => isOpen), view];
    return view;
  }

  #closeViews(): void {
    for (const view of this.#views) view.close();
    this.#views = [];
  }

  async #write(writing: Promise<void>): Promise<void> {
    try {
      await writing;
    } catch (error) {
      throw storageError(error, `writing the replica in ${this.#options.dir}`);
    }
  }

  #failRead(error: unknown): never {
    const { code, message } = storageError(error, 'reading');
    const advice = `The replica in ${this.#options.dir} has stopped. Replace this node, or empty all of its data directories, so that it copies the data from the other nodes.`;
    this.#failure ??= new ActorError(code, `${message} ${advice}`, { cause: error });
    throw this.#failure;
  }

  #requireOverlay(): Overlay {
    if (this.#failure !== undefined) throw this.#failure;
    assert(this.#overlay !== undefined, 'the replica is open');
    return this.#overlay;
  }

  #requireCommitted(): CommittedRecords {
    assert(this.#committed !== undefined, 'the replica is open');
    return this.#committed;
  }
}

const checkpointChange = (checkpoint: Uint8Array): RecordChange => ({
  key: checkpointKey,
  record: encodeDataRecord(checkpointKey, checkpoint),
});
