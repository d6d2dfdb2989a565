// Removes the waiting messages that an import replaces. The sweep runs after all entities have been replaced, and before
// the file's messages are inserted. It recognizes a replaced entity by its write token, so it needs no list of them.

import { isActorError, type Runtime } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import type { QueuedMessage, StoredState } from '@actor/core/plugin';
import { deadLetterReceiver } from '../../entity-engine/outbox/message-codec.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import { isRestoredBy } from './entity-restore.ts';
import { type ImportTally, runConcurrently } from './import-lines.ts';
import { MessageOwners, queueOf } from './message-owners.ts';
import type { MessageRecord } from './records.ts';
import type { ImportRequest, TransferScope } from './requests.ts';
import { readKey, type StoredType, transferRefused } from './stored-type.ts';

type EntityStatus = 'replaced' | 'kept' | 'stateless';

interface Position {
  /** The index of the store among those that have a queue. */
  readonly store: number;
  /** The position of the last receiver whose messages have all been visited. */
  readonly after: string;
  /** The receiver that is being visited, and the sequence number of its last message so far. */
  readonly within?: readonly [receiver: string, sequence: number] | undefined;
}

const receiversPerRequest = 200;
const messagesPerRequest = 2_000;
const messagePage = { limit: 1_000, maxBytes: 250_000 };

/** Serves one request. */
export class MessageSweep {
  readonly #types: TransferScope['types'];
  readonly #runtime: Runtime;
  readonly #request: ImportRequest;
  readonly #tally: ImportTally;
  readonly #owners: MessageOwners;
  readonly #statusByKey = new Map<string, Promise<EntityStatus>>();

  constructor({ types, runtime }: TransferScope, request: ImportRequest, tally: ImportTally) {
    this.#types = types;
    this.#runtime = runtime;
    this.#request = request;
    this.#tally = tally;
    this.#owners = new MessageOwners(types);
  }

  /** Visits the next part of the queues, and resolves with the cursor for the rest. A check only counts the messages. */
  async run(): Promise<string | undefined> {
    const { cursor } = this.#request;
    const next = await this.#visit(cursor === undefined ? { store: 0, after: '' } : parseCursor(cursor));
    return next.store < this.#owners.queueHolders.length ? JSON.stringify(next) : undefined;
  }

