// Tests that a node whose consensus can't guarantee a single owner rejects workflows.

import { ClusterManager } from '@actor/cluster';
import { memoryStateStore } from '@actor/core';
import { basicConsensus } from '@actor/core/plugin';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { Job } from './world.ts';

test('a node with a basic consensus rejects every workflow with the reason, and starts no actor for it', async () => {
  const consensus = basicConsensus(() => expect.unreachable('the node is not started'));
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    logLevel: 'silent',
    transport,
    consensus,
  });
  const job = workflow(Job, async () => 'done');
  for (let attempt = 0; attempt < 2; attempt += 1)
    expect(() => workflows(cluster, job, { store: memoryStateStore(), stateLoss: 'accepted' })).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        message: expect.stringMatching(
          /^basicConsensus\(\) has no ordered log, .* keep a workflow from running on two nodes/,
        ),
        details: { path: 'consensus' },
      }),
    );
  expect(cluster.system.inspect().protocols).toEqual([]);
  await cluster.stop();
});
