// Loads and writes the stored state of one active entity: a snapshot, and the events that were recorded since
// that snapshot. Only the node that loaded the state last can write it. Every snapshot includes all events
// that were acknowledged before it. Per-shard lists, such as the list of remembered entities, are stored in
// the same way.

import { isActorError } from '@actor/core';
import {
  type AppendOptions,
  type ChangeOptions,
  type KeepOptions,
  type KeptEvent,
  type KeptState,
  type SaveWriteOptions,
  type StateComparer,
  type StateKeeper,
  type StateTimes,
  type StoredState,
} from '@actor/core/plugin';
import type { RetryPolicy } from '../store-calls.ts';
import { type Commit, enqueueCommit, markersOf } from './commit.ts';
import { CommittedCopy } from './committed-copy.ts';
import type { ReminderWriteWrapper, RowContributor, RowOption } from './contributors.ts';
import { applyThenWrite, EventDryRun } from './event-dry-run.ts';
import { FencedWriter, unknownStateError, type FencedWriteOptions } from './fenced-writer.ts';
import { isKeyMoveDue, type KeyArchivingWrite, type KeyMove, type MovedKeys } from './key-move.ts';
import { confirmEpoch, loadInEpoch, reclaimEmptyKey, reloadUnlessLost } from './load-epoch.ts';
import { createStateComparer } from './state-comparer.ts';
import { blankTombstone, type Markers, type Tombstone } from './state-format.ts';
import type {
  DeleteEntity,
  DeletionWrites,
  EntityStateOptions,
  LoadStateOptions,
  StateStorage,
} from './state-holder.ts';
import { fitsInSnapshot, isSnapshotDue, requireRoomForEvent, storedEventBytes } from './state-sizes.ts';
import { StoredParts } from './stored-parts.ts';
import { prepareTransactionSave, type TransactionSave } from './transaction-save.ts';

/** An event that is being written. */
interface PendingEvent {
  readonly bytes: Uint8Array;
  /** True once the event is stored and has been applied to the actor's state. */
  isApplied: boolean;
}

export class EntityState implements StateKeeper {
  readonly #options: EntityStateOptions;
  /**
   * The ownership epoch that is sent with each write. The store rejects the write if another node has loaded
   * the state with a higher epoch.
   */
  readonly epoch: number;
  /** The reminders that were stored with the state at the time of the load. */
  readonly times: StateTimes | undefined;
  /** True if the load found data that can't be decoded, so that the entity's outbox marker is unknown. */
  isDamaged: boolean;
  /**
   * The outbox metadata of the last stored snapshot or event. Later writes must include it, or it would be
   * lost.
   */
  #outboxMarker: string | undefined;
  readonly #writer: FencedWriter;
  #stored: StoredParts;
  /**
   * True if a snapshot must be written before the next event. That is the case when the store still holds an
   * event that failed to apply, and after the stored state was removed.
   */
  #needsSnapshot = false;
  #isKeyRegistered = false;
  /** Saves `hasState` from decoding each snapshot to look for a tombstone. */
  #isKnownNotDeleted = false;
  #createInitialState: () => unknown = () => undefined;
  /**
   * Tests each event on a copy of the state before it is written. Undefined for a per-shard list, whose
   * events never fail to apply.
   */
  readonly #eventDryRun: EventDryRun | undefined;
  /** Computes the index row for each write. Undefined if the entity type has no index. */
  readonly #rowContributor: RowContributor | undefined;
  readonly #pendingEvents = new Set<PendingEvent>();

  /**
   * Loads a state. From then on, the store rejects writes from the node that loaded it before.
   * @param epoch - the shard's ownership epoch, or undefined without a consensus. The wall-clock time is then
   * used as the epoch, so the node that loads last can write.
   * @throws any error of the store.
   */
  static load(options: LoadStateOptions, epoch: number | undefined): Promise<EntityState> {
    return loadInEpoch(options, epoch, (...loaded) => new EntityState(options, ...loaded));
  }

