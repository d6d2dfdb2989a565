// Reads the outbox messages and dead letters of a store as export lines.
//
// A receiver may have handled a message that is still in its sender's queue. The receiver remembers it by its
// sequence number, which another store would assign anew. So the export settles such a message as the receiver would:
// it omits one that was applied, and replaces one that failed with its report.

import type { NewMessage, QueuedMessage } from '@actor/core/plugin';
import { createFailureMessage, deadLetterReceiver } from '../outbox/message-codec.ts';
import type { HandledMessage } from '../outbox/outbox-marker.ts';
import { isNonEntityKey, parseEntityKey } from '../outbox/queue-source.ts';
import type { ExportChunk, ExportStep } from './export-steps.ts';
import { formatLine } from './line-codec.ts';
import { MessageOwners, queueOf, type ReceiverQueue } from './message-owners.ts';
import { outboxMetadataOf, readKey, type StoredType, transferRefused } from './stored-type.ts';

export interface MessageSelection {
  /** All stored types of this node, by name. */
  readonly types: ReadonlyMap<string, StoredType>;
  /** The stored types that only other nodes host. A consistent export can't settle the messages to them. */
  readonly typesElsewhere: readonly string[];
  /** Returns true if the export includes the outbox of this entity. */
  readonly includes: (type: string, id: string) => boolean;
}

interface QueuePosition {
  /** The position of the last receiver whose messages have all been read. */
  readonly after: string;
  /** The receiver that is being read, and the sequence number of its last message so far. */
  readonly within?: readonly [receiver: string, sequence: number] | undefined;
}

const receiversPerPage = 500;
const messagePage = { limit: 1_000, maxBytes: 250_000 };

/** Returns one step for each store that has a queue. */
export function stepsOfMessages(selection: MessageSelection): readonly ExportStep[] {
  const owners = new MessageOwners(selection.types);
  return owners.queueHolders.map((type) => {
    const reader = new MessageReader(selection, type, owners);
    return (from: QueuePosition = { after: '' }) => reader.read(from);
  });
}

class MessageReader {
  readonly #selection: MessageSelection;
  /** Any entity type that uses the store. */
  readonly #type: StoredType;
  readonly #owners: MessageOwners;

  constructor(selection: MessageSelection, type: StoredType, owners: MessageOwners) {
    this.#selection = selection;
    this.#type = type;
    this.#owners = owners;
  }

  async *read({ after, within }: QueuePosition): AsyncIterable<ExportChunk<QueuePosition>> {
    const queue = queueOf(this.#type);
    // `heads` may answer from a replica that lags behind. A read makes the replica catch up.
    await queue.read(deadLetterReceiver, { limit: 1, maxBytes: 1 });
    for (
      let heads = await queue.heads(after, receiversPerPage);
      heads.length > 0;
      heads = await queue.heads(after, receiversPerPage)
    )
      for (const { receiver, position } of heads) {
        // An import creates new cleanup requests, because it gives the items new names.
        if (receiver === deadLetterReceiver || !isNonEntityKey(receiver))
          yield* this.#readReceiver(receiver, after, within?.[0] === receiver ? within[1] : undefined);
        after = position;
        yield { lines: [], position: { after } };
      }
  }

  async *#readReceiver(
    receiver: string,
    after: string,
    sequence: number | undefined,
  ): AsyncIterable<ExportChunk<QueuePosition>> {
    const queue = queueOf(this.#type);
    const handled = await this.#readHandled(receiver);
    // An export doesn't visit a receiver that was deleted, so the messages that it has applied are removed here.
    await this.#type.dequeueHandled?.(
      receiver,
      handled?.filter(({ failure }) => failure === undefined) ?? [],
    );
    const waiting = await this.#owners.open(this.#type, receiver);
    for (;;) {
      const page = await queue.read(receiver, { ...messagePage, after: sequence });
      sequence = page.at(-1)?.sequence;
      if (sequence === undefined) return;
      const lines = page
        .filter(waiting.includes)
        .flatMap((message) => this.#settle(message, handled))
        .flatMap((message) => this.#format(message, waiting, handled === undefined));
      yield { lines, position: { after, within: [receiver, sequence] } };
    }
  }

  /** Resolves with undefined if only other nodes can read the receiver's state. */
  async #readHandled(receiver: string): Promise<readonly HandledMessage[] | undefined> {
    const { types, typesElsewhere } = this.#selection;
    const { kind } = parseEntityKey(receiver);
    const type = types.get(kind);
    if (type === undefined) return typesElsewhere.includes(kind) ? undefined : [];
    return outboxMetadataOf(type, await readKey(type, receiver)).handled ?? [];
  }

  #settle(message: QueuedMessage, handled: readonly HandledMessage[] | undefined): readonly NewMessage[] {
    const outcome = handled?.find(({ id }) => id === message.id);
    if (outcome === undefined) return [message];
    return outcome.failure === undefined
      ? []
      : [createFailureMessage(message, outcome.failure, this.#type.runtime)];
  }

  #format(
    { id: messageId, sender, receiver, sentMs, content }: NewMessage,
    { ownerOf }: ReceiverQueue,
    mayBeHandled: boolean,
  ): readonly string[] {
    const { kind: type, id } = ownerOf({ sender, receiver });
    if (!this.#selection.includes(type, id)) return [];
    if (mayBeHandled)
      throw transferRefused(
        `A message is waiting for ${receiver}, whose type this node doesn't host. Export through a node that hosts both ${sender} and its receiver.`,
      );
    const value = this.#type.codec.exportMessageContent(content);
    return [formatLine({ record: 'message', type, id, messageId, sender, receiver, sentMs, ...value })];
  }
}
