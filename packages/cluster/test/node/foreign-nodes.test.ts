import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import type { CompleteConfig } from '../../src/config/config.ts';
import { ForeignNodes } from '../../src/node/foreign-nodes.ts';
import type { Incarnation } from '../../src/node/incarnation.ts';
import { Seeds } from '../../src/node/seeds.ts';

test('a silent foreign node is reported for a minute, however many others are sighted meanwhile', async () => {
  const simulation = new Simulation({ seed: 1 });
  const config = { runtime: simulation.runtime('a'), logger: silentLogger, discoveryIntervalMs: 5_000 };
  const addresses = { connect: () => Promise.reject(new Error('no answer')) };
  const incarnation = { components: { host: { addresses } } };
  const nodes = new ForeignNodes({
    config: () => config as unknown as CompleteConfig,
    seeds: new Seeds([]),
    incarnation: () => incarnation as unknown as Incarnation,
    coordination: () => undefined,
    join: () => Promise.resolve(),
  });
  for (let port = 1; port <= 20; port += 1) {
    nodes.onDialedBy({ nodeId: `b${port}`, incarnation: 1, address: { host: 'b.test', port } });
    await simulation.advance(100);
  }
  await simulation.advance(55_000);
  expect(nodes.nodeIds).toHaveLength(20);
  await simulation.advance(10_000);
  expect(nodes.nodeIds).toEqual([]);
});
