// Tests a node with `metadata.voter: false` in a cluster whose leader is of a release that doesn't know the key.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { type Logger, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

test('a released leader promotes permanent observers, which warn, and a current leader demotes them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'released-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const released = await releasedPackages('0b41224a', folder);
  const simulation = new Simulation({ seed: 1 });
  const fabric = memoryFabric();
  const nodes = new Map<string, ClusterManager>();
  const warnings: unknown[] = [];
  const warn = (...args: readonly unknown[]): void => void warnings.push(args.at(-1));
  const logger: Logger = { ...silentLogger, warn, child: () => logger };
  const start = async (packages: typeof current, names: string): Promise<void> => {
    for (const name of names) {
      const node = new packages.cluster.ClusterManager({
        clusterName: 'shop',
        nodeName: name,
        host: name,
        port: 1,
        runtime: simulation.runtime(name),
        logger,
        transport: memory({ fabric }),
        consensus: packages.raft.raft(),
        joinAddresses: ['a:1', 'b:1', 'c:1'],
        bootstrapExpect: 3,
        metadata: { voter: !'xy'.includes(name) },
      });
      nodes.set(name, node);
      await simulation.settle(node.start());
    }
  };
  const untilVotersAre = (names: string): Promise<void> =>
    simulation.runUntil(
      () =>
        nodes.get('x')?.inspect().groups[0]?.voters.toSorted().join('') === names &&
        [...nodes.values()].every((node) => node.health().ready),
    );

  await start(current, 'xy');
  await start(released, 'abc');
  await untilVotersAre('abcxy');
  await simulation.advance(1_000);
  expect(warnings).toContainEqual(expect.stringContaining('is a voter although metadata.voter is false'));

  for (const name of 'abc') {
    await simulation.settle((nodes.get(name) as ClusterManager).stop());
    simulation.kill(name);
    await start(current, name);
    await simulation.runUntil(() => nodes.get(name)?.health().ready === true);
  }
  await untilVotersAre('abc');
  await simulation.settle(Promise.all([...nodes.values()].map((node) => node.stop())));
});
