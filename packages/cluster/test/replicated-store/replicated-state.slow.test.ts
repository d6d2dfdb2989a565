import { stateStoreSuite, virtualTime } from '@actor/core/testkit';
import { assert, describe, test } from 'vitest';
import { RaftNodes } from './raft-nodes.ts';

const totalMaxBytes = 1_000_000;

describe.each(['a', 'abc'])('state store conformance, replicated on the nodes %s', (names) => {
  const suite = stateStoreSuite(async () => {
    const nodes = await RaftNodes.running(names);
    const limits = { valueMaxBytes: 100_000, totalMaxBytes };
    const [first, ...others] = (await nodes.inOrder()).map((nodeId) => nodes.store(nodeId, limits));
    assert(first !== undefined);
    // The group needs a quorum, so start the other stores even if the test doesn't use them.
    for (const other of others) void other.start();
    const stores = [first, ...others].values();
    return {
      ...virtualTime(nodes.simulation),
      make: () => stores.next().value ?? first,
      totalMaxBytes,
      close: () => Promise.resolve(),
    };
  });
  const can: readonly (string | undefined)[] = [undefined, 'bounded', names.length > 1 ? 'cluster' : ''];
  for (const c of suite.filter(({ requires }) => can.includes(requires))) test(c.name, () => c.run());
});
