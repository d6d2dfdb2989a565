// Stores the queued, current and stashed messages of one actor. Queued messages are stored flat in a circular
// array, three slots each, so that a flood of tells allocates no object per message. Any message other than a
// plain tell keeps its envelope.

import { Envelope, type Headers, type Message, receiptOf } from '../contract/envelope.ts';
import { assert } from '../errors.ts';
import type { Method } from '../contract/method.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';

const slotsPerMessage = 3;
/** The capacity up to which an empty mailbox keeps its array. A larger array is shrunk. */
const idleCapacityMax = 1024;
/**
 * The maximum number of arrival times to track, each of which is shared by a group of messages. Above this
 * limit, adjacent groups are merged in pairs.
 */
const arrivalGroupsMax = 16;

export class Mailbox {
  /** The number of queued messages. */
  length = 0;
  /** True if the handler has stashed the current message. */
  isStashed = false;
  /** The stashed messages, until they are unstashed. */
  stash: Envelope[] | undefined = undefined;
  /**
   * The earliest time at which a full mailbox may be scanned again for requests that were cancelled or have
   * timed out.
   */
  nextCancellationScanMs = 0;
  // The slots hold [method, payload, sender] for a plain tell, and [undefined, envelope, undefined] for any
  // other message.
  private items: unknown[] = [undefined, undefined, undefined, undefined, undefined, undefined];
  private capacity = 2;
  private head = 0;
  /**
   * The index in `items` of the message that is being handled, which is just before the first queued message.
   * It is -1 if no message is being handled, or if the message is stored in `currentEnvelope` instead.
   */
  private currentIndex = -1;
  private currentEnvelope: Envelope | undefined = undefined;
  /** The deduplication key of `currentEnvelope`, once it has been built. */
  private currentReceipt: string | undefined = undefined;
  /** The headers for a timer callback, which runs without a message. */
  private callbackHeaders: Headers | undefined = undefined;
  /** The age sampler, created at the first sample. */
  private ageSampler: MailboxAgeSampler | undefined = undefined;

  /** The method of the current message, or undefined if there is no current message. */
  get method(): Method | undefined {
    return this.currentIndex === -1
      ? this.currentEnvelope?.method
      : (this.items[this.currentIndex] as Method);
  }

  get payload(): unknown {
    return this.currentIndex === -1 ? this.currentEnvelope?.payload : this.items[this.currentIndex + 1];
  }

  get sender(): ActorRef | undefined {
    return this.currentIndex === -1
      ? this.currentEnvelope?.sender
      : (this.items[this.currentIndex + 2] as ActorRef | undefined);
  }

  get reply(): ReplySink | StreamSink | undefined {
    return this.currentEnvelope?.reply;
  }

  get headers(): Headers | undefined {
    return this.currentEnvelope === undefined ? this.callbackHeaders : this.currentEnvelope.headers;
  }

  /** Adds a tell that has no headers and needs no acknowledgement, without allocating an envelope. */
  addTell(method: Method | undefined, payload: unknown, sender: ActorRef | undefined): void {
    // One position is kept free, because the message that is being handled may still be in the array.
    if (this.length >= this.capacity - 1) this.grow();
    const { items } = this;
    const at = ((this.head + this.length) & (this.capacity - 1)) * slotsPerMessage;
    items[at] = method;
    items[at + 1] = payload;
    if (sender !== undefined) items[at + 2] = sender;
    this.length += 1;
  }

  add(envelope: Envelope): void {
    if (envelope.reply === undefined && envelope.headers === undefined) {
      this.addTell(envelope.method, envelope.payload, envelope.sender);
    } else this.addTell(undefined, envelope, undefined);
  }

  /** Inserts a message at the front of the queue. */
  unshift(envelope: Envelope): void {
    this.detachCurrent();
    if (this.length >= this.capacity - 1) this.grow();
    this.head = (this.head - 1) & (this.capacity - 1);
    const at = this.head * slotsPerMessage;
    this.items[at] = undefined;
    this.items[at + 1] = envelope;
    this.length += 1;
  }

