// Tests that large payloads are sent in parts, which lets unrelated small messages overtake them without
// changing any ordering or delivery guarantee.

import { actor, ask, protocol, stream, tell } from '@actor/core';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { InboundParts } from '../../src/clustering/remoting/payload-parts.ts';
import { failureOf, type NodeOptions, type TestNode, World, type WorldOptions } from './remoting-world.ts';

const large = 1_000_000;

const Box = protocol('box', {
  put: tell<{ from: string; number: number; bytes: Uint8Array | string }>(),
  length: ask<{ text: string }, number>(),
  make: ask<number, string>(),
  chunks: stream<readonly number[], string>(),
  watch: tell<string>(),
});

/** Spawns box actors on the node and returns a log of their messages, as `box: sender number length`. */
function boxesOn(node: TestNode, ...names: readonly string[]): string[] {
  const got: string[] = [];
  for (const name of names) {
    const box = actor(Box, {
      on: {
        put: (_ctx, { from, number, bytes }) => void got.push(`${name}: ${from} ${number} ${bytes.length}`),
        length: (_ctx, { text }) => text.length,
        make: (_ctx, length) => 'x'.repeat(length),
        async *chunks(_ctx, lengths) {
          for (const length of lengths) yield 'x'.repeat(length);
        },
        watch: (ctx, address) => ctx.watch(node.system.ref(Box, address)),
      },
      onTerminated: (_ctx, ref) => void got.push(`${name}: ${ref.path} has ended`),
    });
    node.system.spawn(box, { name });
  }
  return got;
}

async function pair(options: WorldOptions = {}, ofB: NodeOptions = {}) {
  const world = new World({ conditions: { delayMeanMs: 1 }, ...options });
  const [a, b] = [await world.start('a'), await world.start('b', 1, undefined, ofB)];
  world.meet(a, b);
  await world.sim.advance(50);
  return { world, a, b };
}

describe('a large message', () => {
  test.each([
    ['bytes', new Uint8Array(10 * large)],
    ['text', 'x'.repeat(10 * large)],
  ])('a large message of %s does not delay or reject messages to other actors', async (_, bytes) => {
    const { world, a, b } = await pair();
    const got = boxesOn(b, 'x', 'y');
    const [x, y] = ['x', 'y'].map((name) => a.system.ref(Box, b.at(name)));
    x?.tell.put({ from: '', number: 1, bytes });
    await world.sim.advance(2);
    expect(y?.tell.put({ from: '', number: 2, bytes: 'small' })).toBe('accepted');
    await world.sim.runUntil(() => got.length === 2);
    expect(got).toEqual(['y:  2 5', `x:  1 ${10 * large}`]);
  });

  test('a large message arrives before the sender’s later messages and before its termination', async () => {
    const { world, a, b } = await pair();
    const got = boxesOn(b, 'x');
    const Sender = protocol('sender', { go: tell() });
    const sender = actor(Sender, {
      on: {
        go(ctx) {
          const x = a.system.ref(Box, b.at('x'));
          x.tell.put({ from: 's', number: 1, bytes: new Uint8Array(large) });
          x.tell.put({ from: 's', number: 2, bytes: 'small' });
          ctx.stop();
        },
      },
    });
    const ref = a.system.spawn(sender, { name: 's' });
    b.system.ref(Box, b.at('x')).tell.watch(a.at('s'));
    await world.sim.advance(50);
    ref.tell.go();
    await world.sim.runUntil(() => got.length === 3);
    expect(got).toEqual([`x: s 1 ${large}`, 'x: s 2 5', 'x: s has ended']);
  });

  test('a large message is rejected when too many others are queued, but a small one is accepted', async () => {
    const { world, a, b } = await pair();
    const got = boxesOn(b, 'x');
    const x = a.system.ref(Box, b.at('x'));
    const results = Array.from({ length: 12 }, (_each, number) =>
      x.tell.put({ from: '', number, bytes: new Uint8Array(large) }),
    );
    expect([results.filter((result) => result === 'accepted').length, results.at(-1)]).toEqual([
      8,
      'rejected',
    ]);
    expect(x.tell.put({ from: '', number: 12, bytes: 'small' })).toBe('accepted');
    await world.sim.runUntil(() => got.length === 9);
    expect(world.unaccounted()).toBe(0);
  });
});

describe('payload reassembly', () => {
  test('the receiver rejects unexpected payload fragments, and limits the number of incomplete payloads', () => {
    const parts = new InboundParts();
    expect(() => parts.add(new Uint8Array(1))).toThrow('a part that belongs to no payload');
    parts.expectPayload('x', 10, () => {});
    expect(() => parts.add(new Uint8Array(11))).toThrow('a part that belongs to no payload');
    expect(() => parts.add(new Uint8Array(0))).toThrow('a part that belongs to no payload');
    expect(() => {
      for (let count = 0; count < 100_000; count += 1) parts.expectPayload('x', 10, () => {});
    }).toThrow('too many payloads');
  });

  test('at most 10,000 messages wait behind an incomplete payload', () => {
    const parts = new InboundParts();
    parts.expectPayload('x', 1, () => {});
    const ran: number[] = [];
    for (let count = 0; !parts.isFull; count += 1) parts.runInOrder('x', () => void ran.push(count));
    parts.add(new Uint8Array(1));
    expect([ran.length, ran.at(-1), parts.isFull]).toEqual([10_000, 9_999, false]);
  });
});

