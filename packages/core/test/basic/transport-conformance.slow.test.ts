import { describe, test } from 'vitest';
import { basicTransport } from '../../src/plugin/index.ts';
import { simulatedTransports, transportSuite } from '../../src/testkit/index.ts';
import { PacketNetwork } from './packet-network.ts';

describe.each([
  ['a perfect network', {}],
  [
    'a network that loses, duplicates and reorders packets',
    { lossRate: 0.05, duplicationRate: 0.2, jitterMs: 10 },
  ],
])('transport conformance of basicTransport(), over %s', (_, faults) => {
  let seed = 0;
  const suite = transportSuite(async () => {
    const { carrier, simulation } = new PacketNetwork(faults, (seed += 1));
    const limits = { frameMaxBytes: 2 * 1_048_576, queueMaxBytes: 4 * 1_048_576 };
    return simulatedTransports(basicTransport(carrier, limits), simulation);
  }).filter(({ requires }) => requires !== 'headBytes');
  test.each(suite.map((one) => [one.name, one] as const))('%s', (_, one) => one.run());
});