  /** A receiver that the import keeps may have handled the file's message, which would then have its effect twice. */
  async requireNoKeptReceiver(): Promise<void> {
    const { absentReceivers = [] } = this.#request;
    await runConcurrently(
      this.#runtime,
      absentReceivers.map((key) => async () => {
        const isCovered = this.#isSelected(key) && this.#types.has(parseEntityKey(key).type);
        if (isCovered && (await this.#statusOf(key)) !== 'stateless')
          throw transferRefused(
            `The file has a message for ${key}, but lacks that entity. The store has it, and it may have handled the message already. Import into empty stores, delete the entity first, or pass --messages skip.`,
          );
      }),
    );
  }

  /** Removes the copies of the file's messages that the sweep has left, because the file lacks their senders. */
  async removeCopies(records: readonly MessageRecord[]): Promise<void> {
    const ids = new Set<string>();
    const receivers = new Set<string>();
    await runConcurrently(
      this.#runtime,
      records.map(({ type, id, sender, receiver, messageId }) => async () => {
        if (sender === `${type}/${id}` && (await this.#statusOf(sender)) === 'replaced') return;
        ids.add(messageId);
        receivers.add(receiver);
      }),
    );
    for (const holder of this.#owners.queueHolders)
      await runConcurrently(
        this.#runtime,
        Array.from(receivers, (receiver) => async () => {
          for await (const page of readPages(holder, receiver, undefined))
            await this.#remove(
              holder,
              page.filter(({ id }) => ids.has(id)),
            );
        }),
      );
  }

  async #visit({ store, after, within }: Position): Promise<Position> {
    const holder = this.#owners.queueHolders[store];
    if (holder === undefined) return { store, after };
    // `heads` may answer from a replica that lags behind. A read makes the replica catch up.
    await queueOf(holder).read(deadLetterReceiver, { limit: 1, maxBytes: 1 });
    const heads = await queueOf(holder).heads(after, receiversPerRequest);
    let visited = 0;
    for (const { receiver, position } of heads) {
      if (receiver === deadLetterReceiver || !isNonEntityKey(receiver)) {
        const { includes, ownerOf } = await this.#owners.open(holder, receiver);
        for await (const page of readPages(
          holder,
          receiver,
          within?.[0] === receiver ? within[1] : undefined,
        )) {
          await this.#sweep(holder, page.filter(includes), ownerOf);
          if ((visited += page.length) >= messagesPerRequest)
            return { store, after, within: [receiver, page.at(-1)?.sequence ?? 0] };
        }
      }
      after = position;
    }
    return heads.length === 0 ? { store: store + 1, after: '' } : { store, after };
  }

  async #sweep(
    holder: StoredType,
    page: readonly QueuedMessage[],
    ownerOf: (message: QueuedMessage) => ReturnType<typeof parseEntityKey>,
  ): Promise<void> {
    const { replacesMessages, isCheck } = this.#request;
    const replaced: QueuedMessage[] = [];
    await runConcurrently(
      this.#runtime,
      page.map((message) => async () => {
        const { type, id } = ownerOf(message);
        const isReplaced =
          replacesMessages === true && !isCheck && (await this.#isReplaced(message, `${type}/${id}`));
        if (isReplaced) replaced.push(message);
        if (isReplaced || this.#isSelected(message.sender) || this.#isSelected(message.receiver))
          this.#tally.count('storedMessages');
      }),
    );
    await this.#remove(holder, replaced);
  }

  #isSelected(key: string): boolean {
    const { type, id } = parseEntityKey(key);
    const { selection } = this.#request;
    return type === (selection?.type ?? type) && id === (selection?.id ?? id);
  }

  /**
   * An owner without a state, such as a receiver that has only refused, has no record in a file. Its messages go with
   * the other party, or a refund would reach an entity whose payment has been undone.
   */
  async #isReplaced({ sender, receiver }: QueuedMessage, owner: string): Promise<boolean> {
    const status = await this.#statusOf(owner);
    if (status !== 'stateless' || !this.#isSelected(owner)) return status === 'replaced';
    return (await this.#statusOf(owner === sender ? receiver : sender)) === 'replaced';
  }

  async #remove(holder: StoredType, messages: readonly QueuedMessage[]): Promise<void> {
    const [first] = messages;
    if (first === undefined) return;
    const updates = messages.map(({ sequence, id }) => ({ kind: 'delete' as const, sequence, id }));
    await queueOf(holder).update(first.receiver, updates);
    this.#tally.count('removedMessages', messages.length);
  }

  #statusOf(key: string): Promise<EntityStatus> {
    const status = this.#statusByKey.get(key) ?? this.#readStatus(key);
    this.#statusByKey.set(key, status);
    return status;
  }

  async #readStatus(key: string): Promise<EntityStatus> {
    const type = this.#types.get(parseEntityKey(key).type);
    const stored = type && (await readUnlessDamaged(type, key));
    if (type === undefined || stored === undefined) return 'kept';
    if (isRestoredBy(this.#request.attemptId, type, stored)) return 'replaced';
    return type.typeStore.isEntityState(stored) ? 'kept' : 'stateless';
  }
}

async function readUnlessDamaged(type: StoredType, key: string): Promise<StoredState | undefined> {
  try {
    return await readKey(type, key);
  } catch (error) {
    if (isActorError(error, 'ACTOR_STORAGE_CORRUPT')) return undefined;
    throw error;
  }
}

async function* readPages(
  holder: StoredType,
  receiver: string,
  after: number | undefined,
): AsyncIterable<readonly QueuedMessage[]> {
  for (;;) {
    await yieldIfDue(holder.runtime);
    const page = await queueOf(holder).read(receiver, { ...messagePage, after });
    after = page.at(-1)?.sequence;
    if (after === undefined) return;
    yield page;
  }
}

function parseCursor(text: string): Position {
  try {
    const position = JSON.parse(text) as Position;
    if (Number.isSafeInteger(position.store) && /^[\da-f]*$/.test(position.after)) return position;
  } catch {
    // The error below says more than a syntax error would.
  }
  throw transferRefused('cursor: must be the cursor of the previous result.');
}
