// Tests which errors of a receiver make an outbox message fail, and what its sender is told.

import {
  ask,
  collection,
  durable,
  type DurableContext,
  memoryStateStore,
  message,
  protocol,
  refuse,
  type StateStore,
  tell,
  type Undelivered,
} from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

type Refusals = { closed: { note?: string | undefined } };
const messages = {
  send: ask<string>(),
  note: tell<string, Refusals>(),
  failed: tell<Undelivered<string, Refusals>>(),
  grow: ask(),
  fill: ask<number>(),
};
const Box = protocol('box', messages);
const Log = collection<string>('log');
type Context = DurableContext<typeof messages, { text: string }, void>;

const tooLarge = 'x'.repeat(100_000);
const allAttemptsMs = 45 * 60_000;

/** Sends the receiver a message that runs `handle`, and then an ordinary message from another sender. */
async function deliver(handle: (ctx: Context) => unknown, { isReceiverFull = false } = {}) {
  const world = new World();
  const handled: string[] = [];
  const failures: unknown[] = [];
  const box = durable(Box, {
    state: () => ({ text: '' }),
    on: {
      send: (ctx, note) => ctx.outbox(Box, 'receiver').tell.note(note, { onFailure: 'failed' }),
      note: async (ctx, note) => void (note === 'first' ? await handle(ctx) : handled.push(note)),
      failed: (_, { failure }) => void failures.push(failure),
      grow: (ctx) => void (ctx.state.text = tooLarge),
      fill: (ctx, length) => void (ctx.state.text = 'x'.repeat(length)),
    },
  });
  const store: StateStore = memoryStateStore({ valueMaxBytes: 10_000 })();
  const extension: Partial<StateStore> = { saveWithin: (_, ...write) => store.save(...write) };
  Object.assign(store, extension);
  const cluster = await world.start('a', { joinAddresses: [] });
  const boxes = cluster.entities(box, { store: () => store, stateLoss: 'accepted', shards: 1 });
  if (isReceiverFull) {
    const fill = async (): Promise<void> => {
      for (let length = 9_500; ; length += 1) await boxes.get('receiver').ask.fill(length);
    };
    await expect(world.simulation.settle(fill())).rejects.toMatchObject({
      details: { remote: { code: 'ACTOR_STORAGE_FULL' } },
    });
  }
  for (const note of ['first', 'second']) await world.simulation.settle(boxes.get(note).ask.send(note));
  await world.simulation.advance(4_000);
  return { simulation: world.simulation, handled, failures };
}

test.each<[string, (ctx: Context) => unknown]>([
  ['a reminder', (ctx) => ctx.remind('later', { afterMs: 1_000 }, message('note', tooLarge))],
  ['the state of an entity that the handler asks', (ctx) => ctx.entities(Box).get('other').ask.grow()],
  [
    'an item whose error the handler wraps',
    (ctx) => {
      try {
        ctx.collection(Log).append(tooLarge);
      } catch (cause) {
        throw new Error('could not write the log', { cause });
      }
    },
  ],
])('a message fails without holding up other senders if %s is too large', async (_, handle) => {
  const { simulation, handled, failures } = await deliver(handle);
  expect(handled).toEqual(['second']);
  await simulation.advance(allAttemptsMs);
  expect(failures).toMatchObject([{ reason: 'failed' }]);
});

test("a message fails if it doesn't fit into a receiver whose state has reached the size limit", async () => {
  const { simulation, failures } = await deliver((ctx) => (ctx.state.text += 'x'), { isReceiverFull: true });
  await simulation.advance(allAttemptsMs);
  // The second message changes nothing, but the write that consumes it adds a token to the stored value.
  expect(failures).toMatchObject([
    { code: 'ACTOR_REMOTE', message: expect.stringContaining('10000') },
    { code: 'ACTOR_STORAGE_FULL' },
  ]);
});

test('a refusal whose details are too large to store reaches the sender as a failure', async () => {
  const { handled, failures } = await deliver(() => {
    throw refuse(Box, 'closed', { note: tooLarge });
  });
  expect(handled).toEqual(['second']);
  expect(failures).toMatchObject([{ reason: 'failed', code: 'ACTOR_STORAGE_FULL' }]);
});

test('a refusal with empty details reaches the sender with an empty object', async () => {
  const { failures } = await deliver(() => {
    throw refuse(Box, 'closed', {});
  });
  expect(failures).toEqual([{ reason: 'refused', name: 'closed', details: {} }]);
});

test('a message fails immediately if the statements of its handler refuse', async () => {
  const { failures } = await deliver((ctx) =>
    ctx.joinCommit(
      (body) => body({}, {}),
      () => Promise.reject(refuse(Box, 'closed', { note: 'duplicate' })),
    ),
  );
  expect(failures).toEqual([{ reason: 'refused', name: 'closed', details: { note: 'duplicate' } }]);
});
