// A snapshot of the replicated state store. It is a view of this node's replica, so only opening it needs a quorum.

import type { ConsensusGroup, Runtime } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import { catalogReads, type OwnedState, type StateSnapshot } from '@actor/core/plugin';
import { decodeIndexResult, encodeIndexQuery, type IndexQuery } from './index-codec.ts';
import { decodeReadResult, encodeReadQuery } from './queue-codec.ts';
import { decodeState, encodeQuery, hashKey } from './state-codec.ts';

export interface ReplicaView extends Required<Pick<StateSnapshot, 'index' | 'queue' | 'items' | 'release'>> {
  readonly readOwned: (key: string) => Promise<OwnedState>;
}

/** @param getGroup - Returns the store's consensus group, and throws if the store isn't running. */
export async function openReplicaView(
  runtime: Runtime,
  getGroup: () => ConsensusGroup,
): Promise<ReplicaView> {
  const [id, group] = [newMessageId(runtime), getGroup()];
  // Only a local read opens the view, because a read that times out could still be executed later.
  await group.read({ query: encodeIndexQuery({ call: 'status' }), level: 'linearizable' });
  await group.read({ query: encodeIndexQuery({ call: 'openView', id }), level: 'stale' });
  const read = async (query: Uint8Array): Promise<Uint8Array> =>
    getGroup().read({ query: encodeIndexQuery({ call: 'readView', id, query }), level: 'stale' });
  const ask = async <T>(query: IndexQuery): Promise<T> =>
    decodeIndexResult(await read(encodeIndexQuery(query))) as T;
  return {
    readOwned: async (key) => decodeState(await read(encodeQuery({ kind: 'state', key: hashKey(key) }))),
    index: { ...catalogReads(ask), verify: (after) => ask({ call: 'verify', after }) },
    queue: {
      read: async (receiver, options) => decodeReadResult(await read(encodeReadQuery(receiver, options))),
      heads: (after, limit) => ask({ call: 'heads', after, limit }),
    },
    items: { range: (range, options) => ask({ call: 'itemRange', range, options }) },
    async release() {
      // If the group has stopped, its state machine is gone together with the view.
      await group
        .read({ query: encodeIndexQuery({ call: 'closeView', id }), level: 'stale' })
        .catch(() => {});
    },
  };
}
