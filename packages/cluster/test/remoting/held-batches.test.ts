import { actor, protocol, tell } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { World } from './remoting-world.ts';

const Box = protocol('box', { put: tell<string>() });

test('a full batch waits for the end of the turn, but a long burst is sent before that', async () => {
  const world = new World();
  const [a, b] = await world.pair();
  const put = vi.fn<() => void>();
  b.system.spawn(actor(Box, { on: { put } }), { name: 'box' });
  const box = a.system.ref(Box, b.at('box'));
  const send = vi.spyOn(a.host.context.channel('actors', 'user'), 'sendInPlace');
  const fullBatch = 'x'.repeat(9_000);
  box.tell.put(fullBatch);
  expect(send).not.toHaveBeenCalled();
  await world.sim.runUntil(() => put.mock.calls.length === 1);
  send.mockClear();
  for (let count = 0; count < 5; count += 1) box.tell.put(fullBatch);
  expect(send).toHaveBeenCalledTimes(4);
  await world.sim.runUntil(() => put.mock.calls.length === 6);
});
