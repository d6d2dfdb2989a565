import { actor, ask, protocol } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { PayloadPool, pooledMaxBytes } from '../../src/clustering/remoting/outbound-payloads.ts';
import { World } from './remoting-world.ts';

const Sink = protocol('sink', { last: ask<Uint8Array, number | undefined>() });

async function connect() {
  const world = new World();
  const [a, b] = await world.pair();
  b.system.spawn(actor(Sink, { on: { last: (_ctx, bytes) => bytes.at(-1) } }), { name: 'sink' });
  const sink = a.system.ref(Sink, b.at('sink'));
  const { mock } = vi.spyOn(a.host.context.channel('actors', 'user'), 'sendInPlace');
  return {
    world,
    send: (fill: number) => sink.ask.last(new Uint8Array(65_536 - fill).fill(fill)),
    bufferCount: () => new Set(mock.calls.flatMap(([, , tail]) => tail?.buffer ?? [])).size,
  };
}

test('the buffer of a binary payload is reused after its acknowledgement, until the session is idle', async () => {
  const { world, send, bufferCount } = await connect();
  for (const fills of [
    [1, 2],
    [3, 4],
  ])
    expect(await world.sim.settle(Promise.all(fills.map(send)))).toEqual(fills);
  expect(bufferCount()).toBe(2);
  await world.sim.advance(1_000);
  await world.sim.settle(send(5));
  expect(bufferCount()).toBe(3);
});

test('the buffer of a retransmitted payload is not reused', async () => {
  const { world, send, bufferCount } = await connect();
  const heal = world.network.partition(['a'], ['b']);
  const reply = send(1);
  await world.sim.advance(300);
  heal();
  expect(await world.sim.settle(reply)).toBe(1);
  await world.sim.settle(send(2));
  expect(bufferCount()).toBe(2);
});

test('the pool drops the buffers that exceed its limit', () => {
  const pool = new PayloadPool();
  const copyThree = (): Uint8Array[] => [1, 2, 3].map(() => pool.copy(new Uint8Array(pooledMaxBytes / 2)));
  const first = copyThree();
  for (const copy of first) pool.recycle(copy);
  expect(new Set([...first, ...copyThree()].map(({ buffer }) => buffer)).size).toBe(4);
});