  /**
   * Makes the next queued message the current one, and returns its method. Returns undefined if the queue is
   * empty.
   */
  take(): Method | undefined {
    if (this.length === 0) return undefined;
    const { items } = this;
    const at = this.head * slotsPerMessage;
    const method = items[at] as Method | undefined;
    this.advanceHead();
    if (method !== undefined) {
      this.currentIndex = at;
      return method;
    }
    const currentEnvelope = items[at + 1] as Envelope;
    items[at + 1] = undefined;
    this.setCurrent(currentEnvelope);
    return currentEnvelope.method;
  }

  /**
   * Removes and returns the next queued message. Unlike `take`, it doesn't make that message the one that is
   * being handled.
   */
  shift(): Envelope | undefined {
    if (this.length === 0) return undefined;
    this.detachCurrent();
    const { items } = this;
    const at = this.head * slotsPerMessage;
    const method = items[at] as Method | undefined;
    const content = items[at + 1];
    const sender = items[at + 2] as ActorRef | undefined;
    this.clearSlots(at);
    this.advanceHead();
    this.shrink();
    return method === undefined ? (content as Envelope) : new Envelope(method, content, sender);
  }

  /** Removes the queued messages for which `predicate` returns false. */
  retain(predicate: (envelope: Envelope) => boolean): void {
    for (let left = this.length; left > 0; left -= 1) {
      const envelope = this.shift();
      if (envelope !== undefined && predicate(envelope)) this.add(envelope);
    }
  }

  /** True if the queue contains a request that was cancelled or has timed out. */
  get hasWithdrawnRequests(): boolean {
    const { items, head, capacity } = this;
    for (let count = 0; count < this.length; count += 1) {
      const at = ((head + count) & (capacity - 1)) * slotsPerMessage;
      if (items[at] === undefined && (items[at + 1] as Envelope).reply?.withdrawn !== undefined) return true;
    }
    return false;
  }

  /** Returns the requests among the first `max` queued messages, without removing them. */
  peekRequests(max: number): readonly Envelope[] {
    const { items, head, capacity } = this;
    const requests: Envelope[] = [];
    for (let count = 0; count < Math.min(max, this.length); count += 1) {
      const at = ((head + count) & (capacity - 1)) * slotsPerMessage;
      const envelope = items[at] === undefined ? (items[at + 1] as Envelope) : undefined;
      if (envelope?.reply !== undefined) requests.push(envelope);
    }
    return requests;
  }

  /** Returns the first `max` queued messages without removing them. */
  peek(max: number): readonly Message[] {
    const { items, head, capacity } = this;
    return Array.from({ length: Math.min(max, this.length) }, (_, count) => {
      const at = ((head + count) & (capacity - 1)) * slotsPerMessage;
      const plain = { method: items[at] as Method | undefined, payload: items[at + 1] };
      const { method, payload } = plain.method === undefined ? (plain.payload as Envelope) : plain;
      return { name: method?.name ?? '', payload };
    });
  }

  /**
   * Returns a lower bound for how long the oldest queued message has been waiting. The first call only takes
   * a sample and returns undefined.
   */
  oldestMessageAgeMs(nowMs: number): number | undefined {
    const isFirst = this.ageSampler === undefined;
    const ms = (this.ageSampler ??= new MailboxAgeSampler()).sample(nowMs, this.length);
    return isFirst ? undefined : ms;
  }

  /** Returns the current message as an envelope. There must be a current message. */
  envelope(): Envelope {
    if (this.currentEnvelope !== undefined) return this.currentEnvelope;
    const { method, payload, sender } = this;
    assert(method !== undefined, 'the mailbox has a current message');
    return new Envelope(method, payload, sender);
  }

