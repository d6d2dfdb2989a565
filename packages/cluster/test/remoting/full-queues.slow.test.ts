// Tests that a full send queue affects only the calls that fill it, and that streams wait for room.

import { actor, ask, isActorError, protocol, stream, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from './remoting-world.ts';

const limits = { windowMaxBytes: 500_000, frameMaxBytes: 1_000_000 };
const [largeBytes, mediumBytes] = [300_000, 100_000];

const Source = protocol('source', {
  make: ask<number, Uint8Array>(),
  follow: stream<readonly number[], Uint8Array>(),
  take: ask<Uint8Array, number>(),
  stop: tell(),
});

async function open() {
  const world = new World({ limits, conditions: { delayMinMs: 5, delayMeanMs: 5 } });
  const [a, b] = await world.pair();
  const seen = { made: 0, yielded: 0, ended: 0 };
  const source = actor(Source, {
    on: {
      make(_, length) {
        seen.made += 1;
        return new Uint8Array(length);
      },
      async *follow(_, lengths) {
        try {
          for (const length of lengths) {
            seen.yielded += 1;
            yield new Uint8Array(length);
          }
        } finally {
          seen.ended += 1;
        }
      },
      take: (_, { length }) => length,
      stop: (ctx) => ctx.stop(),
    },
  });
  const local = b.system.spawn(source, { name: 'source' });
  const ref = a.system.ref(Source, b.at('source'));
  a.system.spawn(source, { name: 'source' });
  const back = b.system.ref(Source, a.at('source'));
  await world.sim.settle(ref.ask.make(0));
  const codeOf = (error: unknown): unknown => isActorError(error) && error.code;
  const make = (length: number): Promise<unknown> =>
    ref.ask.make(length).then((value) => value.length, codeOf);
  /** Resolves with the length of each value, followed by the code of the stream's error. */
  const follow = async (lengths: readonly number[], signal?: AbortSignal): Promise<unknown[]> => {
    const got: unknown[] = [];
    try {
      for await (const { length } of ref.stream.follow(lengths, { signal })) got.push(length);
    } catch (error) {
      got.push(codeOf(error));
    }
    return got;
  };
  /** Sends a message in the direction of the replies and the streams' values. */
  const upload = (length: number): Promise<unknown> => back.ask.take(new Uint8Array(length)).catch(codeOf);
  return { sim: world.sim, local, seen, make, follow, upload };
}

const times = <T>(count: number, create: () => T): T[] => Array.from({ length: count }, create);

test.each([
  ['large', largeBytes, mediumBytes],
  ['medium', mediumBytes, 100],
])('%s replies that fill the queue are dropped, and a smaller one arrives', async (_, length, smaller) => {
  const { sim, make } = await open();
  const downloads = times(30, () => make(length));
  expect(await sim.settle(make(smaller))).toBe(smaller);
  expect(new Set(await sim.settle(Promise.all(downloads)))).toEqual(
    new Set([length, 'ACTOR_SEND_QUEUE_FULL']),
  );
});

test.each([largeBytes, mediumBytes])(
  'streams with values of %i bytes wait for room, and all end',
  async (length) => {
    const { sim, follow } = await open();
    const lengths = [length, 1, length];
    expect(await sim.settle(Promise.all(times(40, () => follow(lengths))))).toEqual(times(40, () => lengths));
  },
);

test('streams that wait for room leave it to replies and to streams of small values', async () => {
  const { sim, seen, make, follow } = await open();
  const all = Promise.all(times(40, () => follow([largeBytes])));
  await sim.runUntil(() => seen.yielded === 40);
  const small = times(5, () => 2_000);
  expect(await sim.settle(Promise.all([make(largeBytes), follow(small)]))).toEqual([largeBytes, small]);
  expect(seen.ended).toBeLessThan(20);
  await sim.settle(all);
});

test('a value that waits for room arrives before the error that ends its stream', async () => {
  const { sim, local, seen, follow } = await open();
  const all = Promise.all(times(10, () => follow([1, largeBytes, largeBytes, largeBytes])));
  await sim.runUntil(() => seen.yielded >= 20);
  await sim.advance(1);
  local.tell.stop();
  const got = await sim.settle(all);
  expect(got.map((one) => one.at(-1))).toEqual(times(10, () => 'ACTOR_TERMINATED'));
  expect(got.flat().length - 10).toBe(seen.yielded);
});

test('a stream that is cancelled while it waits for room stops its handler', async () => {
  const { sim, seen, make, follow } = await open();
  const controller = new AbortController();
  const all = Promise.all(times(40, () => follow([largeBytes, largeBytes], controller.signal)));
  await sim.runUntil(() => seen.yielded >= 40);
  controller.abort();
  await sim.settle(all);
  expect(await sim.settle(make(largeBytes))).toBe(largeBytes);
  expect([seen.ended, seen.yielded < 50]).toEqual([40, true]);
});

const sizes = [100, mediumBytes, largeBytes];

test.each([largeBytes, mediumBytes])('replies of %i bytes get no message rejected', async (length) => {
  const { sim, seen, make, upload } = await open();
  const downloads = Promise.all(times(30, () => make(length)));
  await sim.runUntil(() => seen.made > 30);
  expect(await sim.settle(Promise.all(sizes.map(upload)))).toEqual(sizes);
  await sim.settle(downloads);
});

test.each([largeBytes, mediumBytes])(
  'streams of %i bytes get no message rejected, and delay none until they end',
  async (length) => {
    const { sim, seen, follow, upload } = await open();
    const all = Promise.all(times(4, () => follow(times(16, () => length))));
    await sim.runUntil(() => seen.yielded > 8);
    expect(await sim.settle(Promise.all(sizes.map(upload)))).toEqual(sizes);
    expect(seen.ended).toBe(0);
    await sim.settle(all);
  },
);

test('medium messages that fill their window are rejected, and others arrive', async () => {
  const { sim, upload } = await open();
  const uploads = times(10, () => upload(mediumBytes));
  expect(await sim.settle(Promise.all([upload(100), upload(largeBytes)]))).toEqual([100, largeBytes]);
  expect(new Set(await sim.settle(Promise.all(uploads)))).toEqual(
    new Set([mediumBytes, 'ACTOR_SEND_QUEUE_FULL']),
  );
  expect(await sim.settle(upload(mediumBytes))).toBe(mediumBytes);
});

test.each([largeBytes, mediumBytes])(
  'a stream gets its turn while replies of %i bytes keep the queue full',
  async (length) => {
    const { sim, seen, make, follow } = await open();
    let isDone = false;
    const download = async (): Promise<void> => {
      for (let round = 0; round < 20; round += 1) if (!isDone) await make(length);
    };
    const count = Math.floor(1_900_000 / length);
    const downloads = Promise.all(times(count, download));
    await sim.runUntil(() => seen.made > count);
    expect(await sim.settle(follow([length, length]))).toEqual([length, length]);
    expect(seen.made).toBeLessThan(10 * count);
    isDone = true;
    await sim.settle(downloads);
  },
);
