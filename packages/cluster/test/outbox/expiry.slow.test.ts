// Tests that an outbox message which was sent before its receiver's deadline delays the receiver's deletion.

import { ActorError, ask, durable, memoryStateStore, protocol, type StateStore, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { World } from '../world.ts';

const Plan = protocol('plan', { open: ask(), note: tell<string>(), notes: ask<void, string[]>() });
const Billing = protocol('billing', { send: ask<{ id: string; note: string }>() });
const layouts = ['the same store', 'another store', 'a store of another node'] as const;

async function open(layout: (typeof layouts)[number], passivateAfterMs = 120_000) {
  const world = new World();
  const { simulation } = world;
  const failuresLeft = new Map<string, number>();
  const plan = durable(Plan, {
    state: () => ({ notes: [] as string[] }),
    on: {
      open(ctx) {
        ctx.state.notes.push('opened');
        ctx.deleteAfter(3_000);
      },
      note(ctx, note) {
        const left = failuresLeft.get(ctx.entityId) ?? 0;
        if (left > 0 && note !== 'late') {
          failuresLeft.set(ctx.entityId, left - 1);
          throw new Error('the service is down');
        }
        ctx.state.notes.push(note);
        if (note === 'renew') ctx.deleteAt(null);
      },
      notes: (ctx) => [...ctx.state.notes],
    },
  });
  const billing = durable(Billing, {
    state: () => ({}),
    on: { send: (ctx, { id, note }) => ctx.outbox(Plan, id).tell.note(note) },
  });
  const store: StateStore = memoryStateStore()();
  const senderStore = layout === 'the same store' ? store : memoryStateStore()();
  const factory = (): StateStore => store;
  await world.of(layout === 'a store of another node' ? 'ab' : 'a');
  const options = { stateLoss: 'accepted', shards: 1 } as const;
  const plans = world.node('a').entities(plan, { store: factory, passivateAfterMs, ...options });
  const senders = world
    .node(layout === 'a store of another node' ? 'b' : 'a')
    .entities(billing, { store: senderStore === store ? factory : () => senderStore, ...options });
  await simulation.advance(20_000);
  const send = (note: string, { id = 'ada', from = 'billing' } = {}): Promise<void> =>
    simulation.settle(senders.get(from).ask.send({ id, note }));
  const notes = (id = 'ada'): Promise<string[]> => simulation.settle(plans.get(id).ask.notes());
  const start = (id = 'ada'): Promise<void> => simulation.settle(plans.get(id).ask.open());
  const isStored = async (): Promise<boolean> => (await store.read?.('plan/ada'))?.value !== undefined;
  return { simulation, senderStore, failuresLeft, start, send, notes, isStored };
}

describe.each(layouts)('with the message in %s', (layout) => {
  test.each([
    ['an active', 120_000],
    ['an unloaded', 1_000],
  ])('%s entity is not deleted while its renewal waits for a retry', async (_, passivateAfterMs) => {
    const { simulation, failuresLeft, start, send, notes } = await open(layout, passivateAfterMs);
    failuresLeft.set('ada', 2);
    await start();
    await send('renew');
    await simulation.advance(30_000);
    expect(await notes()).toEqual(['opened', 'renew']);
  });

  test.each([120_000, 1_000])(
    'a late ask waits for the renewal (passivateAfterMs: %d)',
    async (passivateAfterMs) => {
      const { simulation, failuresLeft, start, send, notes } = await open(layout, passivateAfterMs);
      failuresLeft.set('ada', 1);
      await start();
      await send('renew');
      await simulation.advance(4_500);
      expect(await notes()).toEqual(['opened', 'renew']);
    },
  );

  test('a late outbox message neither blocks the earlier one nor reaches the expired state', async () => {
    const { simulation, failuresLeft, start, send, notes } = await open(layout);
    failuresLeft.set('ada', 1);
    await start();
    await send('early');
    await simulation.advance(3_500);
    await send('late', { from: 'other' });
    await simulation.advance(15_000);
    expect(await notes()).toEqual(['late']);
  });

  test('the deletion waits while the queue cannot be read', async () => {
    const { simulation, senderStore, start, send, notes } = await open(layout);
    const queue = senderStore.queue ?? expect.unreachable();
    const read = queue.read.bind(queue);
    const down = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'no connection');
    queue.read = (key, options) => (key === 'plan/ada' ? Promise.reject(down) : read(key, options));
    await start();
    await send('renew');
    await simulation.advance(30_000);
    queue.read = read;
    await simulation.advance(10_000);
    expect(await notes()).toEqual(['opened', 'renew']);
  });
});

test('of many entities that expire together, only those with a waiting message are kept', async () => {
  const { simulation, failuresLeft, start, send, notes } = await open('the same store', 1_000);
  const ids = Array.from({ length: 40 }, (_, at) => `${at}`);
  const renewed = ids.filter((_, at) => at % 2 === 1);
  for (const id of ids) await start(id);
  for (const id of renewed) {
    failuresLeft.set(id, 1);
    await send('renew', { id });
  }
  await simulation.advance(20_000);
  for (const id of ids) expect(await notes(id)).toEqual(renewed.includes(id) ? ['opened', 'renew'] : []);
});

test('the entity is deleted once the message has used up its attempts', async () => {
  const { simulation, failuresLeft, start, send, isStored } = await open('the same store');
  failuresLeft.set('ada', Infinity);
  await start();
  await send('renew');
  await simulation.advance(40 * 60_000);
  expect(await isStored()).toBe(true);
  await simulation.advance(5 * 60_000);
  expect(await isStored()).toBe(false);
});
