// The reads of the replicated state store and of its snapshots, which run on this node's replica. A snapshot is a view
// of that replica, so only opening it needs a quorum.

import type { ConsensusGroup, ReadLevel, Runtime } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import { catalogReads, type StateSnapshot, type StoreReads, toStoredState } from '@actor/core/plugin';
import { decodeIndexResult, encodeIndexQuery, type IndexQuery } from './index-codec.ts';
import { decodeReadResult, encodeReadQuery } from './queue-codec.ts';
import { decodeState, encodeQuery, hashKey } from './state-codec.ts';

export interface ReplicatedReads extends StoreReads, Pick<StateSnapshot, 'read'> {
  readonly ask: <T>(query: IndexQuery, level?: ReadLevel) => Promise<T>;
}

/** @param run - Runs an encoded query, and throws if the store isn't running. */
export function createReads(
  run: (query: Uint8Array, level: ReadLevel) => Promise<Uint8Array>,
): ReplicatedReads {
  const ask = async <T>(query: IndexQuery, level: ReadLevel = 'linearizable'): Promise<T> =>
    decodeIndexResult(await run(encodeIndexQuery(query), level)) as T;
  return {
    ask,
    read: async (key) =>
      toStoredState(
        decodeState(await run(encodeQuery({ kind: 'state', key: hashKey(key) }), 'linearizable')),
      ),
    index: catalogReads(ask),
    queue: {
      read: async (receiver, options) =>
        decodeReadResult(await run(encodeReadQuery(receiver, options), 'linearizable')),
      heads: (after, limit, options) => ask({ call: 'heads', after, limit, options }, 'stale'),
      count: (receiver) => ask({ call: 'messageCount', receiver }, 'stale'),
    },
    items: {
      get: (names) => ask({ call: 'items', names }),
      range: (range, options) => ask({ call: 'itemRange', range, options }),
    },
  };
}

/** @param getGroup - Returns the store's consensus group, and throws if the store isn't running. */
export async function openReplicaView(
  runtime: Runtime,
  getGroup: () => ConsensusGroup,
): Promise<Omit<StateSnapshot, 'store'>> {
  const [id, group] = [newMessageId(runtime), getGroup()];
  // Only a local read opens the view, because a read that times out could still be executed later.
  await group.read({ query: encodeIndexQuery({ call: 'status' }), level: 'linearizable' });
  await group.read({ query: encodeIndexQuery({ call: 'openView', id }), level: 'stale' });
  const { ask, ...reads } = createReads((query) =>
    getGroup().read({ query: encodeIndexQuery({ call: 'readView', id, query }), level: 'stale' }),
  );
  return {
    ...reads,
    index: { ...reads.index, verify: (after) => ask({ call: 'verify', after }) },
    async release() {
      // If the group has stopped, its state machine is gone together with the view.
      await group
        .read({ query: encodeIndexQuery({ call: 'closeView', id }), level: 'stale' })
        .catch(() => {});
    },
  };
}
