import {
  ActorError,
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type StateStore,
  tell,
} from '@actor/core';
import { generatedKeyOption } from '@actor/core/internal';
import { type FileSystem } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type EntitiesOf, replicatedState } from '../../src/index.ts';
import { reminderStore } from '../reminders/reminder-store.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);

const Order = protocol('order', {
  add: ask<string, number>(),
  replace: ask<string, void>(),
  put: tell<string>(),
  finish: ask<void, void>(),
  finishAndAdd: ask<void, void>(),
  remindAndFinish: ask<void, void>(),
  close: tell<void>(),
  closeAndWait: tell<void>(),
});
let activations: string[] = [];
const order = durable(Order, {
  state: () => ({ lines: [] as string[] }),
  apply(state, line: string | null) {
    if (line === null) state.lines = [];
    else state.lines.push(line);
  },
  onStart: (ctx) => void activations.push(ctx.entityId),
  on: {
    add(ctx, line) {
      ctx.record(line);
      return ctx.state.lines.length;
    },
    replace(ctx, line) {
      ctx.record(null);
      ctx.record(line);
    },
    put: (ctx, line) => ctx.record(line),
    finish: (ctx) => ctx.delete(),
    close: (ctx) => ctx.delete(),
    closeAndWait(ctx) {
      ctx.afterCommit(async () => new Promise<void>(() => {}));
      ctx.delete();
    },
    remindAndFinish(ctx) {
      ctx.remind('later', { afterMs: 60_000 }, message('close'));
      ctx.delete();
    },
    finishAndAdd(ctx) {
      ctx.delete();
      ctx.record('ink');
    },
  },
});

/** Only the shard's list remembers the generated key of a deleted entity. A chosen key has a stored reply too. */
const generated = (key: string) => ({
  key,
  [generatedKeyOption]: { timeoutMs: 60_000, firstSentMs: undefined },
});

type Orders = EntitiesOf<typeof Order>;

beforeEach(() => (activations = []));