  private constructor(
    options: EntityStateOptions,
    epoch: number,
    loaded: StoredState,
    wasDiscarded: boolean,
  ) {
    const { store, key, runtime, format, holder } = options;
    this.epoch = epoch;
    this.times = loaded.times;
    this.#options = options;
    this.#eventDryRun = options.isList === true ? undefined : new EventDryRun(format);
    this.#rowContributor = options.row?.({
      applyEvent: (state, event) => format.applyEvent(state, event),
      replay: (...parts) => format.replay(...parts, this.#createInitialState).state,
    });
    this.#writer = new FencedWriter(
      { store, key, epoch, runtime },
      loaded.fence,
      (why) => holder?.onLost?.(why),
      () => reclaimEmptyKey(options, epoch, this.isEmpty),
    );
    this.#stored = StoredParts.fromLoad(loaded);
    const last = options.isList === true ? undefined : (this.#stored.events.at(-1) ?? this.#stored.snapshot);
    this.isDamaged = wasDiscarded;
    this.#outboxMarker = last && format.readOutboxMarker(last, () => (this.isDamaged = true));
  }

  /** Resolves with true if the store supports collection items. */
  canHaveItems(): Promise<boolean> {
    return this.#options.store.supportsOutbox();
  }

  /** Checks that this application version can read the state. @throws {@link ActorError} as {@link StateFormat.requireReadable} does. */
  requireReadable(): void {
    const { format } = this.#options;
    format.requireReadable(this.#stored.all);
    if (this.#stored.events.length > 0) format.requireApply();
  }

  restore(initial: () => unknown): KeptState {
    this.#options.holder?.changes?.discard();
    // The actor has restarted while a write was in flight, so only a new load can show what is stored.
    if (this.#writer.isBusy) throw this.#writer.markStateUnknown(unknownStateError());
    this.#createInitialState = initial;
    this.#eventDryRun?.reset();
    const { format, key, missingFields } = this.#options;
    const stored = format.replay(this.#stored.snapshot, this.#stored.events, initial, (snapshot) =>
      missingFields?.check(key, snapshot, initial),
    );
    return { ...stored, receipts: this.#movedKeys?.withoutMoved(stored.receipts) ?? stored.receipts };
  }

  followCommits(initial: () => unknown, onCommit: () => void): CommittedCopy {
    const copy = new CommittedCopy(this.#options.format, initial, this.#stored);
    this.#writer.afterEachCall(() => copy.advance(this.#stored) && onCommit());
    return copy;
  }

  comparer(): StateComparer {
    const stored = this.#writer.canWrite ? this.#stored : undefined;
    return createStateComparer(this.#options.format, stored, this.#createInitialState);
  }

  findReceipt(...lookup: Parameters<MovedKeys['find']>): ReturnType<MovedKeys['find']> {
    return this.#movedKeys?.find(...lookup) ?? false;
  }

  get #movedKeys(): MovedKeys | undefined {
    return this.#options.holder?.changes?.movedKeys;
  }

  #planKeyMove(carrier: KeyArchivingWrite): KeyMove | undefined {
    return isKeyMoveDue(carrier.state)
      ? this.#options.holder?.keyDestination?.()?.planMove(carrier)
      : undefined;
  }

  async save(
    state: KeptState,
    options?: KeepOptions,
    commit: Commit | undefined = this.#options.holder?.changes?.take(state.receipts),
  ): Promise<void> {
    if (commit === undefined) await this.#writer.enqueue(this.#prepareSave(state, options));
    else
      await this.#enqueueCommit(commit, () =>
        this.#prepareSave({ ...state, receipts: commit.receipts }, options, commit),
      );
  }

  /** Encodes a snapshot now, because the actor may change its state while earlier writes finish. Returns the write. */
  #prepareSave(state: KeptState, options: KeepOptions | undefined, commit?: Commit): () => Promise<unknown> {
    const within = commit?.within ?? options?.within;
    const carrier =
      commit?.carrier ?? this.#options.reminders?.carrier(options ?? (within && { within }), state.receipts);
    const history = commit?.history;
    const move = this.#planKeyMove({
      state,
      changes: commit?.changes,
      isInTransaction: within !== undefined,
    });
    const changes = (move ?? commit)?.changes;
    const marker = this.#nextOutboxMarker;
    const markers = markersOf(marker, commit ?? move);
    const kept = move ? { ...state, receipts: move.remaining } : state;
    const value = this.#options.format.encode(kept, markers, this.#stored.snapshot);
    const fields = this.#rowContributor?.fieldsOf(state.state);
    const isEmptyState =
      state.state === undefined && markers === undefined && [...state.receipts].length === 0;
    const ahead = [...this.#pendingEvents].filter(({ isApplied }) => !isApplied);
    const write = (): Promise<unknown> => {
      const since = ahead.flatMap(({ isApplied, bytes }) => (isApplied ? bytes : []));
      const whole = since.length > 0 ? this.#encodeReplayedState(value, since, markers) : value;
      const row = (): RowOption =>
        this.#rowContributor?.rowForSnapshot(whole, whole === value ? fields : undefined);
      this.#outboxMarker = marker;
      if (within !== undefined)
        return this.#putInTransaction(whole, { within, row: row(), carrier, changes, history });
      // An empty state is normally stored by deleting its key. Don't do that if the store retains past
      // events, because they would be deleted too.
      const retainsEvents = this.#options.store.retainsEvents;
      if (isEmptyState && since.length === 0 && !retainsEvents) return this.#deleteStoredState(carrier);
      const saved = changes === undefined ? { row: row() } : { row: row(), changes };
      return this.#putSnapshot(whole, history === undefined ? saved : { ...saved, history }, { carrier });
    };
    return move?.track(write) ?? write;
  }

  async record(
    event: KeptEvent,
    state: KeptState,
    applyEvent: (event: unknown) => void,
    options?: KeepOptions,
    commit: Commit | undefined = this.#options.holder?.changes?.take(
      event.receipt === undefined ? [] : [event.receipt],
    ),
  ): Promise<void> {
    if (commit === undefined)
      await this.#writer.enqueue(this.#prepareRecord(event, state, applyEvent, options));
    else
      await this.#enqueueCommit(commit, () =>
        this.#prepareRecord({ ...event, receipt: commit.receipts[0] }, state, applyEvent, options, commit),
      );
  }

  #prepareRecord(
    event: KeptEvent,
    state: KeptState,
    applyEvent: (event: unknown) => void,
    options: KeepOptions | undefined,
    commit?: Commit,
  ): () => Promise<void> {
    const { format } = this.#options;
    const carrier = commit?.carrier ?? this.#options.reminders?.carrier(options, [event.receipt]);
    const move =
      event.receipt === undefined ? undefined : this.#planKeyMove({ state, changes: commit?.changes });
    const changes = (move ?? commit)?.changes;
    const marker = move === undefined ? this.#nextOutboxMarker : move.markEvent(this.#nextOutboxMarker);
    const bytes = format.encodeEvent(event, markersOf(marker, commit ?? move));
    const recording = { bytes, isApplied: false };
    const apply = (): void => {
      applyEvent(format.eventAsRestored(event, bytes));
      recording.isApplied = true;
    };
    this.#pendingEvents.add(recording);
    const write = async (): Promise<void> => {
      try {
        requireRoomForEvent(this.#options, this.#stored, state, (old) =>
          this.#encodeReplayedState(old, [bytes]),
        );
        if (commit === undefined)
          await this.#writeEvent(bytes, state, apply, carrier, changes && { changes });
        else {
          if (this.#isSnapshotDue(bytes)) await this.#writeSnapshot(state);
          // Apply the event before writing it. The write also stores outbox messages, which couldn't be taken
          // back if `apply` threw afterwards.
          apply();
          this.#eventDryRun?.reset();
          const { retainsEvents } = this.#options.store;
          await this.#appendEvent(bytes, carrier, { changes, mayOverflow: retainsEvents });
        }
        this.#outboxMarker = marker;
      } finally {
        this.#pendingEvents.delete(recording);
      }
    };
    return move?.track(write) ?? write;
  }

  async #writeEvent(
    bytes: Uint8Array,
    state: KeptState,
    apply: () => void,
    carrier: ReminderWriteWrapper | undefined,
    options: ChangeOptions | undefined,
  ): Promise<void> {
    try {
      if (this.#isSnapshotDue(bytes)) await this.#writeSnapshot(state);
      if (this.#eventDryRun?.failsToApply(bytes, state.state) === true)
        await applyThenWrite(this.#eventDryRun, this.#writer, apply, () =>
          this.#appendEvent(bytes, carrier, options),
        );
      else await this.#writeThenApply(() => this.#appendEvent(bytes, carrier, options), apply);
    } catch (error) {
      if (!isActorError(error, 'ACTOR_STORAGE_FULL') || this.#writer.isStateUnknown) throw error;
      await this.#writeThenApply(
        () => this.#writeEventToFullStore(bytes, state, error, carrier, options),
        apply,
      );
    }
  }

  /**
   * Stores a commit together with the state that is already stored, and ignores the state in memory. An entity that
   * has no stored state gets a blank tombstone, so that it still doesn't exist for queries.
   */
  commitToStoredState(commit: Commit, initial: () => unknown = this.#createInitialState): Promise<void> {
    const { format } = this.#options;
    const marker = this.#nextOutboxMarker;
    const markers = markersOf(marker, commit);
    return this.#enqueueCommit(commit, () => async () => {
      const { changes } = commit;
      const isBlank = this.isEmpty || this.tombstone !== undefined;
      const needsSnapshot = isBlank && this.#needsSnapshot;
      this.#createInitialState = initial;
      const value = isBlank
        ? format.encodeTombstone(blankTombstone, markers)
        : this.#encodeReplayedState(this.#stored.snapshot, this.#stored.events, markers);
      const row = isBlank ? 'unlisted' : this.#rowContributor?.rowForSnapshot(value);
      await this.#putSnapshot(value, { row, changes });
      this.#outboxMarker = marker;
      this.#needsSnapshot = needsSnapshot;
    });
  }

  /** Returns false if `commitToStoredState` would fail, because the stored events yield no snapshot that the store accepts. */
  canCommitToStoredState(initial: () => unknown): boolean {
    return this.#stored.events.length === 0 || fitsInSnapshot(this.#options, this.#stored, initial);
  }

  /** Rejects if the entity has been loaded again since this state was, on any node. */
  confirmOwnership(): Promise<void> {
    return this.#writer.enqueue(() => confirmEpoch(this.#options, this.epoch));
  }

  /** Removes a tombstone that was only stored to remember handled outbox messages, once none are left. */
  async dropBlankTombstone(): Promise<void> {
    const isDroppable = (): boolean => this.#nextOutboxMarker === undefined && this.tombstone !== undefined;
    if (this.#outboxMarker === undefined || !isDroppable()) return;
    await this.#writer.enqueue(async () => {
      if (!isDroppable()) return;
      this.#outboxMarker = undefined;
      await this.#deleteStoredState();
    });
  }

  /** Makes all later writes fail, and has the entity loaded again. */
  invalidate(why: unknown = unknownStateError()): void {
    this.#writer.markStateUnknown(why);
  }

  /**
   * Deletes the entity after all earlier writes have finished.
   * @param deleteEntity - performs a conditional deletion, which doesn't store the staged changes
   */
  delete(receipts: Iterable<string>, deleteEntity?: DeleteEntity, given?: Commit): Promise<void> {
    const { holder } = this.#options;
    const commit = given ?? (deleteEntity === undefined ? holder?.changes?.take(receipts) : undefined);
    const copied = commit?.receipts ?? [...receipts];
    const writeWith = (keys: readonly string[]): Promise<void> => {
      const deletion = this.createDeletionWrites(commit);
      if (deleteEntity !== undefined) return deleteEntity(keys, deletion);
      return holder?.delete?.(keys, deletion) ?? deletion.drop();
    };
    const write = (): Promise<void> =>
      this.#movedKeys?.withRecentlyMoved(copied).then(writeWith) ?? writeWith(copied);
    return commit === undefined ? this.#writer.enqueue(write) : this.#enqueueCommit(commit, () => write);
  }

  /**
   * Returns the functions that delete the entity from the store. The staged outbox messages are stored with
   * the first tombstone that these functions write.
   */
  createDeletionWrites(staged?: Commit): DeletionWrites {
    const { format, holder } = this.#options;
    let commit = holder?.changes?.forDeletion(staged) ?? staged;
    const writeTombstone = async (tombstone: Tombstone, carrier?: ReminderWriteWrapper): Promise<void> => {
      const value = format.encodeTombstone(
        tombstone,
        markersOf(holder?.changes?.outboxMarkerAfterDeletion, commit),
      );
      const changes = commit?.changes;
      if (changes !== undefined) await this.#options.store.requireOutboxSupport();
      const { within, history } = (commit && staged) ?? {};
      const save = { row: 'unlisted', ...(changes && { changes }), ...(history && { history }) } as const;
      if (within === undefined) await this.#putSnapshot(value, save, { carrier });
      else await this.#putInTransaction(value, { ...save, changes, within, carrier });
      this.#writer.close();
      commit?.onStored();
      commit = undefined;
    };
    const drop = async (carrier?: ReminderWriteWrapper): Promise<void> => {
      if (holder?.changes?.outboxMarkerAfterDeletion !== undefined)
        return writeTombstone(blankTombstone, carrier);
      await this.#deleteStoredState(carrier);
      this.#writer.close();
    };
    return { needsTombstone: commit !== undefined, hasMessages: staged !== undefined, writeTombstone, drop };
  }

  /** The outbox marker of the last stored snapshot or event. */
  get outboxMarker(): string | undefined {
    return this.#outboxMarker;
  }

  get #nextOutboxMarker(): string | undefined {
    return (this.#options.holder?.changes ?? this).outboxMarker;
  }

  #enqueueCommit<T>(commit: Commit, prepare: () => () => Promise<T>): Promise<T> {
    return enqueueCommit(this.#writer, commit, () => {
      const write = prepare();
      const { store } = this.#options;
      if (commit.changes === undefined || store.isKnownToAcceptChanges) return write;
      return () => store.requireOutboxSupport().then(write);
    });
  }

  /** The tombstone of a deletion whose cleanup has not finished. Undefined for any other state. */
  get tombstone(): Tombstone | undefined {
    return this.#stored.tombstone(this.#options.format);
  }

  /**
   * Lets the store discard its ownership record for a key that was never written, so that unused entity ids
   * take no space. Call it after the entity was passivated.
   */
  async releaseUnwrittenKey(): Promise<void> {
    const { store, key } = this.#options;
    if (this.#writer.isUnwritten) await store.forget(key, this.epoch);
  }

  /**
   * Reports the entity's key to a store that was just upgraded, by loading the key again in the same epoch.
   * Earlier releases stored only a hash of each key.
   */
  async registerKey(): Promise<void> {
    if (this.#isKeyRegistered || this.isEmpty) return;
    await reloadUnlessLost(this.#options, this.epoch);
    this.#isKeyRegistered = true;
  }

  /**
   * Makes the next write send the full index row, even if the indexed fields have not changed. Returns false
   * and does nothing while a write is in flight, because that write may already have told the store that the
   * row is unchanged.
   */
  markRowStale(): boolean {
    if (!this.#writer.isBusy) this.#rowContributor?.markStale();
    return !this.#writer.isBusy;
  }

  get valueMaxBytes(): number {
    return this.#options.store.valueMaxBytes;
  }

  /** The number of bytes by which the stored snapshot and events can still grow. */
  get freeBytes(): number {
    return this.valueMaxBytes - this.#stored.snapshotBytes - this.#stored.eventsBytes;
  }

  /** True if neither a snapshot nor events are stored. */
  get isEmpty(): boolean {
    return this.#stored.isEmpty;
  }

  /** False if nothing is stored, or only a tombstone. */
  get hasState(): boolean {
    return !this.isEmpty && (this.#isKnownNotDeleted ||= this.tombstone === undefined);
  }

  /** Returns true if the event and its markers can be appended without a snapshot before it. */
  hasRoomFor(event: Uint8Array, markersBytes: number): boolean {
    return !this.#isSnapshotDue(event) && storedEventBytes(event) + markersBytes <= this.freeBytes;
  }

  /** The objects with which this state is encoded, indexed and stored. */
  get storage(): StateStorage {
    const { store, format } = this.#options;
    return { store, format, index: this.#rowContributor };
  }

  /** The snapshot and events that the store has acknowledged. */
  get stored(): Pick<StoredParts, 'snapshot' | 'snapshotBytes' | 'events'> {
    return this.#stored;
  }

  /** The number of events since the last snapshot. */
  get eventCount(): number {
    return this.#stored.events.length;
  }

  /** Decodes the events that were recorded since the last snapshot. */
  decodeEvents(): readonly unknown[] {
    return this.#stored.events.map((event) => this.#options.format.decodeEvent(event));
  }

  /** The stored deduplication keys. They are readable even if the state is not. */
  get receipts(): readonly string[] {
    return this.#options.format.readDeduplicationKeys(this.#stored.all);
  }

  /** Writes an event and then applies it to the actor's state. This is the usual order. */
  async #writeThenApply(
    write: () => Promise<ReminderWriteWrapper | undefined>,
    apply: () => void,
  ): Promise<void> {
    const [before, count] = [this.#stored, this.#stored.events.length];
    let undo: ReminderWriteWrapper | undefined;
    try {
      undo = await write();
    } catch (error) {
      this.#eventDryRun?.reset();
      throw error;
    }
    try {
      apply();
    } catch (error) {
      // `apply` succeeded on the copy of the state but threw on the real state. The event is already stored
      // and would make the next load fail, so replace it with a snapshot of the previous state.
      this.#needsSnapshot = true;
      this.#stored = new StoredParts(before.snapshot, before.events.slice(0, count));
      const value = this.#encodeReplayedState(this.#stored.snapshot, this.#stored.events);
      await this.#putSnapshot(
        value,
        { withdraws: true, row: this.#rowContributor?.tryRowForSnapshot(value) },
        { carrier: undo, mayRepeat: this.#retryWhileOwned },
      );
      throw error;
    }
  }

  async #writeSnapshot(state: KeptState): Promise<void> {
    const { format, holder } = this.#options;
    let value: Uint8Array;
    try {
      // If the entity uses the outbox or collections, build the snapshot from the stored events instead of
      // from memory. A handler may have changed the state in memory and staged a message, and that change
      // must not be stored without the message.
      const usesOutbox = holder?.changes !== undefined || state.hasUnfinishedChanges === true;
      const isReplayed = usesOutbox && !this.#needsSnapshot;
      const stored = isReplayed
        ? format.replay(this.#stored.snapshot, this.#stored.events, this.#createInitialState)
        : state;
      const kept = { state: stored.state, receipts: state.receipts };
      value = format.encode(kept, markersOf(this.#outboxMarker), this.#stored.snapshot);
    } catch (error) {
      // If the state can't be encoded, skip the snapshot. A load can still rebuild the state from its events,
      // until they reach the size limit.
      if (!isActorError(error, 'ACTOR_NOT_SERIALIZABLE') || this.#needsSnapshot) throw error;
      this.#options.format.warnSnapshotFailed(error);
      return;
    }
    await this.#putSnapshot(value, { row: this.#rowContributor?.rowForSnapshot(value) });
  }

  #encodeReplayedState(
    value: Uint8Array | undefined,
    events: readonly Uint8Array[],
    markers: Markers | undefined = markersOf(this.#outboxMarker),
  ): Uint8Array {
    const { format } = this.#options;
    return format.encode(format.replay(value, events, this.#createInitialState), markers, value);
  }

  /** Returns whether a snapshot must be written before this event. */
  #isSnapshotDue(event: Uint8Array): boolean {
    if (this.#needsSnapshot || this.#stored.events.length === 0) return this.#needsSnapshot;
    return isSnapshotDue(this.#options, this.#stored, this.#stored.events.length, event);
  }

  /** Removes the stored state. The entity may write again afterwards. */
  async #deleteStoredState(carrier?: ReminderWriteWrapper): Promise<void> {
    await this.#writer.write(({ store, key }, fence, times) => store.delete(key, fence, { times }), {
      carrier,
    });
    this.#recordSnapshotWritten(undefined, undefined);
    this.#needsSnapshot = this.#options.isList !== true;
  }

  /**
   * Writes a snapshot. Resolves with a function that can undo the reminder changes of this write, if it had
   * any.
   */
  async #putSnapshot(
    value: Uint8Array,
    options: SaveWriteOptions,
    writing?: FencedWriteOptions,
  ): Promise<ReminderWriteWrapper | undefined> {
    const events = this.#stored.events.length;
    const validJson = this.#bytesIfJsonStore(value);
    const undo = await this.#writer.write(
      ({ store, key }, fence, times) =>
        store.save(key, value, fence, { events, times, validJson, ...options }),
      options.history === undefined ? writing : { ...writing, historyCount: options.history.length },
    );
    this.#recordSnapshotWritten(value, options.row);
    return undo;
  }

  #bytesIfJsonStore(bytes: Uint8Array): Uint8Array | undefined {
    return this.#options.store.format === 'json' ? bytes : undefined;
  }

  /** Records that the store now holds this snapshot and no events. */
  #recordSnapshotWritten(value: Uint8Array | undefined, row: RowOption): void {
    this.#rowContributor?.recordWrittenRow(row);
    this.#stored = new StoredParts(value);
    this.#needsSnapshot = false;
    this.#eventDryRun?.reset();
  }

  /** Writes a snapshot in a transaction of the application. After a failure the entity is reloaded, to undo its changes in memory. */
  async #putInTransaction(value: Uint8Array, save: TransactionSave): Promise<void> {
    const write = prepareTransactionSave(this.#options, value, save);
    try {
      await this.#writer.write((_, fence) => write(fence), {
        mayRepeat: () => false,
        historyCount: save.history?.length,
      });
    } catch (error) {
      throw this.#writer.markStateUnknown(error);
    }
    this.#recordSnapshotWritten(value, save.row);
  }

  /**
   * Tries again to store an event after the store has rejected it for lack of space. This is allowed if the
   * resulting state is within the size limit, or is smaller than the current state. Otherwise the original
   * error, `full`, is rethrown.
   */
  async #writeEventToFullStore(
    event: Uint8Array,
    state: KeptState,
    full: unknown,
    carrier: ReminderWriteWrapper | undefined,
    options: ChangeOptions | undefined,
  ): Promise<ReminderWriteWrapper | undefined> {
    const { format, store } = this.#options;
    if (storedEventBytes(event) > store.valueMaxBytes) throw full;
    const isReplayed = state.hasUnfinishedChanges === true;
    const before = isReplayed
      ? this.#encodeReplayedState(this.#stored.snapshot, this.#stored.events)
      : format.encode(state, undefined, this.#stored.snapshot);
    const value = this.#encodeReplayedState(before, [event]);
    const fits = value.length <= store.valueMaxBytes;
    if (!fits && value.length >= before.length) throw full;
    // Consumers of `events()` need the event itself, so append it even though the store is full. A later
    // snapshot replaces it.
    if (store.retainsEvents) return this.#appendEvent(event, carrier, { ...options, mayOverflow: true });
    if (!fits) return this.#appendEvent(event, carrier, options);
    return this.#putSnapshot(
      value,
      { ...options, row: this.#rowContributor?.rowForSnapshot(value) },
      { carrier },
    );
  }

  async #appendEvent(
    event: Uint8Array,
    carrier?: ReminderWriteWrapper,
    options?: AppendOptions,
  ): Promise<ReminderWriteWrapper | undefined> {
    const row = this.#rowContributor?.rowForEvent(this.#stored.snapshot, this.#stored.events, event);
    const validJson = this.#bytesIfJsonStore(event);
    const undo = await this.#writer.write(
      ({ store, key }, fence, times) =>
        store.append(key, event, fence, { row, times, validJson, ...options }),
      { carrier },
    );
    this.#rowContributor?.recordWrittenRow(row);
    this.#stored.append(event);
    return undo;
  }

  readonly #retryWhileOwned: RetryPolicy = (error) =>
    this.#options.holder?.isActive?.() !== false &&
    !isActorError(error, 'ACTOR_LEASE_LOST') &&
    !isActorError(error, 'ACTOR_NODE_STOPPED');
}
