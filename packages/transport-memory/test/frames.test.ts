import { describe, expect, test } from 'vitest';
import { Network, sendText } from './network.ts';

const frameOverheadBytes = 64;

describe('frames', () => {
  test('frames arrive in order per lane, with higher-priority lanes first', async () => {
    const net = new Network();
    const [a, b] = [await net.start(), await net.start()];
    for (const lane of ['bulk', 'user', 'control'] as const)
      for (const text of ['1', '2']) sendText(a, b, text, lane);
    await net.simulation.advance(10);
    expect(b.seen).toEqual([
      '+a#1',
      'a control: 1',
      'a control: 2',
      'a user: 1',
      'a user: 2',
      'a bulk: 1',
      'a bulk: 2',
    ]);
  });

  test('a full queue rejects a frame, and an empty queue accepts any frame up to frameMaxBytes', async () => {
    const net = new Network();
    const [a, b] = [await net.start({ queueMaxBytes: frameOverheadBytes + 20 }), await net.start()];
    expect(sendText(a, b, 'x'.repeat(20))).toBe(true);
    expect(sendText(a, b, 'y')).toBe(false);
    expect(sendText(a, b, 'z', 'control')).toBe(true);
    await net.simulation.advance(10);
    expect(sendText(a, b, 'y')).toBe(true);
    await net.simulation.advance(10);
    expect(b.seen).toEqual(['+a#1', 'a control: z', `a user: ${'x'.repeat(20)}`, 'a user: y']);
  });

  test('a lane that holds only empty frames is still bounded', async () => {
    const net = new Network();
    const [a, b] = [await net.start({ queueMaxBytes: 10_000 }), await net.start()];
    let taken = 0;
    while (taken < 10_000 && sendText(a, b, '')) taken += 1;
    expect(taken).toBeLessThan(1_000);
  });

  test('sending a frame over frameMaxBytes throws ACTOR_FRAME_TOO_LARGE', async () => {
    const net = new Network();
    const [a, b] = [await net.start({ frameMaxBytes: 4 }), await net.start()];
    expect(() => sendText(a, b, '12345')).toThrow(expect.objectContaining({ code: 'ACTOR_FRAME_TOO_LARGE' }));
    expect(() => a.transport.broadcast(Buffer.alloc(5), 'user')).toThrow(
      expect.objectContaining({ code: 'ACTOR_FRAME_TOO_LARGE' }),
    );
    expect(sendText(a, b, '1234')).toBe(true);
  });

  test('a listener that retains a frame without copying it sees it overwritten', async () => {
    const net = new Network();
    const [a, b] = [await net.start(), await net.start()];
    const kept: Uint8Array[] = [];
    b.transport.receive((_, frame) => kept.push(frame));
    sendText(a, b, 'kept');
    await net.simulation.advance(10);
    expect(kept.map((frame) => [...frame])).toEqual([[0xdd, 0xdd, 0xdd, 0xdd]]);
  });

  test('broadcast reaches every linked peer and no other node', async () => {
    const net = new Network();
    const [a, b, c, d] = [await net.start(), await net.start(), await net.start(), await net.start()];
    sendText(a, b, 'hi');
    sendText(c, a, 'hi');
    await net.simulation.advance(10);
    a.transport.broadcast(Buffer.from('all'), 'user');
    await net.simulation.advance(10);
    expect([b.seen.at(-1), c.seen.at(-1), d.seen.at(-1)]).toEqual(['a user: all', 'a user: all', undefined]);
  });
});

describe('stopping', () => {
  test('stop delivers the accepted frames before the peer sees link-down', async () => {
    const net = new Network();
    const [a, b] = [await net.start(), await net.start()];
    sendText(a, b, 'first');
    await net.simulation.advance(10);
    sendText(a, b, 'last');
    const stopped = a.transport.stop();
    expect(sendText(a, b, 'late')).toBe(false);
    await net.simulation.settle(stopped);
    await net.simulation.advance(10);
    expect(b.seen).toEqual(['+a#1', 'a user: first', 'a user: last', '-a#1']);
    expect(a.seen).toEqual(['+b#1', '-b#1']);
  });

  test('stop gives up at the deadline if the peer does not receive its frames', async () => {
    const net = new Network();
    const [a, b] = [await net.start(), await net.start()];
    sendText(a, b, 'first');
    await net.simulation.advance(10);
    net.simulation.pause('b#1#2', 60_000);
    sendText(a, b, 'last');
    await net.simulation.settle(a.transport.stop({ deadlineMs: 100 }));
    expect(net.simulation.nowMs).toBeLessThan(200);
    expect(a.seen).toEqual(['+b#1', '-b#1']);
  });
});
