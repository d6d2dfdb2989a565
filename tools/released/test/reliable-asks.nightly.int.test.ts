// Tests that a released node, which would treat the key as that of a tell, never runs the handler of a reliable ask.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'reliable-asks-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('a released owner rejects a reliable ask, and the error names the cause', async () => {
  const released = await releasedPackages('da64e3d6', folder);
  const [simulation, fabric] = [new Simulation({ seed: 1 }), current.transportMemory.memoryFabric()];
  const createNode = ({ cluster, core }: typeof current, nodeName: string, port: number) =>
    new cluster.ClusterManager({
      clusterName: 'test',
      nodeName,
      port,
      joinAddresses: port === 7_001 ? [] : ['127.0.0.1:7001'],
      logger: core.silentLogger,
      runtime: simulation.runtime(nodeName),
      transport: current.transportMemory.memory({ fabric }),
    });
  const walletOf = ({ core }: typeof current) => core.protocol('wallet', { pay: core.ask<number, number>() });
  const [owner, caller] = [createNode(released, 'owner', 7_001), createNode(current, 'caller', 7_002)];
  let paid = 0;
  owner.entities(released.core.entity(walletOf(released), { on: { pay: (_, cents) => (paid += cents) } }));
  const wallet = caller.entities(walletOf(current)).get('ada');
  for (const node of [owner, caller]) await simulation.settle(node.start());
  await expect(simulation.settle(current.core.reliable(wallet).ask.pay(5))).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    outcome: 'none',
    message: expect.stringContaining('current release'),
  });
  expect(await simulation.settle(wallet.ask.pay(1))).toBe(1);
});
