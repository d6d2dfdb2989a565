// Selects the messages of a read for a store that can visit a receiver's messages only in order. While a sender waits for a
// retry, every read skips its whole backlog, so the filter remembers how far it has got and what it found on the way.
//
// That is exact only if a new message gets a higher sequence number than all messages that reads can already see for
// its receiver. A store with a single writer has this property, and one with concurrent transactions doesn't.

import { digestOf } from '../../runtime/system-digest.ts';
import type { MessageRef, QueueReadOptions } from '../state-queue.ts';

/** A queued message for a {@link SenderFilter}. If `sender` is undefined, the message is never skipped. */
export interface FilterableMessage extends MessageRef {
  readonly sender: string | undefined;
}

interface Progress {
  /** The last skipped message. As long as it is queued, no message can appear before it. */
  readonly last: MessageRef;
  /** The messages of other senders that precede `last`, in order. One read has visited them all, which bounds them. */
  readonly passed: Set<MessageRef>;
}

/** The number of combinations of a receiver and its skipped senders at which the filter starts over. */
const rememberedReadsMax = 1_000;

/** Skips senders in a queue with a single writer, so that repeated reads don't visit their messages again. */
export class SenderFilter {
  readonly #progressByRead = new Map<string, Progress>();

  /**
   * Returns the messages that match `after`, `exceptSenders` and `exceptSequences`, in order. The queue must not change
   * during the iteration.
   * @param messagesFrom - Yields the receiver's messages in order, starting at a sequence number.
   */
  read<M extends FilterableMessage>(
    receiver: string,
    { after = 0, exceptSenders, exceptSequences }: Omit<QueueReadOptions, 'limit' | 'maxBytes'>,
    messagesFrom: (sequence: number) => Iterable<M>,
  ): Iterable<M> {
    const messages = exceptSenders?.length
      ? this.#skipSenders(receiver, after, exceptSenders, messagesFrom)
      : messagesFrom(after + 1);
    return exceptSequences?.length ? skipSequences(messages, new Set(exceptSequences)) : messages;
  }

  *#skipSenders<M extends FilterableMessage>(
    receiver: string,
    after: number,
    exceptSenders: readonly string[],
    messagesFrom: (sequence: number) => Iterable<M>,
  ): Iterable<M> {
    const find = ({ sequence, id }: MessageRef): M | undefined => {
      const [first] = messagesFrom(sequence);
      return first?.sequence === sequence && first.id === id ? first : undefined;
    };
    const key = digestOf(JSON.stringify([receiver, after, exceptSenders]), 'hex');
    const remembered = this.#progressByRead.get(key);
    const progress = remembered && find(remembered.last) ? remembered : undefined;
    const passed = progress?.passed ?? new Set<MessageRef>();
    for (const ref of passed) {
      const message = find(ref);
      if (message === undefined) passed.delete(ref);
      else yield message;
    }
    if (remembered === undefined && this.#progressByRead.size >= rememberedReadsMax)
      this.#progressByRead.clear();
    const skipped = new Set<string | undefined>(exceptSenders);
    const sinceLastSkipped: MessageRef[] = [];
    for (const message of messagesFrom((progress?.last.sequence ?? after) + 1)) {
      const ref = { sequence: message.sequence, id: message.id };
      if (skipped.has(message.sender)) {
        for (const earlier of sinceLastSkipped.splice(0)) passed.add(earlier);
        this.#progressByRead.set(key, { last: ref, passed });
      } else {
        sinceLastSkipped.push(ref);
        yield message;
      }
    }
  }
}

function* skipSequences<M extends MessageRef>(
  messages: Iterable<M>,
  skipped: ReadonlySet<number>,
): Iterable<M> {
  for (const message of messages) if (!skipped.has(message.sequence)) yield message;
}
