import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type NodeAddress, systemRuntime } from '@actor/core';
import { pluginHost, type PluginHost } from '@actor/core/plugin';
import { type ConsensusFixture, consensusSuite, realTime } from '@actor/core/testkit';
import { tcp } from '@actor/transport-tcp';
import { describe, test } from 'vitest';
import { fileStorage, raft } from '../src/index.ts';

const timing = { discoveryIntervalMs: 200 };

async function fixture(): Promise<ConsensusFixture> {
  const root = await mkdtemp(join(tmpdir(), 'actor-raft-'));
  const hosts: PluginHost[] = [];
  const addresses: NodeAddress[] = [];
  return {
    ...realTime(systemRuntime()),
    make: async (nodeId, machine) => {
      const host = pluginHost({ nodeId, clusterName: 'test', transport: tcp({ insecure: true }), timing });
      hosts.push(host);
      await host.start();
      addresses.push(host.address());
      const storage = fileStorage({ dir: `${root}/${nodeId}`, segmentBytes: 1_048_576 });
      const context = { ...host.context, machine, candidates: () => addresses, bootstrapExpect: 2 };
      return raft({ storage, bootstrapSettleMs: 50 })(context);
    },
    close: async () => {
      await Promise.all(hosts.map((host) => host.stop({ deadlineMs: 100 })));
      await rm(root, { recursive: true });
    },
  };
}

// The key-value example covers killing a real process.
describe('consensus conformance, over TCP and on the real disk', () => {
  for (const c of consensusSuite(fixture).filter(({ requires }) => requires !== 'crashes'))
    test(c.name, () => c.run());
});
