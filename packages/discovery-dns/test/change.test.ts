import { expect, test } from 'vitest';
import { byAddress, scene, timing } from './scripted.ts';

test('a limit changes while the node runs, and the name does not', async () => {
  const { simulation, resolver, discovery } = scene(byAddress);
  resolver.v4 = ['10.0.0.1', '10.0.0.2'].map((address) => ({ address, ttlMs: 0 }));
  const change = (options: Record<string, unknown>): void =>
    discovery.prepareChange({ options, timing, agreed: {} })();
  expect(() => change({ recordsMax: 1, name: 'other' })).toThrow('discovery.name can’t change');
  expect(await simulation.settle(discovery.discover())).toHaveLength(2);
  change({ recordsMax: 1 });
  expect(await simulation.settle(discovery.discover())).toHaveLength(1);
});
