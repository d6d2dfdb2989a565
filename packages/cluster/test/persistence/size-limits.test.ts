// Tests that the size limits of a write mean the same on every store, and that their errors state the size.

import {
  ask,
  collection,
  durable,
  memoryStateStore,
  protocol,
  reliable,
  refuse,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { taggedJsonSize } from '@actor/core/plugin';
import { memoryStorage, raft } from '@actor/raft';
import { describe, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Parts = collection<unknown>('parts');
const file = durable(
  protocol('file', { write: ask<{ state?: unknown; items?: unknown[] }>(), make: ask<number, Uint8Array>() }),
  {
    state: () => ({ content: undefined as unknown }),
    on: {
      write(ctx, { state, items = [] }) {
        if (state !== undefined) ctx.state.content = state;
        items.forEach((item, at) => ctx.collection(Parts).put(`${at}`, item));
      },
      make: (_, length) => new Uint8Array(length),
    },
  },
);

const Post = protocol('post', {
  send: ask<{ lengths: number[] }, void, { no: void }>(),
  /** Its handler uses a refusal that it doesn't declare, which makes the message a dead letter. */
  put: tell<{ data: Uint8Array; isRefused: boolean }>(),
  received: ask<void, number[]>(),
});
const post = durable(Post, {
  state: () => ({ received: [] as number[] }),
  on: {
    send(ctx, { lengths }) {
      for (const length of lengths) ctx.outbox(Post, 'y').tell.put({ data: bytes(length), isRefused: false });
    },
    put(ctx, { data, isRefused }) {
      if (isRefused) throw refuse(Post, 'no');
      ctx.state.received.push(data.length);
    },
    received: (ctx) => ctx.state.received,
  },
});

const jsonStore =
  (valueMaxBytes: number): StateStoreFactory =>
  () =>
    Object.assign(memoryStateStore({ valueMaxBytes })(), { format: 'json' as const, sizeOf: taggedJsonSize });

async function open(store: StateStoreFactory) {
  const world = new World();
  const cluster = await world.start('a', {
    joinAddresses: [],
    consensus: raft({ storage: memoryStorage() }),
    bootstrapExpect: 1,
  });
  const ref = cluster.entities(file, { store, stateLoss: 'accepted', shards: 1 }).get('x');
  /** Resolves with the error that has rejected the call's write, if any. */
  const errorOf = (call: Promise<unknown>): Promise<unknown> =>
    world.simulation.settle(
      call.then(
        () => undefined,
        (error: Error) => error.cause ?? error,
      ),
    );
  return { world, cluster, ref, errorOf };
}

const bytes = (length: number): Uint8Array => new Uint8Array(length);

describe.each([
  ['in memory', memoryStateStore()],
  ['that writes JSON', jsonStore(16 * 1024 * 1024)],
  ['on Raft', replicatedState()],
])('a store %s', (_, store) => {
  test.each<[string, { state?: unknown; items?: unknown[] }]>([
    ['a full state beside a full item', { state: bytes(990_000), items: [bytes(990_000)] }],
    ['many small binary items', { items: Array.from({ length: 450 }, () => bytes(2_000)) }],
    [
      'an item with repeated field names',
      { items: [Array.from({ length: 6_000 }, () => ({ ['f'.repeat(25)]: '\0'.repeat(30) }))] },
    ],
  ])('accepts %s', async (_name, write) => {
    const { ref, errorOf } = await open(store);
    expect(await errorOf(ref.ask.write(write))).toBeUndefined();
  });

  test('rejects items of more than 1 MB, and states their size', async () => {
    const { ref, errorOf } = await open(store);
    expect(await errorOf(ref.ask.write({ items: [bytes(600_000), bytes(600_000)] }))).toMatchObject({
      code: 'ACTOR_STORAGE_FULL',
      message: expect.stringMatching(/1000000 bytes in all, but this one would have 2, with 1200\d{3} bytes/),
    });
  });

  test('limits the binary data of messages to 1 MB', async () => {
    const { world, cluster, errorOf } = await open(store);
    const posts = cluster.entities(post, { store, stateLoss: 'accepted', shards: 1 });
    expect(await errorOf(posts.get('x').ask.send({ lengths: [990_000] }))).toBeUndefined();
    expect(await errorOf(posts.get('x').ask.send({ lengths: [600_000, 600_000] }))).toMatchObject({
      message: expect.stringMatching(/1000000 bytes in all, but this one would have 2, with 1200\d{3} bytes/),
    });
    await world.simulation.advance(100);
    expect(await world.simulation.settle(posts.get('y').ask.received())).toEqual([990_000]);
  });

  test('limits the reply to a reliable ask to 100,000 bytes', async () => {
    const { ref, errorOf } = await open(store);
    expect(await errorOf(reliable(ref).ask.make(99_000))).toBeUndefined();
    expect(await errorOf(reliable(ref).ask.make(101_000))).toMatchObject({
      message: expect.stringMatching(/has 101\d{3} bytes, but only 100000/),
    });
  });
});

test.each([
  ['a state', (length: number) => ({ state: bytes(length) })],
  ['an item', (length: number) => ({ items: [bytes(length)] })],
])(
  'in JSON, %s counts without Base64, and the error states that size, the limit and the option',
  async (_, write) => {
    const { ref, errorOf } = await open(jsonStore(100_000));
    expect(await errorOf(ref.ask.write(write(99_000)))).toBeUndefined();
    expect(await errorOf(ref.ask.write(write(120_000)))).toMatchObject({
      message: expect.stringMatching(/ 100000 bytes.* 120\d{3}.*raise valueMaxBytes/),
    });
  },
);

test.each([
  ['its own', replicatedState()],
  ['another', memoryStateStore()],
])(
  'Raft replaces the largest message with a dead letter if a receiver in %s store refuses it',
  async (_, store) => {
    const { world, cluster, errorOf } = await open(replicatedState());
    const sender = durable(protocol('sender', { send: ask() }), {
      state: () => ({}),
      on: {
        send(ctx) {
          ctx.outbox(Post, 'y').tell.put({ data: bytes(990_000), isRefused: true });
          ctx.outbox(Post, 'y').tell.put({ data: bytes(1), isRefused: false });
        },
      },
    });
    const posts = cluster.entities(post, { store, stateLoss: 'accepted', shards: 1 });
    const senders = cluster.entities(sender, { store: replicatedState(), stateLoss: 'accepted', shards: 1 });
    expect(await errorOf(senders.get('x').ask.send())).toBeUndefined();
    await world.simulation.advance(3_000);
    expect(await world.simulation.settle(posts.get('y').ask.received())).toEqual([1]);
    const { messages } = await world.simulation.settle(
      cluster.askConsole('deadLetters', { store: 'sender@a' }),
    );
    expect(messages).toHaveLength(1);
  },
);

test('the replicated store accepts a state up to a raised valueMaxBytes', async () => {
  const { ref, errorOf } = await open(replicatedState({ valueMaxBytes: 3_000_000 }));
  expect(await errorOf(ref.ask.write({ state: bytes(2_900_000) }))).toBeUndefined();
});
