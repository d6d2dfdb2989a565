// Turns the finished transactions of one `durable()` entity into writes. One transaction must not make the write of
// others fail. So each is checked when it finishes, and gets a write of its own if only the store can judge it.

import { isDeepStrictEqual } from 'node:util';
import { ActorError, type Collection, type CollectionPage, type Headers } from '@actor/core';
import {
  type FinishedTransaction,
  isOfPlainAsk,
  isOfQueuedMessage,
  isOfReliableAsk,
  isOfReminder,
  noIndexError,
  type PendingWrite,
  type ReplyLookup,
  type ReplyRequest,
  type TransactionStore,
  type WakeOptions,
} from '@actor/core/internal';
import type { EncodedReply } from '../deduplication/stored-replies.ts';
import { hashDeduplicationKey, shortKey } from '../persistence/key-hashes.ts';
import { stateTooLargeError } from '../persistence/state-sizes.ts';
import { GroupWrite, mustAppendEvents, type WriteTarget } from './group-write.ts';
import { storedOverheadBytes, WriteContent } from './write-content.ts';

export class EntityTransactions implements TransactionStore {
  readonly #target: WriteTarget;
  /** The events and reminders of the running transaction. Its messages and items are in `changes`. */
  #running: WriteContent | undefined;
  /** The writes that have not succeeded yet, oldest first. */
  readonly #unwritten: GroupWrite[] = [];
  /** The state after the newest transaction. */
  #state: unknown;
  /** An upper bound for the encoded size of that state. */
  #stateBytes: number;
  /** An upper bound for the deduplication keys and markers of the last write. */
  #storedOverheadBytes: number;
  /** False while the entity has no stored state, and no transaction has changed anything. */
  #hasState: boolean;

  constructor(target: WriteTarget) {
    this.#target = target;
    this.#state = target.owner.state;
    this.#hasState = target.state.hasState;
    target.state.requireStoredBase();
    const { snapshot, events } = target.state.stored;
    const isAsLoaded = this.#hasState && snapshot && events.length === 0 && target.format.isCurrent(snapshot);
    this.#stateBytes = isAsLoaded === true ? target.state.stored.snapshotBytes : Infinity;
    this.#storedOverheadBytes = storedOverheadBytes(target.state, target.owner.receipts);
  }

  get omitsUndefinedFields(): boolean {
    return this.#target.format.omitsUndefinedFields;
  }

