import { describe, test } from 'vitest';
import type { NodeAddress } from '@actor/core';
import { membershipSuite, simulatedMembers } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { seeds } from '../../testkit/test/seeds.ts';
import { gossip, Keyring, type GossipOptions } from '../src/index.ts';

const ways: readonly [string, GossipOptions][] = [
  ['over the transport', {}],
  ['over UDP', { udp: new Keyring('a secret of all these nodes') }],
];
const runs = ways.flatMap(([way, options]) =>
  seeds({ first: 1, count: 3, always: 1 }).map((seed) => ({ way, options, seed })),
);

describe.each(runs)('membership conformance $way, seed $seed', ({ options, seed }) => {
  const suite = membershipSuite(() => {
    const fabric = memoryFabric();
    const crash = (address: NodeAddress): void => void fabric.crash(address);
    const medium = { transport: memory({ fabric }), crash };
    return Promise.resolve(simulatedMembers({ membership: gossip(options), ...medium, seed }));
  });
  for (const c of suite) test(c.name, () => c.run());
});
