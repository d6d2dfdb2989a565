import { ActorError } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

import { Batcher } from '../src/store/batcher.ts';

/**
 * Creates a batcher over a fake database that echoes the ids of a batch on request, and rejects any batch
 * with the id `bad`.
 */
function setUp() {
  const simulation = new Simulation();
  const runtime = simulation.runtime('one');
  const sent: string[] = [];
  const ends: (() => void)[] = [];
  const batches = new Batcher({
    runtime,
    async run(items: readonly { readonly id: Buffer; readonly sentBytes?: number }[]) {
      const ids = items.map(({ id }) => id.toString());
      sent.push(ids.join(' '));
      await new Promise<void>((resolve) => ends.push(resolve));
      if (ids.includes('bad')) throw new ActorError('ACTOR_CONFIG_INVALID', 'no such thing');
      return ids;
    },
  });
  const add = (id: string, sentBytes = 0) => batches.add({ id: Buffer.from(id), sentBytes });
  const end = async () => {
    for (const one of ends.splice(0)) one();
    await simulation.advance(1);
  };
  /** Runs `count` iterations of the event loop that each compute for 1 ms. */
  const keepBusy = (count: number, onIteration = (_left: number) => {}) =>
    runtime.macrotask(() => {
      runtime.work(1);
      onIteration(count);
      if (count > 1) keepBusy(count - 1, onIteration);
    });
  /** Sends two concurrent requests, and waits for their results. */
  const warmUp = async () => {
    void add('a');
    void add('b');
    await end();
    sent.length = 0;
  };
  return { simulation, sent, add, end, keepBusy, warmUp };
}

test('items that arrive while two batches are in flight are combined into the next batch, in order', async () => {
  const { sent, add, end } = setUp();
  const answers = Promise.all(['a', 'b', 'c', 'd', 'e'].map((id) => add(id)));
  expect(sent).toEqual(['a', 'b']);
  await end();
  expect(sent).toEqual(['a', 'b', 'c d e']);
  await end();
  expect(await answers).toEqual(['a', 'b', 'c', 'd', 'e']);
});

test('concurrent requests are combined into batches, and a burst of 100 is split evenly into two', async () => {
  const { sent, add, end } = setUp();
  const twice = (id: string) => add(id).then(() => add(id));
  const few = Promise.all(['a', 'b', 'c', 'd'].map(twice));
  for (let turn = 0; turn < 3; turn += 1) await end();
  await few;
  expect(sent).toEqual(['a', 'b', 'c d a b', 'c d']);
  const many = Promise.all(Array.from({ length: 100 }, (_, id) => add(String(id))));
  for (let turn = 0; turn < 2; turn += 1) await end();
  await many;
  expect(sent.slice(4).map((ids) => ids.split(' ').length)).toEqual([50, 50]);
});

test('on a busy node, requests of different event loop iterations share a batch', async () => {
  const { simulation, sent, add, keepBusy, warmUp } = setUp();
  await warmUp();
  keepBusy(3, (left) => void add(`${left}`));
  await simulation.advance(4);
  expect(sent).toEqual(['3 2 1']);
});

test('on a node that stays busy, a request waits for 10 ms, or until eight are queued', async () => {
  const { simulation, sent, add, keepBusy, warmUp } = setUp();
  await warmUp();
  keepBusy(100);
  void add('c');
  await simulation.advance(8);
  expect(sent).toEqual([]);
  await simulation.advance(3);
  expect(sent).toEqual(['c']);
  for (let id = 1; id <= 8; id += 1) void add(`${id}`);
  await simulation.advance(2);
  expect(sent).toEqual(['c', '1 2 3 4 5 6 7 8']);
});

test('a request does not wait on an idle node, or on a busy one without concurrent requests', async () => {
  const { simulation, sent, add, end, keepBusy, warmUp } = setUp();
  await warmUp();
  void add('c');
  await simulation.advance(0.01);
  expect(sent).toEqual(['c']);
  await end();
  keepBusy(400);
  await simulation.advance(300);
  void add('d');
  expect(sent).toEqual(['c', 'd']);
});

test('a batch never has two items for one entity and stops at the size limit', async () => {
  const { sent, add, end } = setUp();
  const ids = ['a', 'b', 'c', 'c', 'd', 'e', 'f'];
  const answers = Promise.all(ids.map((id) => add(id, id === 'e' ? 2_000_000 : 10)));
  await end();
  expect(sent).toEqual(['a', 'b', 'c d e', 'c f']);
  await end();
  expect(await answers).toEqual(ids);
});

test('an item that the database rejects does not fail the other items of its batch', async () => {
  const { add, end } = setUp();
  const answers = Promise.allSettled(['a', 'b', 'c', 'bad', 'd'].map((id) => add(id)));
  for (let turn = 0; turn < 3; turn += 1) await end();
  expect((await answers).map(({ status }) => status === 'fulfilled')).toEqual([
    true,
    true,
    true,
    false,
    true,
  ]);
});

test('an item that is queued for too long is rejected without being sent', async () => {
  const { simulation, sent, add, end } = setUp();
  const [, , late] = ['a', 'b', 'c'].map((id) => add(id));
  const refusal = late?.catch((error: unknown) => error);
  await simulation.advance(9_000);
  await end();
  expect(await refusal).toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE', outcome: 'none' });
  expect(sent).toEqual(['a', 'b']);
});
