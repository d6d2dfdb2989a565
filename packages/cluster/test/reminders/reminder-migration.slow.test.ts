// Tests the conversion of per-shard reminder lists, which are an older format, when their shards open.
import {
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  type StateStore,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { type StateIndex, storageFull } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { EntitiesOf } from '../../src/index.ts';
import {
  type OldRecord,
  oldReminderLists,
  oldState,
  preparedReplicatedState,
  writeRecords,
  writeUnnamed,
} from '../older-formats.ts';
import { LogRecorder, World } from '../world.ts';

const [second, minute, shards] = [1_000, 60_000, 2];
const { settle, advance } = simulatedTime(() => world.simulation);
const Bell = protocol('bell', { ring: tell<string>(), size: ask<void, number>() });
const bell = durable(Bell, {
  state: () => ({ text: '' }),
  on: { ring: (_, name) => void fired.push(name), size: (ctx) => ctx.state.text.length },
});
const ids = Array.from({ length: 100 }, (_, number) => `${number}`);
const fullWarning = expect.stringContaining('too full to migrate');

let world: World;
let bells: EntitiesOf<typeof Bell>;
let store: StateStore & { readonly index: StateIndex };
let fired: string[];
let log: LogRecorder;
let dueMs: number;

beforeEach(() => {
  [world, fired, log, store] = [new World(), [], new LogRecorder(), memoryStateStore()()];
  dueMs = world.simulation.runtime('test').wallMs() + 10 * minute;
});
afterEach(() => world.stop());

/** Returns lists in which each entity has one reminder, named after its id. */
const lists = (kind?: OldRecord['kind']): OldRecord[] =>
  oldReminderLists(
    'bell',
    shards,
    ids.map((id) => [id, id, dueMs]),
    kind,
  );

async function start(factory: StateStoreFactory = () => store, config = {}): Promise<void> {
  const node = await world.start('a', {
    joinAddresses: [],
    heartbeatIntervalMs: minute,
    logger: log.logger,
    ...config,
  });
  bells = node.entities(bell, { shards, store: factory, stateLoss: 'accepted' });
  await advance(second);
}

async function restart(): Promise<void> {
  world.crash('a');
  await start();
}

async function hasList(): Promise<boolean> {
  const stored = await Promise.all(lists().map(({ key }) => store.read(key)));
  return stored.some(({ value, events }) => events.length > 0 || value !== undefined);
}

async function expectFiredOnce(expected: readonly string[]): Promise<void> {
  await advance(12 * minute);
  expect(fired.toSorted()).toEqual(expected.toSorted());
}

/** Lets `count` writes add reminders, and passes later ones to `fault`. */
function failAfter(count: number, fault: () => Promise<void>) {
  const putTimes = store.index.putTimes.bind(store.index);
  const limit = { left: count, faults: 0 };
  store.index.putTimes = (key, times, epoch) => {
    if (times.wake === undefined || (limit.left -= 1) >= 0) return putTimes(key, times, epoch);
    limit.faults += 1;
    return fault();
  };
  return limit;
}
const hang = (): Promise<void> => new Promise(() => {});
const full = (): Promise<void> => Promise.reject(storageFull('no room'));

test.each(['append', 'save'] as const)(
  'a list written by %s is converted when its shard opens',
  async (kind) => {
    await writeRecords(store, lists(kind));
    expect(await hasList()).toBe(true);
    await start();
    expect(await hasList()).toBe(false);
    expect(await settle(bells.reminders('7'))).toMatchObject([{ name: '7', dueMs }]);
    expect(world.node('a').inspect().entities).toMatchObject([{ reminders: 100 }]);
    await expectFiredOnce(ids);
    expect(log.at('warn')).toEqual([]);
  },
);

test('a node whose store has lost its index names the reminders that it can’t deliver, and they fire once it is back', async () => {
  await writeRecords(store, lists());
  const { index } = store;
  Object.assign(store, { index: undefined });
  await start();
  expect(world.node('a').health()).toMatchObject({
    ready: false,
    reasons: [expect.stringContaining('Complete a custom store')],
  });
  Object.assign(store, { index });
  await restart();
  await expectFiredOnce(ids);
});

test.each([0, 30, 99])('a crash after %i copies loses and repeats no reminder', async (count) => {
  await writeRecords(store, lists());
  const limit = failAfter(count, hang);
  await start();
  expect([limit.faults > 0, await hasList()]).toEqual([true, true]);
  limit.left = Infinity;
  await restart();
  await settle(bells.forget('0', '0'));
  await expectFiredOnce(ids.slice(1));
});

test('a crash before the list is emptied repeats no reminder', async () => {
  await writeRecords(store, lists());
  const remove = store.delete.bind(store);
  let faults = 0;
  store.delete = () => ((faults += 1), hang());
  await start();
  expect([faults, await hasList()]).toEqual([shards, true]);
  store.delete = remove;
  await restart();
  await expectFiredOnce(ids);
});

test('reminders that are set or forgotten during the conversion take effect, and it ends when the node stops', async () => {
  await writeRecords(store, lists());
  const putTimes = store.index.putTimes.bind(store.index);
  let writes = 0;
  store.index.putTimes = async (...all) => {
    writes += 1;
    await new Promise<void>((resolve) => world.simulation.after(2 * second, resolve));
    await putTimes(...all);
  };
  store.stop = async () => {};
  await start();
  await settle(world.node('a').stop());
  await advance(minute);
  expect(writes).toBe(20 * shards);
  await start();
  expect(await hasList()).toBe(true);
  const options = { timeoutMs: minute };
  await settle(
    Promise.all([
      bells.forget('0', '0', options),
      bells.remind('1', '1', { afterMs: minute }, message('ring', 'new'), options),
    ]),
  );
  await expectFiredOnce([...ids.slice(2), 'new']);
});

test('in a full store, reminders wait and refuse changes, and those of a deleted entity are removed', async () => {
  await writeRecords(store, lists());
  const limit = failAfter(30, full);
  await start();
  await advance(11 * minute);
  expect([limit.faults > 0, fired, log.at('warn')]).toEqual([
    true,
    [],
    [expect.stringContaining('the store is full'), fullWarning],
  ]);
  expect(await store.index.tally('bell', [0, 1])).toEqual([]);
  expect(await settle(bells.reminders('7'))).toHaveLength(1);
  await expect(settle(bells.forget('7', '7'))).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
  await settle(Promise.all([bells.delete('0'), bells.delete('1'), bells.delete('2')]));
  expect(await settle(bells.reminders('0'))).toEqual([]);
  await restart();
  limit.left = Infinity;
  await expectFiredOnce(ids.slice(3));
  expect(await hasList()).toBe(false);
});

test('a crash between a deletion and the rewrite of the list does not fire the deleted reminder', async () => {
  await writeRecords(store, lists());
  const limit = failAfter(0, full);
  await start();
  const save = store.save.bind(store);
  let faults = 0;
  store.save = (key, ...rest) => (key.endsWith(':reminders') ? ((faults += 1), hang()) : save(key, ...rest));
  bells.delete('0').catch(() => {});
  await advance(second);
  expect(faults).toBe(1);
  store.save = save;
  limit.left = Infinity;
  await restart();
  await expectFiredOnce(ids.slice(1));
});

test('a replicated store in the oldest format that is full converts its lists once deletions have freed space', async () => {
  const states = ids.map((id) => oldState(`bell/${id}`, { text: 'x'.repeat(1_000) }));
  const factory = preparedReplicatedState((group) => writeUnnamed(group, [...states, ...lists()]), {
    totalMaxBytes: 110_000,
  });
  await start(factory, world.withRaft('a'));
  await advance(minute);
  expect(log.at('warn')).toContainEqual(fullWarning);
  expect(world.node('a').health().warnings).toContainEqual(expect.stringContaining('store.totalMaxBytes'));
  for (const id of ids.slice(0, 40)) await settle(bells.delete(id));
  await expectFiredOnce(ids.slice(40));
  expect(await settle(bells.get('99').ask.size())).toBe(1_000);
});
