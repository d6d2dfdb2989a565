// Tests the options `remind` and `deleteAt` of a save, and the migration of reminders from per-shard lists to
// their entities.
import {
  actor,
  ActorError,
  ask,
  type HandlerContext,
  memoryStateStore,
  message,
  type Messages,
  protocol,
  type SavedReminder,
  type StateStore,
  tell,
  type WakeOptions,
  withHeaders,
} from '@actor/core';
import { notUpgraded } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, EntitiesOf } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];
const { settle, advance } = simulatedTime(() => world.simulation);

type Ctx = HandlerContext<Messages, { count: number }, void>;
const Bell = protocol('bell', {
  run: ask<(ctx: Ctx) => Promise<unknown>, unknown>(),
  ring: tell<string>(),
  count: ask<void, number>(),
});
let world: World;
let node: ClusterManager;
let bells: EntitiesOf<typeof Bell>;
let store: StateStore;
let fired: string[];
let activations: string[];
/** The names of the store calls that have written an entity. */
let writes: string[];
let onRing: (ctx: Ctx) => Promise<void>;
let applies: number;
const log = new LogRecorder();

const bell = actor(Bell, {
  state: () => ({ count: 0 }),
  apply(state, event: number | 'once') {
    applies += 1;
    // The first call is the trial on a copy of the state, which must pass.
    if (event === 'once' && applies > 1) throw new Error('not twice');
    state.count += 1;
  },
  onStart: (ctx) => void activations.push(`${ctx.entityId}`),
  on: {
    run: (ctx, body) => body(ctx as never),
    async ring(ctx, what) {
      fired.push(what);
      await onRing(ctx as never);
    },
    count: (ctx) => ctx.state.count,
  },
});

function spied(): StateStore {
  const made = memoryStateStore()();
  const spy = (of: object, name: string): void => {
    const call = Reflect.get(of, name).bind(of);
    Reflect.set(of, name, (key: string, ...rest: unknown[]) => {
      if (key.includes('/')) writes.push(name);
      return call(key, ...rest);
    });
  };
  for (const name of ['save', 'append', 'delete']) spy(made, name);
  spy(made.index, 'putTimes');
  return made;
}

async function start(): Promise<void> {
  node = await world.start('a', { joinAddresses: [], heartbeatIntervalMs: minute, logger: log.logger });
  bells = node.entities(bell, {
    serializePayloads: false,
    shards: 4,
    passivateAfterMs: second,
    store: () => store,
    stateLoss: 'accepted',
  });
}

async function restart(): Promise<void> {
  world.crash('a');
  await start();
}

beforeEach(() => {
  world = new World();
  [fired, activations, writes, applies, log.lines.length] = [[], [], [], 0, 0];
  onRing = (ctx) => ctx.record(1);
  store = spied();
});
afterEach(() => world.stop());

const run = (body: (ctx: Ctx) => Promise<unknown>, id = '7'): Promise<unknown> =>
  settle(bells.get(id).ask.run(body));
const save = (options: WakeOptions, id = '7'): Promise<unknown> =>
  run((ctx) => ((ctx.state.count += 1), ctx.save(options)), id);
const after = (afterMs: number, name = 'a'): SavedReminder => ({
  name,
  time: { afterMs },
  message: message('ring', name),
});
const now = (): number => world.seat('a').runtime.wallMs();
const count = (): Promise<number> => settle(bells.get('7').ask.count());
const names = async (id = '7'): Promise<string[]> =>
  (await settle(bells.reminders(id))).map(({ name }) => name);