describe('a large reply', () => {
  test('a large reply does not delay the replies to other asks', async () => {
    const { world, a, b } = await pair();
    boxesOn(b, 'x', 'y');
    const order: string[] = [];
    const make = (name: string, length: number): Promise<void> =>
      a.system
        .ref(Box, b.at(name))
        .ask.make(length)
        .then((text) => void order.push(`${name} ${text.length}`));
    await world.sim.settle(Promise.all([make('x', 10 * large), make('y', 3)]));
    expect(order).toEqual(['y 3', `x ${10 * large}`]);
  });

  test('large stream values stay in order with the small ones', async () => {
    const { world, a, b } = await pair();
    boxesOn(b, 'x');
    const lengths = [1, large, 2, 3, large, large, 4];
    const read = async (): Promise<number[]> => {
      const got: number[] = [];
      for await (const { length } of a.system.ref(Box, b.at('x')).stream.chunks(lengths)) got.push(length);
      return got;
    };
    expect(await world.sim.settle(read())).toEqual(lengths);
  });
});

test('an ask that times out while its payload is in flight never runs, and is counted as undelivered', async () => {
  const { world, a, b } = await pair({ conditions: { delayMeanMs: 20 } });
  boxesOn(b, 'x');
  const x = a.system.ref(Box, b.at('x'));
  for (const timeoutMs of [1, 30, 60]) {
    const error = await world.sim.settle(
      failureOf(x.ask.length({ text: 'x'.repeat(8 * large) }, { timeoutMs })),
    );
    expect(error).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
    await world.sim.advance(10_000);
    expect(world.unaccounted()).toBe(0);
  }
  expect(b.system.stats().processed).toBe(0);
  expect(await world.sim.settle(x.ask.length({ text: 'again' }))).toBe(5);
});

test('large messages in flight are reported when the peer is lost', async () => {
  const { world, a, b } = await pair();
  boxesOn(b, 'x');
  const x = a.system.ref(Box, b.at('x'));
  for (const bytes of [new Uint8Array(5 * large), 'small', new Uint8Array(2 * large)])
    x.tell.put({ from: '', number: 1, bytes });
  const lost = failureOf(x.ask.length({ text: 'x'.repeat(300_000) }));
  await world.sim.advance(3);
  world.part(a, b);
  expect(await world.sim.settle(lost)).toMatchObject({ code: 'ACTOR_LINK_LOST' });
  await world.sim.advance(100);
  expect(world.unaccounted()).toBe(0);
});

test('messages of mixed sizes arrive once and in order over a network that loses and duplicates frames', async () => {
  const message = fc.record({
    sender: fc.constantFrom('s', 't'),
    box: fc.constantFrom('x', 'y'),
    bytes: fc.constantFrom(1, 1, 1, 10_000, 262_144, 400_000),
    pauseMs: fc.constantFrom(0, 0, 0, 1, 10),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(message, { maxLength: 30 }), fc.nat(), async (messages, seed) => {
      const conditions = { delayMeanMs: 2, lossRate: 0.05, duplicationRate: 0.05, reorderRate: 0.05 };
      const { world, a, b } = await pair({ seed, conditions });
      const got = boxesOn(b, 'x', 'y');
      const Sender = protocol('sender', { say: tell<{ box: string; number: number; bytes: number }>() });
      const senders = new Map(
        ['s', 't'].map((from) => {
          const say = (
            _ctx: unknown,
            { box, number, bytes }: { box: string; number: number; bytes: number },
          ) => void a.system.ref(Box, b.at(box)).tell.put({ from, number, bytes: 'x'.repeat(bytes) });
          return [from, a.system.spawn(actor(Sender, { on: { say } }), { name: from })] as const;
        }),
      );
      const expected = new Map<string, string[]>();
      for (const [number, { sender, box, bytes, pauseMs }] of messages.entries()) {
        senders.get(sender)?.tell.say({ box, number, bytes });
        const key = `${box}: ${sender}`;
        expected.set(key, [...(expected.get(key) ?? []), `${key} ${number} ${bytes}`]);
        await world.sim.advance(pauseMs);
      }
      await world.sim.runUntil(() => got.length === messages.length, { withinMs: 600_000 });
      for (const [key, ofPair] of expected)
        expect(got.filter((each) => each.startsWith(key))).toEqual(ofPair);
      expect(world.unaccounted()).toBe(0);
    }),
    { numRuns: 40, endOnFailure: true },
  );
});
