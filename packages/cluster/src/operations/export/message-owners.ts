// Decides which entity owns a waiting message: the one in whose store it waits. That is its sender, or else its
// receiver, as for the report of a failure from another store.

import type { NewMessage } from '@actor/core/plugin';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import type { QueueStore, StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import type { StoredType } from './stored-type.ts';

type Parties = Pick<NewMessage, 'sender' | 'receiver'>;

export interface ReceiverQueue {
  /** False for a message that is visited through another store object with the same queue. */
  readonly includes: (message: Parties) => boolean;
  readonly ownerOf: (message: Parties) => { readonly type: string; readonly id: string };
}

export const queueOf = ({ typeStore }: StoredType): QueueStore['queue'] =>
  (typeStore.store.queueStore as QueueStore).queue;

export class MessageOwners {
  /** One entity type for each store that has a queue. */
  readonly queueHolders: readonly StoredType[];
  readonly #types: ReadonlyMap<string, StoredType>;

  constructor(types: ReadonlyMap<string, StoredType>) {
    const holders = new Map<StoreAdapter, StoredType>();
    for (const type of types.values())
      if (type.typeStore.store.queueStore !== undefined) holders.set(type.typeStore.store, type);
    this.queueHolders = [...holders.values()];
    this.#types = types;
  }

  /** Describes the messages that wait for a receiver in the store of one of the `queueHolders`. */
  async open(holder: StoredType, receiver: string): Promise<ReceiverQueue> {
    const twins = (await this.#findHoldersOfSameQueue(holder, receiver)).map((one) => one.typeStore.store);
    const storeOf = (key: string): StoreAdapter | undefined =>
      twins.find((store) => store === this.#types.get(parseEntityKey(key).type)?.typeStore.store);
    return {
      // The sender's store is preferred, because only its wrapper can decrypt the message.
      includes: ({ sender }) => (storeOf(sender) ?? twins[0]) === holder.typeStore.store,
      ownerOf: (message) => {
        const parties = [message.sender, message.receiver].filter((key) => !isNonEntityKey(key));
        return parseEntityKey(parties.find(storeOf) ?? parties[0] ?? holder.name);
      },
    };
  }

  /** Two store objects can share one queue, for example if both connect to the same database. */
  async #findHoldersOfSameQueue(holder: StoredType, receiver: string): Promise<readonly StoredType[]> {
    const all = this.queueHolders;
    if (all.length === 1) return all;
    const firstIds = await Promise.all(
      all.map(async (one) => (await queueOf(one).read(receiver, { limit: 1, maxBytes: 1 }))[0]?.id),
    );
    return all.filter((_, at) => firstIds[at] === firstIds[all.indexOf(holder)]);
  }
}
