// Lets replies and cancellations reach a workflow run although an earlier message of their sender is waiting. That
// message usually waits for the run to make room, which the run can't do without the reply, or will never do.
//
// A cancellation never passes a start or another cancellation of its sender: it takes them along, in order. The stored
// messages are ordinary ones, so a release that doesn't overtake delivers them in order.

import type { Runtime } from '@actor/core';
import { parseStoredName, queuedCancelName, queuedReplyName } from '@actor/core/internal';
import type { QueuedMessage } from '@actor/core/plugin';
import type { MessageCodec } from './message-codec.ts';
import type { SourceQueue } from './queue-source.ts';

export interface OvertakingContext {
  readonly runtime: Runtime;
  readonly codec: MessageCodec;
  queueOf(source: string): SourceQueue;
}

/** Resolves with false if the message has to wait. */
type Deliver = (message: QueuedMessage) => Promise<boolean> | boolean;

/** The replies and cancellations in one queue, up to the sequence number `after`. Some may have been handled since. */
interface Index {
  readonly sinceMs: number;
  readonly urgent: Set<Pick<QueuedMessage, 'id' | 'sequence' | 'sender'>>;
  after: number;
}

/** A concurrent write can add a message before the end of the index, so the index is rebuilt after this time. */
const indexTtlMs = 10_000;
const page = { limit: 1_000, maxBytes: 2_000_000 };

export class Overtaking {
  readonly #context: OvertakingContext;
  readonly #receiver: string;
  readonly #indexesBySource = new Map<string, Index>();

  constructor(context: OvertakingContext, receiver: string) {
    this.#context = context;
    this.#receiver = receiver;
  }

  /** Delivers the replies and cancellations of the blocked senders. Resolves with true if it has delivered one. */
  async deliver(source: string, blockedSenders: ReadonlySet<string>, deliver: Deliver): Promise<boolean> {
    const queue = this.#context.queueOf(source);
    const { urgent } = await this.#updateIndex(source);
    const sendersWithWaitingCancel = new Set<string>();
    let hasDelivered = false;
    for (const item of urgent) {
      const { id, sequence, sender } = item;
      if (!blockedSenders.has(sender)) continue;
      const [message] = await queue.read(this.#receiver, { after: sequence - 1, limit: 1, maxBytes: 1 });
      if (message?.id === id) {
        const isCancel = this.#nameOf(message) === queuedCancelName;
        if (isCancel && sendersWithWaitingCancel.has(sender)) continue;
        const isDelivered = await (isCancel
          ? this.#deliverCancel(queue, message, deliver)
          : deliver(message));
        if (isCancel && !isDelivered) sendersWithWaitingCancel.add(sender);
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
      if (name === queuedReplyName || name === queuedCancelName) index.urgent.add({ id, sequence, sender });
      index.after = sequence;
    }
    return index;
  }

  /** Reads the queue again, because only now is each earlier write of the sender certain to be visible. */
  async #deliverCancel(queue: SourceQueue, cancel: QueuedMessage, deliver: Deliver): Promise<boolean> {
    let firstPassed: QueuedMessage | undefined;
    for await (const message of this.#read(queue, 0)) {
      if (message.sequence > cancel.sequence) break;
      if (message.sender !== cancel.sender) continue;
      const name = this.#nameOf(message);
      if (name !== queuedCancelName && parseStoredName(name).name !== 'run') firstPassed ??= message;
      else if (!(await deliver(message))) return false;
    }
    // The cancelled run rejects the passed messages. Until it has, they would delay the sender's next start.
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
