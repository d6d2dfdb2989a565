// Delivers outbox messages to one active entity, one at a time, without using its mailbox. The inbox reads
// them from queues in stores, called sources. A notification only says which source to read, so it may be
// lost or repeated.
//
// Three rules ensure that each message is applied only once:
// - The write that stores the message's effect also deletes the message, or records it as handled.
// - The store rejects that write if another node has taken over the entity.
// - A single loop reads and delivers, so no other reader can consume a message after the loop has read it.

import { ActorError, type Timer } from '@actor/core';
import { type QueuedAsk, queuedAskName, timerClockOf } from '@actor/core/internal';
import type { MessageContent, QueuedMessage } from '@actor/core/plugin';
import { BlockedSenders, blockedSendersMax } from './blocked-senders.ts';
import { DeliveryOutcomes, type OutcomeOwner, toActorError } from './delivery-outcomes.ts';
import { isPageFull, pageMaxBytes } from './queue-page.ts';
import { Overtaking } from './overtaking.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import { type DeliveryOrder, QueuedDelivery } from './queued-delivery.ts';
import { attemptsMax, isDue, isOutage } from './retry-policy.ts';
import { dequeueHandledMessages } from './dequeue.ts';
import type { EntityTypeOutbox } from './entity-type-outbox.ts';

/** The entity that an inbox delivers to. */
export interface InboxOwner extends OutcomeOwner {
  /** True for a `durable()` entity. No other kind can store a reply together with the effects of its handler. */
  readonly isDurable: boolean;
  /** Passes a message to the actor, which reports the result to `delivery`. */
  deliver(content: MessageContent, delivery: QueuedDelivery): void;
}

const pageMessagesMax = 100;
/** The size of a page after one that held only the messages of many blocked senders. */
const skippingPageMessagesMax = 1_000;
/** Fewer waiting messages mean a slow handler, and not an overload. */
const backlogMin = 4;
/** A page ends once the replies that the entity holds in its state have this length, so that they leave it. */
const heldOutcomesMaxLength = 64_000;
/** The inbox stops reading once this many messages are stashed. */
const stashedMax = 100;

export class Inbox {
  readonly #context: EntityTypeOutbox;
  readonly #owner: InboxOwner;
  readonly #outcomes: DeliveryOutcomes;
  /** The sources that may have messages, in the order in which they will be read. */
  readonly #sourcesToRead = new Set<string>();
  /** The deliveries that the actor has stashed, each with the function that stops tracking it. */
  readonly #stashed = new Map<QueuedDelivery, () => void>();
  readonly #open = new OpenDeliveries();
  /** The results of the current page's messages whose handlers have ended before their writes. They never reject. */
  readonly #queuedWrites: Promise<{ readonly error: unknown } | undefined>[] = [];
  #isRunning = false;
  /** True if the rest of the current page must be read again, for example because messages were erased. */
  #isPageStale = false;
  /** The times of the oldest notifications whose messages are being delivered, and have not been read yet. */
  #deliveringSinceMs: number | undefined;
  #unreadSinceMs: number | undefined;
  #isDeliveringAsks = false;
  /** The length of the current page, plus the notifications since it was read. */
  #waitingCount = 0;
  #onDeliveryOrIdle: (() => void) | undefined;
  #scheduledRetry: { readonly timer: Timer; readonly atMs: number } | undefined;
  readonly #sourcesToRetry = new Set<string>();
  /** The sources whose last page had to skip a sender's backlog, which is probably still at their front. */
  readonly #sourcesWithBacklog = new Set<string>();
  readonly #blockedSendersBySource = new Map<string, BlockedSenders>();
  /** The senders that the latest pass has skipped, if the entity is a workflow run. */
  #sendersToOvertake: ReadonlySet<string> | undefined;
  #overtaking: Overtaking | undefined;
  #hasWarnedOfBlockedInbox = false;
  /** True until a message has used up an attempt. Until then, the retries only wait for the end of an outage. */
  #isPoll = true;

