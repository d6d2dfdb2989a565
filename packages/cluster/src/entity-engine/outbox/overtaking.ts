// Lets replies and cancellations reach a workflow run although an earlier message of their sender is waiting.
// That message usually waits because the run's buffer is full, and the run may need the reply before it can
// empty the buffer. A start overtakes only a message that waits because the run has not started.
//
// The starts and cancellations of one sender stay in order: the earlier ones are delivered first. Nothing
// special is stored, so an earlier release simply delivers all messages in order.

import { parseStoredName, queuedCancelName, queuedReplyName } from '@actor/core/internal';
import type { QueuedMessage } from '@actor/core/plugin';
import type { SourceQueue } from './queue-source.ts';
import type { EntityTypeOutbox } from './entity-type-outbox.ts';

/** Resolves with false if the message has to wait. */
type Deliver = (message: QueuedMessage) => Promise<boolean>;

/**
 * The replies, cancellations and starts in one queue, up to the sequence number `after`. Some may have been
 * handled since.
 */
interface Index {
  readonly sinceMs: number;
  readonly urgent: Set<Pick<QueuedMessage, 'id' | 'sequence' | 'sender'> & { readonly name: string }>;
  after: number;
}

/**
 * The age at which an index is rebuilt, because a concurrent write can insert a message into the range that
 * it covers.
 */
const indexTtlMs = 10_000;
const page = { limit: 1_000, maxBytes: 2_000_000 };

const isStart = (name: string): boolean => parseStoredName(name).name === 'run';

export class Overtaking {
  readonly #context: EntityTypeOutbox;
  readonly #receiver: string;
  readonly #indexesBySource = new Map<string, Index>();
  #sendersAwaitingStart = new Set<string>();

  constructor(context: EntityTypeOutbox, receiver: string) {
    this.#context = context;
    this.#receiver = receiver;
  }

  /** Lets the next `deliver` include the sender's first start. */
  admitStartOf(sender: string): void {
    this.#sendersAwaitingStart.add(sender);
  }

  /** Delivers the urgent messages of the blocked senders. Resolves with true if it has delivered one. */
  async deliver(source: string, blockedSenders: ReadonlySet<string>, deliver: Deliver): Promise<boolean> {
    const queue = this.#context.queueOf(source);
    const sendersAwaitingStart = this.#sendersAwaitingStart;
    this.#sendersAwaitingStart = new Set();
    const { urgent } = await this.#updateIndex(source);
    const stoppedSenders = new Set<string>();
    let hasDelivered = false;
    for (const item of urgent) {
      const { id, sequence, sender, name } = item;
      if (!blockedSenders.has(sender) || (isStart(name) && !sendersAwaitingStart.has(sender))) continue;
      const [message] = await queue.read(this.#receiver, { after: sequence - 1, limit: 1, maxBytes: 1 });
      if (message?.id === id) {
        const isOrdered = name !== queuedReplyName;
        if (isOrdered && stoppedSenders.has(sender)) continue;
        if (isStart(name)) sendersAwaitingStart.delete(sender);
        const isDelivered = await (isOrdered
          ? this.#deliverInOrder(queue, message, deliver)
          : deliver(message));
        if (isOrdered && !isDelivered) stoppedSenders.add(sender);
        if (!isDelivered) continue;
        hasDelivered = true;
      }
      urgent.delete(item);
    }
    return hasDelivered;
  }

  async #updateIndex(source: string): Promise<Index> {
    const nowMs = this.#context.runtime.monotonicMs();
    let index = this.#indexesBySource.get(source);
    if (index === undefined || nowMs - index.sinceMs > indexTtlMs)
      this.#indexesBySource.set(source, (index = { sinceMs: nowMs, urgent: new Set(), after: 0 }));
    for await (const message of this.#read(this.#context.queueOf(source), index.after)) {
      const [{ id, sequence, sender }, name] = [message, this.#nameOf(message)];
      if (name === queuedReplyName || name === queuedCancelName || isStart(name))
        index.urgent.add({ id, sequence, sender, name });
      index.after = sequence;
    }
    return index;
  }

  /**
   * Delivers a sender's starts and cancellations up to `last`. It reads the queue again, because the index
   * may lack some. Once `last` is visible, all earlier messages of its sender are too.
   */
  async #deliverInOrder(queue: SourceQueue, last: QueuedMessage, deliver: Deliver): Promise<boolean> {
    let firstPassed: QueuedMessage | undefined;
    for await (const message of this.#read(queue, 0)) {
      if (message.sequence > last.sequence) break;
      if (message.sender !== last.sender) continue;
      const name = this.#nameOf(message);
      if (name !== queuedCancelName && !isStart(name)) firstPassed ??= message;
      else if (!(await deliver(message))) return false;
    }
    // Retry the overtaken messages at once, because the run can now accept or reject them. If they waited for
    // their backoff, they would block the sender's next start.
    if (firstPassed !== undefined) {
      const { sequence, id, attempts } = firstPassed;
      await queue.update(this.#receiver, [{ kind: 'postpone', sequence, id, attempts, dueMs: 0 }]);
    }
    return true;
  }

  async *#read(queue: SourceQueue, from: number): AsyncGenerator<QueuedMessage> {
    for (let after: number | undefined = from; after !== undefined;) {
      const messages: readonly QueuedMessage[] = await queue.read(this.#receiver, { ...page, after });
      yield* messages;
      after = messages.at(-1)?.sequence;
    }
  }

  #nameOf({ content }: QueuedMessage): string {
    try {
      return this.#context.codec.decode(content).name;
    } catch {
      // The inbox reports a message that can't be decoded when its turn comes.
      return '';
    }
  }
}
