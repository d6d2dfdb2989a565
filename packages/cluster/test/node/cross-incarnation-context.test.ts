import { silentLogger } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { CrossIncarnationContext } from '../../src/node/cross-incarnation-context.ts';

const createPluginHost = (simulation: Simulation) =>
  pluginHost({
    clusterName: 'test',
    nodeId: 'a',
    listen: { host: 'a.test', port: 1 },
    logger: silentLogger,
    transport: memory({ fabric: memoryFabric() }),
    runtime: simulation.runtime('a'),
  });

test('while a node is between two incarnations, a plugin sees the address of the previous incarnation', async () => {
  const simulation = new Simulation();
  const first = createPluginHost(simulation);
  const crossIncarnation = new CrossIncarnationContext(first.context, new AbortController().signal);
  crossIncarnation.attach(first.context);
  expect(() => crossIncarnation.context.addresses.own()).toThrow('no address until it has started');
  await simulation.settle(first.start());
  const address = crossIncarnation.context.addresses.own();
  crossIncarnation.detach();
  expect(crossIncarnation.context.addresses.own()).toEqual(address);
  await simulation.settle(first.stop());
});
