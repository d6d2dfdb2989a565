// Reads the outbox messages and dead letters of a store as export lines.
//
// A receiver may have handled a message that is still in its sender's queue. The receiver remembers it by its
// sequence number, which another store would assign anew. So the export settles such a message as the receiver would:
// it omits one that was applied, and replaces one that failed with its report.

import type { NewMessage, QueuedMessage } from '@actor/core/plugin';
import { createFailureMessage, deadLetterReceiver } from '../../entity-engine/outbox/message-codec.ts';
import type { HandledMessage } from '../../entity-engine/persistence/outbox-marker.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import type { LineChunks } from './entity-reader.ts';
import type { ExportSource } from './export-source.ts';
import { formatLine } from './line-codec.ts';
import { MessageOwners, queueOf, type ReceiverQueue } from './message-owners.ts';
import { outboxMetadataOf, readKey, type StoredType, transferRefused } from './stored-type.ts';

interface MessageSelection extends Pick<ExportSource, 'types' | 'typesElsewhere'> {
  /** Returns true if the export includes the outbox of this entity. */
  readonly includes: (type: string, id: string) => boolean;
}

const receiversPerPage = 500;
const messagePage = { limit: 1_000, maxBytes: 250_000 };

export async function* readMessages(
  { types, typesElsewhere }: ExportSource,
  includes: MessageSelection['includes'],
): LineChunks {
  const owners = new MessageOwners(types);
  for (const type of owners.queueHolders)
    yield* new MessageReader({ types, typesElsewhere, includes }, type, owners).read();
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

  async *read(): LineChunks {
    let after = '';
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
        if (receiver === deadLetterReceiver || !isNonEntityKey(receiver)) yield* this.#readReceiver(receiver);
        after = position;
        yield [];
      }
  }

  async *#readReceiver(receiver: string): LineChunks {
    const queue = queueOf(this.#type);
    const handled = await this.#readHandled(receiver);
    // An export doesn't visit a receiver that was deleted, so the messages that it has applied are removed here.
    await this.#type.dequeueHandled?.(
      receiver,
      handled?.filter(({ failure }) => failure === undefined) ?? [],
    );
    const waiting = await this.#owners.open(this.#type, receiver);
    for (let sequence: number | undefined; ;) {
      const page = await queue.read(receiver, { ...messagePage, after: sequence });
      sequence = page.at(-1)?.sequence;
      if (sequence === undefined) return;
      yield page
        .filter(waiting.includes)
        .flatMap((message) => this.#applyOutcome(message, handled))
        .flatMap((message) => this.#format(message, waiting, handled === undefined));
    }
  }

  /** Resolves with undefined if only other nodes can read the receiver's state. */
  async #readHandled(receiver: string): Promise<readonly HandledMessage[] | undefined> {
    const { types, typesElsewhere } = this.#selection;
    const { type: typeName } = parseEntityKey(receiver);
    const type = types.get(typeName);
    if (type === undefined) return typesElsewhere.includes(typeName) ? undefined : [];
    return outboxMetadataOf(type, await readKey(type, receiver)).handled ?? [];
  }

  #applyOutcome(
    message: QueuedMessage,
    handled: readonly HandledMessage[] | undefined,
  ): readonly NewMessage[] {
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
    const { type, id } = ownerOf({ sender, receiver });
    if (!this.#selection.includes(type, id)) return [];
    if (mayBeHandled)
      throw transferRefused(
        `A message is waiting for ${receiver}, whose type this node doesn't host. Export through a node that hosts both ${sender} and its receiver.`,
      );
    const value = this.#type.codec.exportMessageContent(content);
    return [formatLine({ record: 'message', type, id, messageId, sender, receiver, sentMs, ...value })];
  }
}