  /** The deduplication key of the current message, if it was sent reliably. */
  get receipt(): string | undefined {
    const envelope = this.currentEnvelope;
    return envelope && (this.currentReceipt ??= receiptOf(envelope.method, envelope.reply));
  }

  /** Clears the current message and returns it. */
  releaseCurrent(): Envelope {
    const envelope = this.envelope();
    this.clearCurrent();
    return envelope;
  }

  /** Clears the current message. */
  clearCurrent(): void {
    if (this.isStashed) this.isStashed = false;
    if (this.currentIndex === -1)
      this.currentEnvelope = this.currentReceipt = this.callbackHeaders = undefined;
    else {
      this.clearSlots(this.currentIndex);
      this.currentIndex = -1;
    }
    this.shrink();
  }

  /** Sets the current message directly, bypassing the queue. */
  setCurrent(envelope: Envelope): void {
    this.currentEnvelope = envelope;
    this.currentReceipt = undefined;
  }

  /**
   * Sets the headers for a timer callback, which runs without a message. They apply until `clearCurrent` is
   * called.
   */
  setCallbackHeaders(headers: Headers | undefined): void {
    this.callbackHeaders = headers;
  }

  /**
   * Moves the message that is being handled from the queue's array to `currentEnvelope`. Call it before an
   * operation that rearranges the array.
   */
  private detachCurrent(): void {
    if (this.currentIndex === -1) return;
    this.setCurrent(this.envelope());
    this.clearSlots(this.currentIndex);
    this.currentIndex = -1;
  }

  private clearSlots(at: number): void {
    const { items } = this;
    items[at] = undefined;
    items[at + 1] = undefined;
    items[at + 2] = undefined;
  }

  private advanceHead(): void {
    this.head = (this.head + 1) & (this.capacity - 1);
    this.length -= 1;
    if (this.ageSampler !== undefined) this.ageSampler.dequeuedCount += 1;
  }

  /**
   * Halves the capacity of an empty queue. It doesn't shrink further in one step, so that the next burst of
   * messages doesn't have to grow the array from scratch. The current message must not be in the array.
   */
  private shrink(): void {
    if (this.length > 0 || this.capacity <= idleCapacityMax) return;
    this.capacity /= 2;
    this.items.length = this.capacity * slotsPerMessage;
    this.head = 0;
  }

  // The capacity is a power of two, so that an index wraps with a mask.
  private grow(): void {
    this.detachCurrent();
    const { items } = this;
    const front = items.splice(0, this.head * slotsPerMessage);
    for (const item of front) items.push(item);
    this.head = 0;
    this.capacity *= 2;
    items.length = this.capacity * slotsPerMessage;
  }
}

/** The messages that arrived since the previous sample. */
interface ArrivalGroup {
  readonly atMs: number;
  /**
   * Identifies the last message of this group by its position: the message has left the mailbox once the
   * total number of dequeued messages (`dequeuedCount`) reaches this value.
   */
  readonly until: number;
}

/**
 * Estimates how long the messages in a mailbox have been waiting. The mailbox is sampled periodically, because
 * reading the clock for every message would cost more than handling it. Messages that arrive between two samples get
 * the time of the later sample.
 */
class MailboxAgeSampler {
  /** The number of messages that have left the mailbox since the first sample. */
  dequeuedCount = 0;
  /** The groups that are still in the mailbox, oldest first. */
  #arrivalGroups: ArrivalGroup[] = [];

  /** Samples the mailbox, and returns a lower bound for how long its oldest message has been waiting. */
  sample(nowMs: number, length: number): number {
    const groups = this.#arrivalGroups.filter(({ until }) => until > this.dequeuedCount);
    const until = this.dequeuedCount + length;
    if (until > (groups.at(-1)?.until ?? 0)) groups.push({ atMs: nowMs, until });
    this.#arrivalGroups = groups.length > arrivalGroupsMax ? groups.filter((_, at) => at % 2 === 0) : groups;
    return nowMs - (groups[0]?.atMs ?? nowMs);
  }
}
