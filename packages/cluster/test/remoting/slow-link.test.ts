// Tests that batches which are only waiting on a slow link are not sent again.

import { actor, ask, protocol } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { frameHeaderBytes } from '../../src/codec/wire.ts';
import { World } from './remoting-world.ts';

const Sink = protocol('sink', { take: ask<Uint8Array, number>() });
const sink = actor(Sink, { on: { take: (_ctx, bytes) => bytes.length } });

async function slowPair() {
  const world = new World({ conditions: { delayMinMs: 150, bandwidthBytesPerMs: 150 } });
  const [a, b] = [await world.start('a'), await world.start('b')];
  world.meet(a, b);
  b.system.spawn(sink, { name: 'sink' });
  await world.sim.advance(2_000);
  const ref = a.system.ref(Sink, b.at('sink'));
  const send = (size: number) => ref.ask.take(new Uint8Array(size), { timeoutMs: 60_000 });
  const spy = vi.spyOn(a.host.transport, 'send');
  return { world, send, frames: () => spy.mock.calls.map(([, frame]) => frame) };
}

test.each([
  [10, 200_000],
  [1, 2_000_000],
  [200, 10_000],
])('a slow link carries %i messages of %i bytes once, and is free afterwards', async (count, size) => {
  const { world, send, frames } = await slowPair();
  await world.sim.settle(Promise.all(Array.from({ length: count }, () => send(size))));
  const startMs = world.sim.nowMs;
  await world.sim.settle(send(1));
  expect(world.sim.nowMs - startMs).toBeLessThan(500);
  const sentBytes = frames().reduce((sum, frame) => sum + frame.length, 0);
  expect(sentBytes / (count * size)).toBeLessThan(1.05);
});

test('an acknowledgement is only a header once both ends have the handshake', async () => {
  const { world, send, frames } = await slowPair();
  await world.sim.settle(send(1));
  await world.sim.advance(2_000);
  expect(frames().at(-1)).toHaveLength('\x06actors'.length + frameHeaderBytes);
});