  constructor(context: EntityTypeOutbox, owner: InboxOwner) {
    this.#context = context;
    this.#owner = owner;
    this.#outcomes = new DeliveryOutcomes(context, owner, {
      readAgain: (source) => this.#sourcesToRead.add(source),
      blockSender: (source, sender, dueMs, attempts) => {
        this.#isPoll &&= attempts === 0;
        this.#blockedSendersOf(source).block(sender, dueMs);
      },
      admitStartOf: (sender) => this.#getOvertaking().admitStartOf(sender),
    });
  }

  get isBusy(): boolean {
    return this.#isRunning;
  }

  /** The time since which many messages have been waiting, if calls of workflow runs are among them. */
  get callsWaitSinceMs(): number | undefined {
    return this.#isDeliveringAsks && this.#waitingCount >= backlogMin ? this.#deliveringSinceMs : undefined;
  }

  /** The ids of the stashed messages, or `full` if the inbox delivers nothing until one of them is handled. */
  get stashedIds(): readonly string[] | 'full' {
    const ids = [...this.#stashed.keys()].flatMap(({ isStashed, key }) => (isStashed ? key : []));
    return ids.length >= stashedMax ? 'full' : ids;
  }

  notify(source: string): void {
    for (const one of this.#context.sourcesToRead(source)) this.#sourcesToRead.add(one);
    this.#waitingCount += 1;
    this.#unreadSinceMs ??= this.#context.runtime.monotonicMs();
    if (!this.#isRunning) void this.#run();
  }

  /** Delivers no more messages of the page that has been read, because some may have been erased. */
  discardPage(): void {
    this.#isPageStale = true;
  }

  /** Resolves when the inbox has passed on a message, or has found none to pass on. */
  untilDeliveryOrIdle(): Promise<void> {
    return this.#isRunning ? new Promise((resolve) => (this.#onDeliveryOrIdle = resolve)) : Promise.resolve();
  }

  /** Cancels the retry timer. Call it when the activation has ended. */
  stop(): void {
    this.#scheduledRetry?.timer.cancel();
    if (!this.#isRunning) this.#renotifyUnreadSources();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // A set's iterator also visits the values that are added during the loop.
    for (const source of this.#sourcesToRead) {
      if (!this.#owner.acceptsMessages()) break;
      this.#sourcesToRead.delete(source);
      this.#deliveringSinceMs ??= this.#unreadSinceMs;
      this.#unreadSinceMs = undefined;
      try {
        if (await this.#deliverPageFromSource(source)) this.#sourcesToRead.add(source);
        else this.#deliveringSinceMs = undefined;
        if (this.#sendersToOvertake?.size) await this.#overtake(source, this.#sendersToOvertake);
        this.#scheduleRetry(source);
      } catch (error) {
        await Promise.all(this.#queuedWrites.splice(0));
        // No retry is needed here, because the periodic queue scan will notify the entity again.
        this.#logFailure(error, source);
      }
    }
    this.#isRunning = this.#isDeliveringAsks = false;
    this.#deliveringSinceMs = undefined;
    this.#onDeliveryOrIdle?.();
    if (!this.#owner.acceptsMessages()) this.#renotifyUnreadSources();
  }

  get #entityId(): string {
    return parseEntityKey(this.#owner.key).id;
  }

  #logFailure(err: unknown, source: string): void {
    const { logger, stuckLog } = this.#context;
    const fields = { err, entity: this.#entityId, source };
    const message = 'failed to process queued messages';
    // An outage passes and is reported elsewhere. Any other error will occur again.
    const error = toActorError(err);
    if (isOutage(error)) logger.debug(fields, message);
    else stuckLog.run(error.code, (suppressed) => logger.error({ ...fields, suppressed }, message));
  }

  /**
   * Sends a new notification for each queue that is still unread, which activates the entity again. If this
   * activation has processed no message, that is left to the periodic queue scan. Otherwise an entity that
   * keeps failing would be activated in a tight loop.
   */
  #renotifyUnreadSources(): void {
    if (!this.#outcomes.hasMadeProgress) return;
    this.#outcomes.hasMadeProgress = false;
    for (const source of this.#sourcesToRead) this.#context.notify(this.#owner.key, source);
  }

  /** Delivers a page of a source's messages. Returns true if the source must be read again. */
  async #deliverPageFromSource(source: string): Promise<boolean> {
    const { key, changes } = this.#owner;
    for (const [delivery, untrack] of this.#stashed) {
      if (!delivery.closed) continue;
      this.#stashed.delete(delivery);
      await this.#outcomes.handleResult(delivery).finally(untrack);
    }
    if (changes.outboxMarkerAfterDeletion !== undefined) await this.#dequeueHandledMessages(source);
    const isOwn = this.#context.isOwnStore(source);
    const isInOwnStore = typeof isOwn === 'boolean' ? isOwn : await isOwn;
    const { runtime } = this.#context;
    const blocked = this.#blockedSendersOf(source);
    const skippedSenders = blocked.startPass(runtime.wallMs(), runtime.monotonicMs());
    if (this.#owner.hooks?.isWorkflow) this.#sendersToOvertake = skippedSenders;
    // After a skipped backlog, read only the oldest message first. If its sender is still blocked, the next read
    // excludes that sender. This changes only the page size, never which messages are delivered.
    let limit = this.#sourcesWithBacklog.delete(source) && skippedSenders.size === 0 ? 1 : pageMessagesMax;
    while (skippedSenders.size < blockedSendersMax && this.#mayDeliver) {
      const stashed = [...this.#stashed.keys()];
      // Skip the messages that are already handled or stashed, whichever source they came from. Two sources
      // may be different names for the same queue.
      const skippedIds = new Set([...changes.handled.map(({ id }) => id), ...stashed.map((one) => one.key)]);
      this.#isPageStale = false;
      const page = await this.#context.queueOf(source).read(key, {
        limit,
        maxBytes: pageMaxBytes,
        exceptSenders: [...skippedSenders],
        exceptSequences: stashed.filter((one) => one.source === source).map((one) => one.message.sequence),
      });
      this.#waitingCount = page.length;
      const skippedBefore = skippedSenders.size;
      let [deliveredCount, heldOutcomesLength] = [0, 0];
      for (const message of page) {
        const { sender, attempts, dueMs } = message;
        if (!this.#mayDeliver || this.#isPageStale || deliveredCount >= pageMessagesMax) break;
        // An unstashed message may have failed since this page was read.
        if (this.#open.blocks(sender)) skippedSenders.add(sender);
        if (skippedIds.has(message.id) || skippedSenders.has(sender)) continue;
        const retrySinceMs = attempts > 0 || dueMs > 0 ? runtime.monotonicMs() : undefined;
        const delivery = new QueuedDelivery(message, source, isInOwnStore, this.#open);
        const delivered =
          (retrySinceMs === undefined || this.#admitRetry(message, blocked)) && this.#deliver(delivery);
        const mayContinue = delivered !== false && (await delivered);
        heldOutcomesLength += delivery.heldOutcomeLength;
        this.#isPageStale ||= heldOutcomesLength >= heldOutcomesMaxLength;
        if (!mayContinue) skippedSenders.add(sender);
        if (delivered === false) continue;
        // Don't count a failed retry as a delivery, so that the pass continues to the messages of other senders.
        if (mayContinue || retrySinceMs === undefined) deliveredCount += 1;
        else blocked.recordFailedRetry(runtime.monotonicMs() - retrySinceMs);
      }
      if (this.#queuedWrites.length > 0) await this.#awaitQueuedWrites();
      if (changes.outboxMarkerAfterDeletion !== undefined) await this.#dequeueHandledMessages(source);
      if (this.#isPageStale) return true;
      if (!this.#owner.acceptsMessages()) return deliveredCount < page.length || isPageFull(page, limit);
      if (!isPageFull(page, limit)) return deliveredCount >= pageMessagesMax;
      // If this page has delivered messages, return so that the other queues are read before the next page.
      if (deliveredCount > 0) return true;
      if (skippedSenders.size === skippedBefore) return limit < pageMessagesMax;
      this.#sourcesWithBacklog.add(source);
      limit = skippedSenders.size < pageMessagesMax ? pageMessagesMax : skippingPageMessagesMax;
    }
    if (this.#owner.acceptsMessages()) this.#warnOfBlockedInbox(skippedSenders.size);
    return !this.#owner.acceptsMessages();
  }

  get #mayDeliver(): boolean {
    return this.#stashed.size < stashedMax && this.#owner.acceptsMessages();
  }

  /** Delivers the replies, cancellations and starts that wait behind the messages of these senders. */
  async #overtake(source: string, senders: ReadonlySet<string>): Promise<void> {
    const owner = this.#owner;
    const isInOwnStore = await this.#context.isOwnStore(source);
    const deliver = async (message: QueuedMessage): Promise<boolean> => {
      if (owner.changes.handled.some(({ id }) => id === message.id)) return true;
      const isStashed = [...this.#stashed.keys()].some(({ key }) => key === message.id);
      if (isStashed || !this.#mayDeliver || !isDue(message, this.#context.runtime.wallMs())) return false;
      const isDelivered = await this.#deliver(new QueuedDelivery(message, source, isInOwnStore, this.#open));
      await this.#awaitQueuedWrites();
      return isDelivered;
    };
    if (await this.#getOvertaking().deliver(source, senders, deliver)) this.#sourcesToRead.add(source);
  }

  #getOvertaking(): Overtaking {
    return (this.#overtaking ??= new Overtaking(this.#context, this.#owner.key));
  }

  /** Waits until the delivered messages have left the queue, because the next read would find them again. */
  async #awaitQueuedWrites(): Promise<void> {
    for (const failure of await Promise.all(this.#queuedWrites.splice(0)))
      if (failure !== undefined) throw failure.error;
  }

  #warnOfBlockedInbox(blockedSenders: number): void {
    if (this.#hasWarnedOfBlockedInbox) return;
    this.#hasWarnedOfBlockedInbox = true;
    this.#context.logger.warn(
      {
        entity: this.#entityId,
        blockedSenders,
        stashed: this.#stashed.size,
        max: this.#stashed.size >= stashedMax ? stashedMax : blockedSendersMax,
      },
      'stopped reading the outbox messages of an entity, because too many are stashed or waiting for a retry',
    );
  }

  /**
   * Removes the messages that the entity has already handled from their queues, and throws if that fails for
   * `source`. The entity stores the id of each such message until it is removed. Throwing stops further
   * deliveries from `source`, so that this list of ids can't grow without limit.
   */
  async #dequeueHandledMessages(source: string): Promise<void> {
    const { key, changes, state } = this.#owner;
    const errors = await dequeueHandledMessages(this.#context, key, changes);
    if (errors.has(source)) throw errors.get(source);
    if (this.#owner.acceptsMessages()) await state.dropBlankTombstone();
  }

  #blockedSendersOf(source: string): BlockedSenders {
    const blocked = this.#blockedSendersBySource.get(source) ?? new BlockedSenders();
    this.#blockedSendersBySource.set(source, blocked);
    return blocked;
  }

  /** Returns true if a message that has failed may be delivered in this pass. Otherwise it blocks the sender. */
  #admitRetry(message: QueuedMessage, blocked: BlockedSenders): boolean {
    const { runtime, localFailures } = this.#context;
    const mustWait = !isDue(message, runtime.wallMs()) && !localFailures.allowsExtraAttempt(message);
    this.#isPoll &&= message.attempts === 0;
    if (!mustWait && blocked.mayRetry) return true;
    blocked.block(message.sender, mustWait ? message.dueMs : undefined);
    return false;
  }

  /** Schedules a read for the time at which the next blocked sender of a source is due. */
  #scheduleRetry(source: string): void {
    const { runtime } = this.#context;
    const waitMs = this.#blockedSendersOf(source).waitMs(runtime.wallMs());
    if (waitMs === Infinity) return;
    this.#sourcesToRetry.add(source);
    const clock = timerClockOf(runtime, { body: this, isPoll: this.#isPoll });
    const atMs = clock.monotonicMs() + waitMs;
    if (
      !this.#owner.acceptsMessages() ||
      (this.#scheduledRetry !== undefined && this.#scheduledRetry.atMs <= atMs)
    )
      return;
    this.#scheduledRetry?.timer.cancel();
    const timer = clock.after(waitMs + 1, () => {
      const sources = [...this.#sourcesToRetry];
      this.#scheduledRetry = undefined;
      this.#sourcesToRetry.clear();
      for (const one of sources) this.notify(one);
    });
    this.#scheduledRetry = { timer, atMs };
  }

  /**
   * Passes a message to the actor. The result is false if the later messages of its sender must wait, which includes
   * a message that needs a newer application version.
   */
  #deliver(delivery: QueuedDelivery): Promise<boolean> | false {
    const { codec, versions, finalErrors } = this.#context;
    const { id, attempts, content } = delivery.message;
    const finalError =
      finalErrors.get(id) ?? (attempts >= attemptsMax ? attemptsExhaustedError() : undefined);
    if (finalError !== undefined) return this.#outcomes.store(delivery, finalError);
    let decoded: MessageContent | undefined;
    try {
      decoded = codec.decode(content);
    } catch (error) {
      return this.#outcomes.store(delivery, toActorError(error));
    }
    delivery.startOptions = decoded.startOptions;
    delivery.subject = decoded.subject;
    delivery.hasOnFailure = decoded.onFailure !== undefined;
    delivery.isAsk = decoded.name === queuedAskName;
    this.#isDeliveringAsks ||= delivery.isAsk;
    if (delivery.isAsk && !this.#owner.isDurable)
      return this.#outcomes.store(delivery, notDurableError(this.#owner.key));
    const isForRun = this.#owner.hooks?.isWorkflow === true;
    try {
      decoded = delivery.isAsk ? unwrapAsk(decoded) : versions.toCurrent(delivery.message, decoded, isForRun);
    } catch (error) {
      return this.#outcomes.handleFailure(delivery, toActorError(error));
    }
    if (decoded === undefined) {
      this.#blockedSendersOf(delivery.source).block(delivery.message.sender, Infinity);
      return delivery.message.dueMs === 0 && this.#outcomes.markAsWaiting(delivery);
    }
    const untrack = this.#track(delivery);
    this.#owner.deliver(decoded, delivery);
    this.#onDeliveryOrIdle?.();
    return delivery.handlerReleased.then((error) => this.#onHandlerReleased(delivery, error, untrack));
  }

  /** Tracks a delivery that is passed to the actor, until the returned function is called. */
  #track(delivery: QueuedDelivery): () => void {
    const untrack = this.#owner.changes.trackDelivery(delivery);
    this.#open.add(delivery);
    return () => {
      untrack();
      this.#open.delete(delivery);
    };
  }

  #onHandlerReleased(
    delivery: QueuedDelivery,
    handlerError: ActorError | undefined,
    untrack: () => void,
  ): boolean | Promise<boolean> {
    if (delivery.isWriteQueued) {
      const result = this.#outcomes.handleResult(delivery).finally(untrack);
      this.#queuedWrites.push(result.then(noError, (error: unknown) => ({ error })));
      return true;
    }
    // This is the usual case. `handleResult` would reach the same result, but only after several more promises.
    if (delivery.closed && delivery.isStored && handlerError === undefined) {
      untrack();
      this.#outcomes.hasMadeProgress = true;
      return true;
    }
    if (delivery.closed) return this.#outcomes.handleResult(delivery).finally(untrack);
    this.#stashed.set(delivery, untrack);
    void delivery.failure.then(() => this.notify(delivery.source));
    return true;
  }
}

function unwrapAsk({ payload: ask, headers }: MessageContent): MessageContent {
  const { name, payload } = ask as QueuedAsk;
  return { name, payload, headers };
}

function notDurableError(key: string): ActorError {
  const why = `entity://${key} can't store its reply together with its state. Define its type with durable().`;
  return new ActorError('ACTOR_CONFIG_INVALID', why);
}

const noError = (): undefined => undefined;

const attemptsExhaustedError = (): ActorError =>
  new ActorError('ACTOR_REMOTE', `The message could not be handled in ${attemptsMax} attempts.`);

/**
 * The deliveries that were passed to the actor, and whose results the inbox has not acted on yet.
 *
 * This class keeps each sender's order among the messages that an actor holds at the same time. An actor holds
 * several if it has stashed some, and `unstashAll` then puts all of them into its mailbox.
 *
 * When a delivery ends and its message is still in the queue, the later deliveries of the same sender are
 * withdrawn before their handlers can start. The inbox then reads them from the queue again, in order.
 */
class OpenDeliveries implements DeliveryOrder {
  readonly #deliveries = new Set<QueuedDelivery>();

  add(delivery: QueuedDelivery): void {
    this.#deliveries.add(delivery);
  }

  delete(delivery: QueuedDelivery): void {
    this.#deliveries.delete(delivery);
  }

  /** Returns true if a delivery of this sender has ended without consuming its message. */
  blocks(sender: string): boolean {
    for (const { closed, isStored, message } of this.#deliveries)
      if (closed && !isStored && message.sender === sender) return true;
    return false;
  }

  /** Withdraws the deliveries of the same sender's later messages, unless their handlers have started. */
  withdrawAfter({ message: { sender, sequence } }: QueuedDelivery): void {
    for (const other of this.#deliveries)
      if (other.message.sender === sender && other.message.sequence > sequence) other.withdraw();
  }
}