describe('a deleted entity', () => {
  let orders: Orders;
  beforeEach(async () => {
    const node = await world.start('a', { joinAddresses: [] });
    const store = memoryStateStore({ totalMaxBytes: 5_000 });
    orders = node.entities(order, { shards: 4, store, stateLoss: 'accepted', passivateAfterMs: 1_000 });
  });
  const add = (id: string, line = 'ink'): Promise<number> => settle(orders.get(id).ask.add(line));

  test.each([
    ['itself', 0, () => orders.get('7').ask.finish()],
    ['from outside while it is active', 0, () => orders.delete('7')],
    ['from outside while it is passivated', 2_000, () => orders.delete('7')],
  ])('an entity that is deleted (%s) restarts with its initial state', async (_, idleMs, remove) => {
    expect([await add('7'), await add('7')]).toEqual([1, 2]);
    await advance(idleMs);
    await settle(remove());
    expect(activations).toEqual(['7']);
    expect(await add('7')).toBe(1);
  });

  test('a deletion runs after earlier messages, and later messages reach a new entity', async () => {
    const one = orders.get('7');
    const answers = [one.ask.add('a'), one.ask.add('b'), orders.delete('7'), one.ask.add('c')];
    expect(await settle(Promise.all(answers))).toEqual([1, 2, undefined, 1]);
  });

  test('an entity whose state is set to `undefined` restarts with its initial state, and takes no space in the store', async () => {
    const note = durable(protocol('note', { add: ask<string, number>(), empty: ask() }), {
      state: (): string[] | undefined => [],
      on: {
        add: (ctx, line) => ctx.state?.push(line) ?? -1,
        empty(ctx) {
          ctx.state = undefined;
          ctx.stop();
        },
      },
    });
    const store = memoryStateStore({ totalMaxBytes: 5_000 });
    const notes = world.node('a').entities(note, { shards: 4, store, stateLoss: 'accepted' });
    for (let id = 0; id < 200; id += 1) {
      await settle(notes.get(`${id}`).ask.add('x'.repeat(100)));
      await settle(notes.get(`${id}`).ask.empty());
    }
    expect(await settle(notes.get('7').ask.add('ink'))).toBe(1);
  });

  test('deleting an entity that does not exist succeeds without activating it', async () => {
    await settle(orders.delete('7'));
    expect(activations).toEqual([]);
  });

  test('an event after ctx.delete() does not create the entity again', async () => {
    await settle(orders.get('7').ask.finishAndAdd());
    expect(await add('7')).toBe(1);
  });

  test('ctx.delete() also removes a reminder that the same handler has just set', async () => {
    await settle(orders.get('7').ask.remindAndFinish());
    expect(await settle(orders.reminders('7'))).toEqual([]);
  });

  test('a retried reliable message does not recreate a deleted entity for ten minutes', async () => {
    const sender = reliable(orders.get('7')).tell;
    await settle(sender.put('ink', generated('k')));
    await settle(sender.close(undefined, generated('c')));
    for (const _ of [1, 2]) {
      await settle(sender.put('ink', generated('k')));
      await settle(sender.close(undefined, generated('c')));
    }
    expect(activations).toEqual(['7']);
    expect(await add('7')).toBe(1);
    await settle(sender.put('ink', generated('k')));
    expect(await add('7')).toBe(2);
    await advance(600_000);
    await settle(sender.put('ink', generated('k')));
    expect(await add('7')).toBe(4);
  });

  test('the deduplication keys of a deleted entity expire on time even if the clock was ahead', async () => {
    const sender = reliable(orders.get('7')).tell;
    const { runtime } = world.seat('a');
    const yearMs = 31_536_000_000;
    runtime.jump(yearMs);
    await settle(sender.close(undefined, generated('c')));
    runtime.jump(-yearMs);
    await settle(sender.close(undefined, generated('d')));
    await advance(1_300_000);
    activations = [];
    for (const key of ['c', 'd']) await settle(sender.close(undefined, generated(key)));
    expect(activations).toEqual(['7', '7']);
  });

  test('creating and deleting many entities does not fill the store', async () => {
    for (let number = 0; number < 300; number += 1) {
      await add(`${number}`, 'a line of a few words');
      await settle(orders.get(`${number}`).ask.finish());
    }
    // The deduplication keys take up space until they expire.
    for (let round = 0; round < 3; round += 1) {
      for (let number = 0; number < 30; number += 1)
        await settle(reliable(orders.get(`${number}`)).tell.close(undefined, generated(`${round}`)));
      await advance(1_300_000);
    }
    expect(await add('large', 'x'.repeat(4_000))).toBe(1);
  });
});

test('deleted entities stay deleted after their node crashes, even if earlier messages are resent', async () => {
  const configs = Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)]));
  await world.of('abc', {}, configs);
  const host = (name: string): Orders =>
    world.node(name).entities(order, { shards: 4, store: replicatedState(), remember: true });
  host('a');
  await advance(3_000);
  const orders = world.node('c').entities(Order);
  const ids = Array.from({ length: 12 }, (_, number) => `${number}`);
  for (const id of ids) {
    await settle(reliable(orders.get(id)).tell.put('ink', { key: 'k' }));
    if (id === '0') orders.get(id).tell.closeAndWait();
    else await settle(orders.delete(id));
  }
  await advance(100);
  world.crash('a');
  activations.length = 0;
  host('b');
  await advance(10_000);
  for (const id of ids) await settle(reliable(orders.get(id)).tell.put('ink', { key: 'k' }));
  expect(activations).toEqual([]);
  for (const id of ids) expect(await settle(orders.get(id).ask.add('pen'))).toBe(1);
});

