import { actor, ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from './remoting-world.ts';

const Room = protocol('room', { echo: ask<unknown, readonly [name: string, value: unknown]>() });
const room = (name: string) => actor(Room, { on: { echo: (_ctx, value) => [name, value] as const } });

test('actor names that differ only in a lone surrogate reach different actors', async () => {
  const world = new World();
  const [a, b] = await world.pair();
  const names = ['party\ud83c', 'party\ud83d', 'party\ufffd', 'party\uffffd83c'];
  for (const name of names) b.system.spawn(room(name), { name });
  for (const name of names)
    expect(await world.sim.settle(a.system.ref(Room, b.at(name)).ask.echo(1))).toEqual([name, 1]);
});

test.each([100, 10_000, 300_000])(
  'a buffer of %i bytes may be reused as soon as it is sent',
  async (length) => {
    const world = new World();
    // The handshake with a peer that takes smaller frames moves the first message to another session.
    const [a, b] = [
      await world.start('a'),
      await world.start('b', 1, undefined, { limits: { frameMaxBytes: 8 * 2 ** 20 } }),
    ];
    b.system.spawn(room('b'), { name: 'room' });
    world.meet(a, b);
    const bytes = new Uint8Array(length);
    for (const content of [1, 2]) {
      const answer = a.system.ref(Room, b.at('room')).ask.echo(bytes.fill(content));
      bytes.fill(0);
      const [, arrived] = await world.sim.settle(answer);
      expect(Buffer.compare(arrived as Uint8Array, Buffer.alloc(length, content))).toBe(0);
    }
  },
);
