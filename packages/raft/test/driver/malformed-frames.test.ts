import type { Channel, Lane } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { World } from './world.ts';

const channels: readonly (readonly [string, Lane])[] = [
  ['raft-founding', 'control'],
  ['raft', 'control'],
  ['raft-entries', 'user'],
  ['raft-calls', 'user'],
  ['raft-snapshots', 'bulk'],
];

/** Returns random bytes that sometimes start like a valid frame. */
function garbage(random: RandomStream): Uint8Array {
  const bytes = random.bytes(random.below(120));
  // Start with the header of an RPC request for a known method, or of a frame with the right version.
  if (random.chance(0.5))
    bytes.set([random.below(3), 0, 0, 0, random.below(9), random.below(4)].slice(0, bytes.length));
  if (random.chance(0.2))
    return Buffer.from(JSON.stringify({ kind: 'chosen', charter: { clusterId: 7 }, group: 1, id: 1 }));
  return bytes;
}

test('a node keeps working when a peer sends malformed frames on every Raft channel', async () => {
  const world = await World.running('abc');
  const { host } = world.make('x');
  await world.settle(host.start());
  const open: Channel[] = channels.map(([name, lane]) => host.context.channel(name, lane));
  const random = world.simulation.random('garbage');
  for (const name of 'abc') {
    await world.settle(host.addresses.connect(world.addressOf(name)));
    for (let n = 0; n < 60; n += 1) for (const channel of open) channel.send(name, garbage(random));
  }
  await world.simulation.advance(1_000);
  expect(await world.propose('a', 'one')).toBe('1');
  for (const name of 'abc') expect(world.node(name).raft.status()).not.toBe('stopped');
});