describe('a save with a reminder', () => {
  beforeEach(start);

  test.each([
    ['save', (ctx: Ctx) => ctx.save({ remind: after(minute) })],
    ['append', (ctx: Ctx) => ctx.record(1, { remind: after(minute) })],
  ])(
    'saving a state with a reminder takes one write, and handling the reminder takes one more (%s)',
    async (write, body) => {
      await run(body);
      await restart();
      await advance(minute - second);
      expect(fired).toEqual([]);
      await advance(10 * minute);
      // A snapshot of the initial state precedes the first event.
      const base = write === 'append' ? ['save'] : [];
      expect([fired, writes, await names()]).toEqual([['a'], [...base, write, 'append'], []]);
    },
  );

  test('a reminder that recurs or that its handler sets again costs one write each time', async () => {
    onRing = (ctx) => ctx.save(fired.at(-1) === 'a' ? { remind: after(minute) } : undefined);
    await save({
      remind: [after(minute), { name: 'b', time: { cron: '* * * * *' }, message: message('ring', 'b') }],
    });
    await advance(5 * minute + second);
    expect(fired.toSorted().join('')).toBe('aaaaabbbbb');
    expect(writes).toEqual(Array.from({ length: 11 }, () => 'save'));
  });

  test('a save leaves other reminders unchanged, and removes one with `time: null`', async () => {
    await save({ remind: [after(minute, 'a'), after(2 * minute, 'b'), after(3 * minute, 'c')] });
    await save({ remind: { name: 'b', time: null } });
    await save({});
    expect(node.inspect().entities).toMatchObject([{ reminders: 2 }]);
    await advance(5 * minute);
    expect(fired).toEqual(['a', 'c']);
  });

  test('a saved reminder gets the headers of the message that set it', async () => {
    let headers: unknown;
    onRing = async (ctx) => void (headers = ctx.headers);
    const ref = withHeaders(bells.get('7'), { tenant: 'x' });
    await settle(ref.ask.run((ctx) => ctx.save({ remind: after(1) })));
    await advance(second);
    expect(headers).toEqual({ tenant: 'x' });
  });

  test.each([
    [{ remind: { ...after(1), time: { afterMs: -1 } } }, 'afterMs: '],
    [{ remind: { ...after(1), name: '' } }, 'name'],
    [{ remind: { name: 'a', time: { afterMs: 1 } } }, 'message: '],
    [{ remind: { name: 'a', message: message('ring', 'a') } }, 'time'],
    [{ remind: { ...after(1), mesage: 1 } }, 'mesage'],
    [{ remind: 'tomorrow' }, 'remind'],
    [{ remnid: after(1) }, 'remind'],
    [{ deleteAt: 1_800_000_000 }, 'not seconds'],
    [{ deleteAt: new Date('soon') }, 'deleteAt: '],
    [{ deleteAt: '' }, 'deleteAt: '],
    [{ deleteAt: false }, 'deleteAt: '],
    [{ deleteAt: 0 }, 'deleteAt: '],
  ])('a save with the invalid options %j writes nothing', async (options, why) => {
    world.seat('a').runtime.jump(2 * 365 * day);
    for (const body of [
      (ctx: Ctx) => ctx.save(options as never),
      (ctx: Ctx) => ctx.record(1, options as never),
    ])
      await expect(run(body)).rejects.toMatchObject({
        cause: { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(why) },
      });
    expect(writes).toEqual([]);
  });

  test('a save that the store rejects changes no reminder', async () => {
    await save({ remind: after(minute) });
    const write = store.save.bind(store);
    store.save = () => Promise.reject(new ActorError('ACTOR_STORAGE_FULL', 'Full.', { outcome: 'none' }));
    await expect(save({ remind: [after(second, 'b'), { name: 'a', time: null }] })).rejects.toThrow('Full.');
    store.save = write;
    await advance(2 * minute);
    expect(fired).toEqual(['a']);
  });

  test('a saved reminder fires even if the store never acknowledged the write', async () => {
    const write = store.save.bind(store);
    store.save = (...all) => write(...all).then(() => Promise.reject(new Error('ECONNRESET')));
    await expect(save({ remind: after(minute) })).rejects.toThrow('ECONNRESET');
    await advance(3 * minute);
    expect(fired).toEqual(['a']);
  });

  test('reminder changes are undone together with an event for which `apply` throws after the write', async () => {
    await save({ remind: after(minute) });
    const options = { remind: [after(second, 'b'), { name: 'a', time: null }], deleteAt: now() + second };
    await expect(run((ctx) => ctx.record('once', options))).rejects.toThrow('not twice');
    await advance(2 * minute);
    expect([fired, await count()]).toEqual([['a'], 2]);
  });

  test('a saved reminder and concurrent reminders from the handle are all stored', async () => {
    const outside = ['b', 'c', 'd'].map((name) =>
      bells.remind('7', name, { afterMs: hour }, message('ring', name)),
    );
    await settle(
      Promise.all([bells.get('7').ask.run((ctx) => ctx.save({ remind: after(hour) })), ...outside]),
    );
    expect((await names()).toSorted()).toEqual(['a', 'b', 'c', 'd']);
  });

  test('a reminder fires even if the previous owner stored it after the shard had moved', async () => {
    await save({ remind: after(day) });
    const { times } = (await store.read?.('bell/7')) ?? {};
    store = spied();
    await restart();
    await advance(hour);
    await store.load('bell/7', 1);
    world.seat('a').runtime.jump(day);
    await store.index?.putTimes('bell/7', times as never, 1);
    await advance(minute + second);
    expect(fired).toEqual(['a']);
  });

  test('a reminder does not fire if the previous owner deleted it after the shard had moved', async () => {
    await save({ remind: after(20 * second) });
    await restart();
    await advance(second);
    const epoch = Math.floor(now());
    await store.load('bell/7', epoch);
    await store.index?.putTimes('bell/7', { revision: 2 }, epoch);
    activations = [];
    await advance(minute);
    expect([fired, activations]).toEqual([[], []]);
  });
});

