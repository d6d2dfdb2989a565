// Tests that the size limits of a write mean the same on every store, and that their errors state the size.

import {
  ask,
  collection,
  durable,
  memoryStateStore,
  protocol,
  reliable,
  type StateStoreFactory,
} from '@actor/core';
import { raft } from '@actor/raft';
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

const jsonStore =
  (valueMaxBytes: number): StateStoreFactory =>
  () =>
    Object.assign(memoryStateStore({ valueMaxBytes })(), { format: 'json' as const });

async function open(store: StateStoreFactory) {
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [], consensus: raft(), bootstrapExpect: 1 });
  const ref = cluster.entities(file, { store, stateLoss: 'accepted', shards: 1 }).get('x');
  /** Resolves with the error that has rejected the call's write, if any. */
  const errorOf = (call: Promise<unknown>): Promise<unknown> =>
    world.simulation.settle(
      call.then(
        () => undefined,
        (error: Error) => error.cause ?? error,
      ),
    );
  return { ref, errorOf };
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

  test('limits the reply to a reliable ask to 100,000 bytes', async () => {
    const { ref, errorOf } = await open(store);
    expect(await errorOf(reliable(ref).ask.make(99_000))).toBeUndefined();
    expect(await errorOf(reliable(ref).ask.make(101_000))).toMatchObject({
      message: expect.stringMatching(/has 101\d{3} bytes, but only 100000/),
    });
  });
});

test.each([
  ['a state', { state: bytes(90_000) }],
  ['an item', { items: [bytes(90_000)] }],
])(
  'the error for %s above valueMaxBytes states the stored size, the limit and the option',
  async (_, write) => {
    const { ref, errorOf } = await open(jsonStore(100_000));
    expect(await errorOf(ref.ask.write(write))).toMatchObject({
      message: expect.stringMatching(/ 100000 bytes.* 120\d{3}.*raise valueMaxBytes/),
    });
  },
);

test('the replicated store accepts a state up to a raised valueMaxBytes', async () => {
  const { ref, errorOf } = await open(replicatedState({ valueMaxBytes: 3_000_000 }));
  expect(await errorOf(ref.ask.write({ state: bytes(2_900_000) }))).toBeUndefined();
});
