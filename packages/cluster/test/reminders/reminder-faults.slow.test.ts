// Tests reminders and `deleteAt` when shards move or the store fails.
import {
  ask,
  durable,
  type DurableContext,
  memoryStateStore,
  message,
  type Messages,
  protocol,
  type StateStore,
  tell,
} from '@actor/core';
import type { StateIndex } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, EntitiesOf } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const [second, minute, day] = [1_000, 60_000, 86_400_000];
const { settle, advance } = simulatedTime(() => world.simulation);
const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));

type Body = (ctx: DurableContext<Messages, { count: number }, void, unknown, number>) => unknown;
const bodies: Body[] = [];
const Bell = protocol('bell', {
  run: ask<number, unknown>(),
  ring: tell(),
  arm: tell(),
  work: tell(),
  keep: tell(),
  count: ask<void, number>(),
});
let world: World;
let bells: EntitiesOf<typeof Bell>;
let store: StateStore & { readonly index: StateIndex };
let fired: string[];
let log: LogRecorder;

const bell = durable(Bell, {
  state: () => ({ count: 0 }),
  apply: (state, amount: number) => void (state.count += amount),
  on: {
    run: async (ctx, at) => bodies[at]?.(ctx as never),
    ring: (ctx) => void fired.push(ctx.entityId),
    arm(ctx) {
      ctx.record(1);
      ctx.deleteAt(ctx.now() + 200);
      ctx.remind('a', { afterMs: 100 }, message('ring'));
    },
    work: async () => sleep(2 * second),
    keep(ctx) {
      ctx.record(1);
      ctx.deleteAt(null);
      ctx.forget('a');
      // The next owner may have fired the reminder before this message arrived.
      fired = fired.filter((id) => id !== ctx.entityId);
    },
    count: (ctx) => ctx.state.count,
  },
});

function hostBells(node: ClusterManager, shards = 1): EntitiesOf<typeof Bell> {
  // The store outlives each node.
  Object.assign(store, { scope: 'cluster', stop: () => Promise.resolve() });
  return node.entities(bell, { shards, passivateAfterMs: second, store: () => store });
}

async function start(): Promise<void> {
  const config = { joinAddresses: [], heartbeatIntervalMs: minute, logger: log.logger };
  bells = hostBells(await world.start('a', config));
}

beforeEach(() => {
  [world, fired, log, store] = [new World(), [], new LogRecorder(), memoryStateStore()()];
});
afterEach(() => world.stop());

const run = (body: Body, id = '7'): Promise<unknown> => settle(bells.get(id).ask.run(bodies.push(body) - 1));
const remind = (id: string, afterMs: number): Promise<void> =>
  bells.remind(id, 'a', { afterMs }, message('ring'));
const idsOf = (length: number): string[] => Array.from({ length }, (_, number) => `${number}`);

test.each(['with', 'without'])(
  'a queued message can still cancel an entity’s reminder and expiry while its node is leaving, %s a consensus',
  async (how) => {
    const own = how === 'with' ? Object.fromEntries([...'abc'].map((n) => [n, world.withRaft(n)])) : {};
    const nodes = await world.of('abc', {}, own);
    const handles = nodes.map((node) => hostBells(node, 16));
    await advance(3 * second);
    const ids = idsOf(20);
    for (const id of ids) handles[1]?.get(id).tell.arm();
    for (const id of ids) handles[1]?.get(id).tell.work();
    for (const id of ids) handles[1]?.get(id).tell.keep();
    await advance(second);
    await settle(world.node('b').leave());
    await advance(minute);
    const counts = await settle(Promise.all(ids.map(async (id) => handles[0]?.get(id).ask.count())));
    expect(counts).not.toContain(0);
    expect(fired).toEqual([]);
    const sum = (name: 'sent' | 'processed' | 'deadLettered'): number =>
      nodes.reduce((total, { system }) => total + system.stats()[name], 0);
    expect(sum('processed') + sum('deadLettered')).toBe(sum('sent'));
  },
);

test('the statements of a transaction that sets a reminder can set another one through the handle', async () => {
  const saveWithin: StateStore['saveWithin'] = (_, ...rest) => store.save(...rest);
  Object.assign(store, { saveWithin });
  await start();
  await run((ctx) => {
    ctx.remind('b', { afterMs: second }, message('ring'));
    ctx.joinCommit(
      (body) => body(undefined, undefined),
      () => remind('7', second),
    );
  });
  await advance(minute);
  expect(fired).toEqual(['7', '7']);
});

test('a store wrapper that drops the last argument of a write loses no reminder change', async () => {
  const [append, drop] = [store.append.bind(store), store.delete.bind(store)];
  store.append = (key, event, fence) => append(key, event, fence);
  store.delete = (key, fence) => drop(key, fence);
  await start();
  for (const id of ['7', '8']) {
    await run((ctx) => ctx.remind('a', { afterMs: minute }, message('ring')), id);
    await settle(bells.delete(id));
  }
  await run((ctx) => ctx.record(1), '9');
  await run((ctx) => (ctx.record(1), ctx.remind('a', { afterMs: minute }, message('ring'))), '9');
  await advance(2 * minute);
  expect(fired).toEqual(['9']);
  expect(log.at('warn')).toEqual(Array.from({ length: 2 }, () => expect.stringContaining('last argument')));
});

test('a reminder whose write was applied but not acknowledged still fires, and the reminder count stays correct', async () => {
  await start();
  await advance(10 * minute);
  const putTimes = store.index.putTimes.bind(store.index);
  store.index.putTimes = (...all) => putTimes(...all).then(() => Promise.reject(new Error('ECONNRESET')));
  await expect(settle(remind('7', 0))).rejects.toThrow('ECONNRESET');
  store.index.putTimes = putTimes;
  await advance(2 * minute);
  await settle(remind('8', day));
  await advance(minute);
  expect([fired, world.node('a').inspect().entities]).toMatchObject([['7'], [{ reminders: 1 }]]);
});

test('a retried change of reminders needs a write of its own, although the unacknowledged one is visible', async () => {
  await start();
  await settle(remind('7', day));
  const putTimes = store.index.putTimes.bind(store.index);
  store.index.putTimes = (...all) => putTimes(...all).then(() => Promise.reject(new Error('ECONNRESET')));
  const cancel = () => settle(bells.forget('7', 'a'));
  // A busy entity keeps its record of the reminders between the calls.
  await run((ctx) => ctx.afterCommit(() => sleep(minute)));
  await expect(cancel()).rejects.toThrow('ECONNRESET');
  await expect(cancel()).rejects.toThrow('ECONNRESET');
  store.index.putTimes = putTimes;
  await cancel();
});

test('a warning is logged once when the store fails to report due reminders', async () => {
  await start();
  await settle(remind('7', minute));
  store.index.due = () => Promise.reject(new Error('permission denied'));
  await advance(2 * minute);
  expect(log.at('warn')).toEqual(['failed to read due reminders from the store; reminders may be late']);
});
