import { virtualTime } from '@actor/core/testkit';
import { simulatedReplica } from '@actor/storage-lmdb';
import { assert } from 'vitest';
import { limits, pendingMaxBytes, testConformance } from './disk-conformance.ts';
import { RaftNodes } from './raft-nodes.ts';

const options = { ...limits, storage: simulatedReplica({ dir: 'states', pendingMaxBytes }) };

testConformance(async () => {
  const nodes = await RaftNodes.running('abc');
  const [first, ...others] = (await nodes.inOrder()).map((nodeId) => nodes.store(nodeId, options));
  assert(first !== undefined);
  // The group needs a quorum, so start the other stores even if the test doesn't use them.
  for (const other of others) void other.start();
  const stores = [first, ...others].values();
  return {
    ...virtualTime(nodes.simulation),
    make: () => stores.next().value ?? first,
    totalMaxBytes: limits.totalMaxBytes,
    close: () => Promise.resolve(),
  };
}, ['bounded', 'cluster']);