describe('`deleteAt`', () => {
  beforeEach(start);

  test('deleteAt deletes a passivated entity in one write, without activating it', async () => {
    await save({ deleteAt: new Date(now() + hour), remind: [after(minute), after(day, 'b')] });
    expect(await names()).toEqual(['a', 'b']);
    await advance(2 * minute);
    await restart();
    [activations, writes] = [[], []];
    await advance(hour);
    expect([[...activations], writes, await names(), await count()]).toEqual([[], ['delete'], [], 0]);
  });

  test('deleteAt deletes an active entity after its running handler has finished', async () => {
    const slowly = async (ctx: Ctx): Promise<void> => {
      await ctx.record(1, { deleteAt: now() + 10 });
      await new Promise<void>((resolve) => void world.simulation.after(second, resolve));
      await ctx.record(1);
    };
    await run(slowly);
    expect(await count()).toBe(0);
  });

  test.each([null, day])(
    'a due deleteAt has no effect after a running handler has changed it to %s',
    async (ms) => {
      await run(async (ctx) => {
        await ctx.record(1, { deleteAt: now() + 10 });
        await new Promise<void>((resolve) => void world.simulation.after(second, resolve));
        await ctx.save({ deleteAt: ms && now() + ms });
      });
      await advance(minute);
      expect(await count()).toBe(1);
    },
  );

  test('deleteAt is retried through a long store failure', async () => {
    await save({ deleteAt: now() + minute });
    const write = store.delete.bind(store);
    store.delete = () => Promise.reject(new ActorError('ACTOR_STORAGE_CORRUPT', 'No.', { outcome: 'none' }));
    await advance(hour);
    store.delete = write;
    await advance(minute);
    expect(await count()).toBe(0);
  });

  test('deleteAt is removed with its entity, and does not affect a new entity with the same id', async () => {
    await save({ deleteAt: now() + minute });
    await settle(bells.delete('7'));
    await save({});
    await advance(2 * minute);
    expect(await count()).toBe(1);
  });
});

test('a store without an index rejects a save with remind or deleteAt, and suggests ctx.remind()', async () => {
  Object.assign(store, { index: undefined });
  await start();
  for (const options of [{ remind: after(1) }, { deleteAt: now() }])
    await expect(save(options)).rejects.toMatchObject({
      cause: { message: expect.stringContaining('ctx.remind()') },
    });
  expect(writes).toEqual([]);
});

describe('a store that an earlier release has written to', () => {
  let isUpgraded: boolean;
  const ids = Array.from({ length: 100 }, (_, number) => `${number}`);
  const isListed = async (): Promise<boolean> => {
    const lists = await Promise.all(
      [0, 1, 2, 3].map(async (shard) => store.read?.(`bell:${shard}:reminders`)),
    );
    return lists.some((list) => list?.value !== undefined || list?.events.length !== 0);
  };
  beforeEach(async () => {
    isUpgraded = false;
    Object.assign(store.index ?? {}, { isUpgraded: async () => isUpgraded });
    await start();
    await settle(
      Promise.all(ids.map((id) => bells.remind(id, 'a', { afterMs: 10 * minute }, message('ring', id)))),
    );
  });

  test('a store that is not upgraded keeps reminders in one list per shard, and rejects a save that sets a reminder', async () => {
    await expect(save({ remind: after(1) })).rejects.toMatchObject({
      cause: { message: notUpgraded('keep "remind" and "deleteAt" with a save').message },
    });
    await advance(5 * minute);
    expect([writes, await isListed()]).toEqual([[], true]);
  });

  test.each([
    ['in the background', () => advance(minute + second)],
    ['on the first save with deleteAt', () => save({ deleteAt: now() + day }).then(() => advance(second))],
    ['at the next start', () => restart().then(() => advance(second))],
  ])(
    'reminders move from per-shard lists to their entities after the store is upgraded, %s',
    async (_, next) => {
      const before = await settle(bells.reminders('7'));
      isUpgraded = true;
      await next();
      expect([await isListed(), await settle(bells.reminders('7'))]).toEqual([false, before]);
      expect(node.inspect().entities).toMatchObject([{ reminders: 100 }]);
      await advance(10 * minute);
      expect(fired.toSorted()).toEqual(ids.toSorted());
      expect(log.at('warn')).toEqual([]);
    },
  );

  test('no reminder is lost or repeated when the node crashes during the migration', async () => {
    const index = store.index as NonNullable<StateStore['index']>;
    const putTimes = index.putTimes.bind(index);
    const stuck = (...all: Parameters<typeof putTimes>) =>
      writes.length < 50 ? putTimes(...all) : new Promise(() => {});
    Object.assign(store.index ?? {}, { putTimes: stuck });
    isUpgraded = true;
    await advance(minute + second);
    expect([writes.length, await isListed()]).toEqual([50, true]);
    Object.assign(store.index ?? {}, { putTimes });
    await restart();
    await settle(bells.forget('0', 'a'));
    await advance(10 * minute);
    expect(fired.toSorted()).toEqual(ids.slice(1).toSorted());
  });

  test('reminders that are set or forgotten during the migration take effect', async () => {
    isUpgraded = true;
    const changes = ids.map(async (id, number) => {
      if (number === 50) await bells.get('x').ask.run((ctx) => ctx.save({ deleteAt: now() + day }));
      await (number % 2 === 0
        ? bells.forget(id, 'a')
        : bells.remind(id, 'a', { afterMs: minute }, message('ring', `new ${id}`)));
    });
    await settle(Promise.all(changes));
    await advance(11 * minute);
    expect(fired.toSorted()).toEqual(
      ids
        .filter((id) => Number(id) % 2 === 1)
        .map((id) => `new ${id}`)
        .toSorted(),
    );
  });
});