  schedule(options: WakeOptions, headers: Headers | undefined): void {
    const { reminders } = this.#target;
    if (reminders === undefined) throw noIndexError();
    for (const change of reminders.createChanges({ ...options, headers })) {
      const isPending = (content: WriteContent | undefined): boolean =>
        content?.changesReminder(change.name) === true;
      const removesNothing =
        change.set === undefined &&
        reminders.lacks(change.name) &&
        !isPending(this.#running) &&
        !this.#unwritten.some(({ content }) => isPending(content));
      if (!removesNothing) (this.#running ??= new WriteContent()).addReminderChange(change);
    }
  }

  record(event: unknown): unknown {
    const { format, store } = this.#target;
    const bytes = format.encodeEvent({ event });
    const size = store.sizeOf(bytes);
    if (size > store.valueMaxBytes) throw stateTooLargeError(this.#target, size);
    (this.#running ??= new WriteContent()).addEvent({ event, bytes });
    // No snapshot can stand in for an event that this store changes, so `apply` gets what a load will replay.
    return mustAppendEvents(store) ? format.decodeEvent(bytes) : event;
  }

  discard(): void {
    this.#running = undefined;
    this.#target.entity.changes?.discard();
  }

  isChangedBy({ state, deletes, within }: FinishedTransaction): boolean {
    const added = this.#running ?? this.#target.entity.changes?.staged ?? within;
    return added !== undefined || deletes === true || !Object.is(state, this.#state);
  }

  commit(transaction: FinishedTransaction, open: PendingWrite | undefined): PendingWrite | undefined {
    const { state, receipt, deletes = false, within } = transaction;
    const changes = this.#target.entity.changes;
    const staged = changes?.staged;
    const isChanged = this.isChangedBy(transaction);
    if (!isChanged && receipt === undefined) return undefined;
    if (!isChanged && receipt !== undefined && isOfPlainAsk(receipt)) {
      // The id of an ask without a key is stored only together with a change. Otherwise every read would cost a write.
      this.#target.state.keyExpiries?.forget(receipt);
      return undefined;
    }
    const hasState = this.#hasState || isChanged;
    const reply = this.#encodeReply(transaction);
    if (receipt !== undefined && !hasState && reply === undefined && !isOfQueuedMessage(receipt)) {
      // A message that changes nothing creates no entity, so its key stays in memory until the first write.
      this.#target.owner.addDeduplicationKey(receipt, false);
      return undefined;
    }
    const rejection = this.#target.entity.rejectWrite();
    if (rejection !== undefined) throw rejection;
    const content = this.#running ?? new WriteContent();
    if (staged !== undefined) content.addStaged(staged);
    // A wrapper's `saveWithin` may drop the reply.
    const sure = within === undefined || !this.#target.store.isWrapped ? reply : undefined;
    // A key that expires with its reply needs no second copy. Any other is also among the entity's newest keys, as a
    // hash unless the previous release may have to find it.
    const isKeyInReply = sure?.lifetimeMs !== undefined;
    const key = sure?.isCompact === true ? shortKey(sure.hash) : receipt;
    if (key !== undefined && !isKeyInReply) this.#addReceipt(content, key, transaction, hasState);
    if (reply !== undefined) content.addReply(reply);
    const storesState = hasState && !deletes;
    const stateBytes = storesState ? this.#checkState(transaction, content) : Infinity;
    const isExclusive =
      this.#needsStoreVerdict(content, transaction) ||
      (storesState ? stateBytes : 0) + this.#overheadBytesWith(content) > this.#target.store.valueMaxBytes;

    changes?.detachStaged();
    if (isKeyInReply && within === undefined) this.#target.state.keyExpiries?.forget(sure.receipt);
    if (reply !== undefined) this.#target.entity.stager().replies.accept(reply);
    const write = this.#writeFor(content, open, isExclusive, transaction);
    this.#running = undefined;
    this.#stateBytes = stateBytes;
    this.#state = write.state = state;
    this.#hasState = write.hasState = hasState;
    return write;
  }

  isUntouched(initial: unknown, current: unknown): boolean {
    return !this.#hasState && isDeepStrictEqual(initial, current);
  }

  get hasState(): boolean {
    return this.#hasState;
  }

  get hasHandover(): boolean {
    return this.#target.entity.changes?.hasHandover === true;
  }

  markHandover(removeAtMs: number | undefined): void {
    this.#target.entity.stager().markHandover(removeAtMs);
  }

  hasKey(receipt: string): boolean {
    const isUnwritten = (key: string): boolean =>
      this.#unwritten.some(({ content }) => content.keys.includes(key));
    if (isOfPlainAsk(receipt) || isOfReminder(receipt)) return isUnwritten(receipt);
    const { entity, owner } = this.#target;
    const key = shortKey(
      entity.changes?.hashIfNew(receipt) ?? hashDeduplicationKey(entity.entityId, receipt),
    );
    return owner.hasDeduplicationKey(key) || isUnwritten(key) || isUnwritten(receipt);
  }

  findReply(
    receipt: string,
    request: ReplyRequest,
    upcoming: (max: number) => readonly string[],
  ): ReplyLookup {
    const { entity } = this.#target;
    return entity.stager().replies.find(receipt, request, upcoming, entity.entityId);
  }

  getItem(collection: Collection<unknown>, key: string): Promise<unknown> {
    return this.#target.entity.stager().getItem(collection, key, true);
  }

  readItems(
    ...[collection, range]: Parameters<TransactionStore['readItems']>
  ): Promise<CollectionPage<unknown>> {
    return this.#target.entity.stager().readItems(collection, range, true);
  }

  #encodeReply({ receipt, reply, refusal }: FinishedTransaction): EncodedReply | undefined {
    if (receipt === undefined || this.#target.entity.changes?.hashIfNew(receipt) === undefined)
      return undefined;
    const { replies, freeItemSize } = this.#target.entity.stager();
    const lifetimeMs = this.#target.state.keyExpiries?.lifetimeMsOf(receipt);
    const value = isOfReliableAsk(receipt) ? reply : undefined;
    return replies.encode(receipt, { value, error: refusal }, freeItemSize, lifetimeMs);
  }

  #addReceipt(
    content: WriteContent,
    receipt: string,
    transaction: FinishedTransaction,
    hasState: boolean,
  ): void {
    if (!isOfQueuedMessage(receipt)) return content.addKey(receipt);
    const { outcome, report } = this.#target.entity.stager().outcomeOf(receipt, transaction, hasState);
    content.addOutcome(outcome);
    if (report !== undefined) content.addStaged(report);
  }

  /**
   * Returns an upper bound for the size of the transaction's state, and encodes the state only if it may be too large.
   * @throws if the state can't be stored or indexed.
   */
  #checkState({ state, growthBytes }: FinishedTransaction, content: WriteContent): number {
    const { format, store, index } = this.#target;
    index?.requireIndexable(state);
    const bound = this.#stateBytes + growthBytes;
    const limit = Math.min(store.valueMaxBytes, format.safeStateBytes);
    if (bound + this.#overheadBytesWith(content) <= limit) return bound;
    const size = store.sizeOf(format.encode({ state, receipts: [] }));
    if (size > store.valueMaxBytes) throw stateTooLargeError(this.#target, size);
    return size;
  }

  /**
   * Returns true if only the store can tell whether it accepts the transaction.
   * @throws if it is known not to.
   */
  #needsStoreVerdict(content: WriteContent, { deletes, within }: FinishedTransaction): boolean {
    const { store, reminders } = this.#target;
    const isSpecial = deletes === true || within !== undefined;
    const { events, reminderChanges, staged, replies } = content;
    const needsAppend = events.length > 0 && mustAppendEvents(store);
    if (needsAppend && (events.length > 1 || isSpecial)) throw tooMuchForOneEventError();
    const earlier =
      reminderChanges.length === 0 ? [] : this.#unwritten.flatMap((one) => one.content.reminderChanges);
    const areRemindersKnown =
      reminderChanges.length === 0 || reminders?.checkChanges(earlier, reminderChanges) === true;
    return (
      isSpecial ||
      needsAppend ||
      !areRemindersKnown ||
      ((staged ?? replies[0]) !== undefined && !store.isKnownToAcceptChanges)
    );
  }

  #writeFor(
    content: WriteContent,
    open: PendingWrite | undefined,
    isExclusive: boolean,
    { deletes = false, within }: FinishedTransaction,
  ): GroupWrite {
    const last = this.#unwritten.at(-1);
    const { valueMaxBytes } = this.#target.store;
    if (
      last !== undefined &&
      last === open &&
      !isExclusive &&
      last.content.hasRoomFor(content, valueMaxBytes)
    ) {
      last.content.merge(content);
      return last;
    }
    const onVerdict = within && this.#createVerdictHandler(content);
    const first = { content, stateBefore: this.#state, isExclusive, deletes, within, onVerdict };
    const write = new GroupWrite(this.#target, first, () => this.#onWriteEnded());
    this.#unwritten.push(write);
    return write;
  }

  /** Returns the function that completes or undoes the commit of a transaction with statements. */
  #createVerdictHandler({ replies, keys }: WriteContent): (isStored: boolean) => void {
    const before = [this.#state, this.#stateBytes, this.#hasState] as const;
    return (isStored) => {
      for (const { receipt } of replies) {
        if (!isStored) this.#target.entity.stager().replies.withdraw(receipt);
        else if (keys.length === 0) this.#target.state.keyExpiries?.forget(receipt);
      }
      if (isStored) return;
      [this.#state, this.#stateBytes, this.#hasState] = before;
      this.#onWriteEnded();
    };
  }

  #onWriteEnded(): void {
    this.#unwritten.shift();
    // MessagePack shares lists of keys between objects, so a change can also make unchanged objects larger.
    this.#stateBytes = Math.max(this.#stateBytes, this.#target.state.stored.snapshotBytes);
    this.#storedOverheadBytes = storedOverheadBytes(this.#target.state, this.#target.owner.receipts);
  }

  /** Returns an upper bound for all that a write carries besides the state. Some stores limit their sum. */
  #overheadBytesWith(content: WriteContent): number {
    let bytes = this.#storedOverheadBytes + (this.#target.reminders?.storedBytes ?? 0) + content.writeBytes;
    for (const write of this.#unwritten) bytes += write.content.writeBytes;
    return bytes;
  }
}

function tooMuchForOneEventError(): ActorError {
  const why =
    'This store retains events, but is wrapped or lacks "savesHistory", so it stores one event for each write. A handler can then record only one event, and can\'t also delete the entity or add statements.';
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } });
}
