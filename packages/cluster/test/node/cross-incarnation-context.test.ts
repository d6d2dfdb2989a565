import { silentLogger } from '@actor/core';
import { pluginHost } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { Handshakes } from '../../src/clustering/remoting/handshakes.ts';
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
  const context = { ...first.context, handshakes: new Handshakes() };
  const crossIncarnation = new CrossIncarnationContext(context, new AbortController().signal);
  crossIncarnation.attach(context);
  expect(() => crossIncarnation.context.addresses.own()).toThrow('no address until it has started');
  await simulation.settle(first.start());
  const address = crossIncarnation.context.addresses.own();
  crossIncarnation.detach();
  expect(crossIncarnation.context.addresses.own()).toEqual(address);
  await simulation.settle(first.stop());
});

test('a channel has its sizes also between two incarnations, whenever it was opened', () => {
  const context = { ...createPluginHost(new Simulation()).context, handshakes: new Handshakes() };
  const crossIncarnation = new CrossIncarnationContext(context, new AbortController().signal);
  crossIncarnation.attach(context);
  const early = crossIncarnation.context.channel('early', 'control');
  crossIncarnation.detach();
  const late = crossIncarnation.context.channel('late', 'control');
  const sizesOf = ({ frameMaxBytes, headBytes }: typeof early) => ({ frameMaxBytes, headBytes });
  expect([early, late].map(sizesOf)).toEqual(
    ['early', 'late'].map((name) => sizesOf(context.channel(name, 'control'))),
  );
});
