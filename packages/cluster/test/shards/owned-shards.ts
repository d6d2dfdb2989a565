// Builds the shards of a node whose ownership a test controls.

import { ShardSet } from '../../src/entity-engine/shards/shard-set.ts';

export interface TestOwnership {
  isHeld: boolean;
  epoch: number | undefined;
  isHere?: boolean;
}

/** Returns shards that all follow `ownership`, which the test may change. */
export function ownedShards(ownership: TestOwnership = { isHeld: true, epoch: 1 }): ShardSet {
  return new ShardSet('test', {
    get isHeld() {
      return ownership.isHeld;
    },
    ownerOf: () => {
      const { epoch, isHere = true } = ownership;
      return { nodeId: 'a', origin: '', epoch, isHere, isLeaving: false };
    },
  });
}
