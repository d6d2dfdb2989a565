// Tests that segments which are only waiting in a slow carrier are not sent again.
import { expect, test } from 'vitest';
import { decodePacket } from '../../src/basic/packets.ts';
import { type NodeOptions, PacketNetwork } from './packet-network.ts';

const timing = { retryDelayMs: 200 };

test('a carrier of 50 kB per second carries each segment once', async () => {
  const network = new PacketNetwork();
  const { simulation } = network;
  let [freeAtMs, sentBytes] = [0, 0];
  const override: NodeOptions['override'] = (carrier) => ({
    send(to, packet) {
      sentBytes += packet.length;
      freeAtMs = Math.max(freeAtMs, simulation.nowMs) + packet.length / 50;
      simulation.after(freeAtMs - simulation.nowMs, () => void carrier.send(to, packet));
    },
  });
  const [a, b] = [await network.start('a', { timing, override }), await network.start('b', { timing })];
  a.send('b', 'first');
  await simulation.advance(1_000);
  a.send('b', 'x'.repeat(500_000));
  await simulation.advance(12_000);
  expect(b.frames).toHaveLength(2);
  expect(sentBytes / 500_000).toBeLessThan(1.05);
});

test('a node that is too old to send probe bits still exchanges small frames, so that it can be refused', async () => {
  const network = new PacketNetwork({ lossRate: 0.2 });
  const override: NodeOptions['override'] = (carrier) => ({
    send: (to, packet) =>
      carrier.send(to, decodePacket(packet).kind === 'data' ? packet.slice(0, -1) : packet),
  });
  const a = await network.start('a', { timing, override });
  const b = await network.start('b', { timing, override });
  a.send('b', 'handshake');
  await network.simulation.advance(10_000);
  expect(b.frames).toHaveLength(1);
});
