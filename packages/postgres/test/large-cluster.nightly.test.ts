import { expect, test } from 'vitest';

import { isFullSizeOn } from '../../testkit/test/rotation.mjs';
import { startLargeCluster } from './large-cluster.ts';

const nodeCount = isFullSizeOn('Thursday') ? 100 : 40;

test(`${nodeCount} nodes that start at once form a cluster, and an idle follower does as little as among ten`, async () => {
  const small = await (await startLargeCluster(10)).countIdleWork();
  const { startMs, warnings, countIdleWork } = await startLargeCluster(nodeCount);
  expect(startMs).toBeLessThan(10_000);
  const large = await countIdleWork();
  for (const [name, count] of Object.entries(small)) expect(large[name], name).toBeLessThan(1.2 * count);
  expect(warnings).toEqual([]);
}, 600_000);
