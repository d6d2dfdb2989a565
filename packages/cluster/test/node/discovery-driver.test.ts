import { type NodeInfo, silentLogger } from '@actor/core';
import { type Discovery } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { DiscoveryDriver } from '../../src/node/discovery-driver.ts';

const nodeInfo = (version: number): NodeInfo => ({
  nodeId: 'a',
  address: { host: 'a', port: 1 },
  incarnation: 1,
  metadata: { version },
});

test('if metadata changes while a node is registering with discovery, the node registers again', async () => {
  const simulation = new Simulation();
  const registered: unknown[] = [];
  let finishRegistration = (): void => {};
  const driver = new DiscoveryDriver({
    createPlugin: () =>
      ({
        start: async () => {},
        register: async ({ metadata }: NodeInfo) => {
          registered.push(metadata?.['version']);
          await new Promise<void>((resolve) => (finishRegistration = resolve));
        },
      }) as unknown as Discovery,
    timing: { discoveryIntervalMs: 1_000 },
    runtime: simulation.runtime('a'),
    logger: silentLogger,
    signal: new AbortController().signal,
  });
  const first = driver.register(nodeInfo(1));
  await simulation.advance(1);
  driver.markRegistrationStale();
  finishRegistration();
  await simulation.settle(first);
  const second = driver.register(nodeInfo(2));
  await simulation.advance(1);
  finishRegistration();
  await simulation.settle(second);
  expect(registered).toEqual([1, 2]);
});
