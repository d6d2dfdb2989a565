// Collects the changes of one import batch to the lists that an entity type stores for each shard, and writes each
// list once. Every change can be repeated.

import { shardOf } from '@actor/core/internal';
import { KeyWriter } from '../../entity-engine/persistence/key-writer.ts';
import type { DeletedKeysRecord } from './records.ts';
import type { StoredType } from './stored-type.ts';

interface Lists {
  readonly remembered: Set<string>;
  readonly deleted: Pick<DeletedKeysRecord, 'atMs' | 'hashes'>[];
}

const createEmptyLists = (): Lists => ({ remembered: new Set(), deleted: [] });

export class ShardListChanges {
  readonly #type: StoredType;
  readonly #changes = new Map<
    string,
    { name: keyof Lists; shard: number; apply: ((list: never) => void)[] }
  >();

  constructor(type: StoredType) {
    this.#type = type;
  }

  remember(id: string): void {
    this.#add('remembered', shardOf(id, this.#type.shards), (ids) => ids.add(id));
  }

  addDeletedKeys({ shard, atMs, hashes }: DeletedKeysRecord): void {
    this.#add('deleted', shard, (list) => {
      if (list.some((other) => other.atMs === atMs && other.hashes[0] === hashes[0])) return;
      // The keys of a tombstone come first in a file, but the list must start with the oldest deletion.
      list.splice(list.findLastIndex((other) => other.atMs <= atMs) + 1, 0, { atMs, hashes });
    });
  }

  /** Returns one function for each list, which writes it. */
  get writes(): readonly (() => Promise<void>)[] {
    return Array.from(this.#changes.values(), ({ name, shard, apply }) => async () => {
      const { key, format } = this.#type.typeStore.shardList(name, shard);
      const writer = await KeyWriter.open(this.#type, key);
      const { value, events } = writer.stored;
      const { state } = format.replay(value, events, () => createEmptyLists()[name]);
      for (const change of apply) change(state as never);
      await writer.save(format.encode({ state, receipts: [] }));
    });
  }

  #add<N extends keyof Lists>(name: N, shard: number, change: (list: Lists[N]) => unknown): void {
    const list = this.#changes.get(`${name} ${shard}`) ?? { name, shard, apply: [] };
    this.#changes.set(`${name} ${shard}`, list);
    list.apply.push(change);
  }
}