test('an entity whose deletion failed stays in the list of remembered entities', async () => {
  const store = memoryStateStore()();
  const save = store.save.bind(store);
  const refuse = (): Promise<void> =>
    Promise.reject(new ActorError('ACTOR_STORAGE_IO', 'No.', { outcome: 'none' }));
  const nodes = await world.of('abc');
  const all = nodes.map((node) =>
    node.entities(order, { shards: 8, store: () => store, stateLoss: 'accepted', remember: true }),
  );
  const orders = all.at(0);
  if (orders === undefined) throw new Error('no node');
  await advance(1_000);
  const ids = Array.from({ length: 12 }, (_, number) => `${number}`);
  for (const id of ids) {
    await settle(orders.get(id).ask.add('ink'));
    Object.assign(store, { delete: refuse, save: refuse });
    await expect(settle(orders.delete(id))).rejects.toMatchObject({ code: 'ACTOR_STORAGE_IO' });
    store.save = save;
  }
  const activationCount = activations.length;
  world.crash('b');
  await advance(30_000);
  expect(activations.length).toBeGreaterThan(activationCount);
});

describe('deleting an entity during a store outage', () => {
  const calls = ['load', 'save', 'append', 'delete'] as const;

  /** Returns a store that becomes unavailable for ten seconds at the `from`th call after `arm`. */
  function flakyStore() {
    const { store } = reminderStore();
    const runtime = world.simulation.runtime('store');
    let [left, outageUntilMs] = [Infinity, -Infinity];
    let failedCalls = 0;
    for (const name of calls) {
      const call = store[name].bind(store) as (...given: unknown[]) => Promise<never>;
      const guarded = (...given: unknown[]) => {
        left -= 1;
        if (left === 0) outageUntilMs = runtime.monotonicMs() + 10_000;
        if (runtime.monotonicMs() >= outageUntilMs) return call(...given);
        failedCalls += 1;
        return Promise.reject(
          new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is unavailable.', { outcome: 'none' }),
        );
      };
      Object.assign(store, { [name]: guarded });
    }
    return { store, arm: (from: number) => (left = from), failedCalls: () => failedCalls };
  }

  /** Each call to the store that a deletion makes. */
  const moments = Array.from({ length: 5 }, (_, number) => number + 1);
  /** Retries an ask until it succeeds. */
  const retryUntilSuccess = <T>(ask: () => Promise<T>): Promise<T> =>
    settle(ask()).catch(() => retryUntilSuccess(ask));

  async function hostOf(store: StateStore): Promise<Orders> {
    const node = await world.start('a', { joinAddresses: [] });
    const options = { store: () => store, stateLoss: 'accepted', remember: true } as const;
    const orders = node.entities(order, { shards: 1, ...options });
    await settle(reliable(orders.get('7')).tell.put('ink', { key: 'k' }));
    await settle(orders.remind('7', 'later', { afterMs: 100_000_000 }, message('close')));
    return orders;
  }

  test.each(moments)(
    'a deletion by a reminder completes exactly once when the store fails at call %i',
    async (moment) => {
      const { store, arm, failedCalls } = flakyStore();
      const orders = await hostOf(store);
      await settle(orders.remind('7', 'close', { afterMs: 1_000 }, message('close')));
      arm(moment);
      await advance(3_600_000);
      expect(failedCalls()).toBeGreaterThan(0);
      expect(await retryUntilSuccess(() => orders.reminders('7'))).toEqual([]);
      expect(await retryUntilSuccess(() => orders.get('7').ask.add('pen'))).toBe(1);
    },
  );

  test.each(moments)(
    'a retried reliable deletion takes effect exactly once when the store fails at call %i',
    async (moment) => {
      const { store, arm, failedCalls } = flakyStore();
      const orders = await hostOf(store);
      const sender = reliable(orders.get('7')).tell;
      arm(moment);
      await retryUntilSuccess(() => sender.close(undefined, { key: 'c' }));
      const activationCount = activations.length;
      // The deleted entity has already handled both messages.
      await retryUntilSuccess(() => sender.close(undefined, { key: 'c' }));
      await retryUntilSuccess(() => sender.put('ink', { key: 'k' }));
      expect(activations).toHaveLength(activationCount);
      const later = { afterMs: 200_000_000 };
      await retryUntilSuccess(() => orders.remind('7', 'next', later, message('close')));
      await advance(60_000);
      expect(failedCalls()).toBeGreaterThan(0);
      expect(await retryUntilSuccess(() => orders.reminders('7'))).toMatchObject([{ name: 'next' }]);
      expect(await retryUntilSuccess(() => orders.get('7').ask.add('pen'))).toBe(1);
    },
  );

  test('a deleted entity can be created again soon after the store has recovered', async () => {
    const { store, arm, failedCalls } = flakyStore();
    const orders = await hostOf(store);
    const save = store.save.bind(store);
    store.save = (key, ...given) => {
      if (key === 'order/7') arm(2);
      return save(key, ...given);
    };
    await settle(orders.delete('7'));
    await advance(7_500);
    expect(failedCalls()).toBeGreaterThan(0);
    store.save = save;
    const { runtime } = world.seat('a');
    const fromMs = runtime.monotonicMs();
    expect(await settle(orders.get('7').ask.add('pen'))).toBe(1);
    expect(runtime.monotonicMs() - fromMs).toBeLessThan(1_500);
  });

  test('a recurring reminder survives if it is set again while the deletion of its entity is still being cleaned up', async () => {
    const { store, arm, failedCalls } = flakyStore();
    const orders = await hostOf(store);
    const remind = (): Promise<void> => orders.remind('7', 'yearly', { cron: '0 0 1 1 *' }, message('close'));
    await settle(remind());
    const save = store.save.bind(store);
    store.save = (key, ...given) => {
      if (key === 'order/7') arm(2);
      return save(key, ...given);
    };
    await settle(orders.delete('7'));
    await retryUntilSuccess(remind);
    expect(failedCalls()).toBeGreaterThan(0);
    await advance(60_000);
    expect(await settle(orders.reminders('7'))).toMatchObject([{ name: 'yearly' }]);
  });
});

