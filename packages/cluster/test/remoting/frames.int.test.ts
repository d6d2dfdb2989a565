import { actor, ask, protocol, silentLogger, systemRuntime } from '@actor/core';
import { type Transport, type TransportContext } from '@actor/core/plugin';
import { tcp } from '@actor/transport-tcp';
import { expect, test, vi } from 'vitest';
import { ClusterManager } from '../../src/index.ts';

const Box = protocol('box', { echo: ask<number, number>() });
const box = actor(Box, {
  on: {
    async echo(_ctx, value) {
      for (let i = 0; i < value; i += 1) await Promise.resolve();
      return value;
    },
  },
});

test('replies of async handlers that finish in one event loop turn are batched into few frames', async () => {
  let frames = 0;
  const counted = (context: TransportContext): Transport => {
    const transport = tcp({ secret: 'a secret of sixteen bytes or more' })(context);
    const send = transport.sendInPlace?.bind(transport);
    if (send === undefined) throw new Error('The transport copies frames.');
    return Object.assign(transport, {
      sendInPlace: (...args: Parameters<typeof send>) => {
        if (args[3] === 'user') frames += 1;
        return send(...args);
      },
    });
  };
  const base = { clusterName: 'test', logger: silentLogger };
  // A turn ends by the clock, so the clock stands still while the frames are counted.
  const runtime = systemRuntime();
  await using one = new ClusterManager({ ...base, nodeName: 'one', transport: counted, runtime });
  await one.start();
  const values = Array.from({ length: 30 }, (_, value) => value);
  for (const value of values) one.registerActor(box, { name: `box-${value}` });
  await using two = new ClusterManager({
    ...base,
    nodeName: 'two',
    transport: tcp({ secret: 'a secret of sixteen bytes or more' }),
    joinAddresses: [one.address],
  });
  await two.start();
  const boxes = values.map((value) => two.ref(Box, `${one.address}/box-${value}`));
  const all = (): Promise<number[]> => Promise.all(boxes.map((ref, value) => ref.ask.echo(value)));
  expect(await all()).toEqual(values);
  frames = 0;
  const nowMs = runtime.monotonicMs();
  const clock = vi.spyOn(runtime, 'monotonicMs').mockReturnValue(nowMs);
  expect(await all().finally(() => clock.mockRestore())).toEqual(values);
  expect(frames).toBeLessThan(4);
});

test('binary payloads stay intact although the memory of their frames is released', async () => {
  const Mirror = protocol('mirror', { echo: ask<Uint8Array, Uint8Array>() });
  let releasedBytes = 0;
  const transport = (context: TransportContext): Transport => {
    const inner = tcp({ secret: 'a secret of sixteen bytes or more' })(context);
    const release = inner.releaseFrame?.bind(inner);
    return Object.assign(inner, {
      releaseFrame(bytes: Uint8Array) {
        releasedBytes += bytes.length;
        // Erase the bytes first, because Node.js 20 can't free them.
        release?.(bytes.fill(0));
      },
    });
  };
  const base = { clusterName: 'test', logger: silentLogger, transport };
  await using one = new ClusterManager({ ...base, nodeName: 'one' });
  await one.start();
  one.registerActor(actor(Mirror, { on: { echo: (_ctx, bytes) => bytes } }), { name: 'mirror' });
  await using two = new ClusterManager({ ...base, nodeName: 'two', joinAddresses: [one.address] });
  await two.start();
  const mirror = two.ref(Mirror, `${one.address}/mirror`);
  for (const round of [10, 20, 30]) {
    const sent = [65_536, 10, 65_000, 600_000, 20_000].map((size, at) => Buffer.alloc(size, round + at));
    const replies = await Promise.all(sent.map((bytes) => mirror.ask.echo(bytes)));
    expect(Buffer.concat(replies).equals(Buffer.concat(sent))).toBe(true);
  }
  expect(releasedBytes).toBeGreaterThan(6 * 65_536);
});