/** Returns the files in a directory that contain the text. */
async function filesWith(text: string, dir: string, files: FileSystem): Promise<readonly string[]> {
  const found: string[] = [];
  for (const name of await files.list(dir)) {
    const path = `${dir}/${name}`;
    const file = await files.open(path, 'read').catch(() => undefined);
    if (file === undefined) continue;
    const bytes = Buffer.alloc(await file.size());
    await file.read(bytes, 0);
    await file.close();
    if (bytes.includes(text)) found.push(path);
  }
  return found;
}

test('the data of a deleted entity disappears from the Raft log and snapshots after enough later writes', async () => {
  const [segmentBytes, snapshotAfterBytes] = [65_536, 50_000];
  const config = world.withRaft('a');
  const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes }), snapshotAfterBytes });
  const node = await world.start('a', { ...config, consensus, joinAddresses: [] });
  const orders = node.entities(order, { shards: 1, store: replicatedState() });
  const left = async (): Promise<readonly string[]> => {
    const all = ['data', 'data/snapshots'].map((dir) =>
      filesWith('the name of Ada', dir, config.files as FileSystem),
    );
    return (await settle(Promise.all(all))).flat();
  };
  await settle(orders.get('ada').ask.add('the name of Ada'));
  expect(await left()).not.toEqual([]);
  await settle(orders.delete('ada'));
  // Each state differs entirely from the one before, or the log would hold only short patches.
  for (let writes = 0; writes * 5_000 < segmentBytes + 2 * snapshotAfterBytes; writes += 1)
    await settle(orders.get('other').ask.replace(`${writes % 10}`.repeat(5_000)));
  await advance(1_000);
  expect(await left()).toEqual([]);
});
