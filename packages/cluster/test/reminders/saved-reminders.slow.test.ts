// Tests the reminders and the expiry that a handler sets.
import {
  ActorError,
  ask,
  durable,
  type DurableContext,
  memoryStateStore,
  message,
  type Messages,
  protocol,
  type StateStore,
  tell,
  withHeaders,
} from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, EntitiesOf } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];
const { settle, advance } = simulatedTime(() => world.simulation);

type Ctx = DurableContext<Messages, { count: number }, void, unknown, number>;
type Body = (ctx: Ctx) => unknown;
const Bell = protocol('bell', {
  run: ask<number, unknown>(),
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
let onRing: Body;
const bodies: Body[] = [];
const log = new LogRecorder();

const bell = durable(Bell, {
  state: () => ({ count: 0 }),
  apply: (state, amount: number) => void (state.count += amount),
  onStart: (ctx) => void activations.push(`${ctx.entityId}`),
  on: {
    run: async (ctx, at) => bodies[at]?.(ctx as never),
    ring(ctx, what) {
      fired.push(what);
      onRing(ctx as never);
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
  [fired, activations, writes, log.lines.length] = [[], [], [], 0];
  onRing = (ctx) => ctx.record(1);
  store = spied();
});
afterEach(() => world.stop());

const send = (body: Body, ref = bells.get('7')): Promise<unknown> => ref.ask.run(bodies.push(body) - 1);
const run = (body: Body): Promise<unknown> => settle(send(body));
/** Changes the state, in one transaction with `more`. */
const save = (more: Body = () => {}): Promise<unknown> => run((ctx) => (ctx.record(1), more(ctx)));
const remind = (ctx: Ctx, afterMs: number, name = 'a'): void =>
  ctx.remind(name, { afterMs }, message('ring', name));
const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));
const now = (): number => world.seat('a').runtime.wallMs();
const count = (): Promise<number> => settle(bells.get('7').ask.count());
const names = async (id = '7'): Promise<string[]> =>
  (await settle(bells.reminders(id))).map(({ name }) => name);

describe('a transaction with a reminder', () => {
  beforeEach(start);

  test.each([
    ['a new entity', 'save'],
    ['a stored entity', 'append'],
  ])('takes one write, and handling the reminder takes one more (%s)', async (_, write) => {
    if (write === 'append') await save();
    writes = [];
    await save((ctx) => remind(ctx, minute));
    await restart();
    await advance(minute - second);
    expect(fired).toEqual([]);
    await advance(10 * minute);
    expect([fired, writes, await names()]).toEqual([['a'], [write, 'append'], []]);
  });

  test('a reminder that recurs or that its handler sets again costs one write each time', async () => {
    onRing = (ctx) => {
      ctx.record(1);
      if (fired.at(-1) === 'a') remind(ctx, minute);
    };
    await save((ctx) => {
      remind(ctx, minute);
      ctx.remind('b', { cron: '* * * * *' }, message('ring', 'b'));
    });
    await advance(5 * minute + second);
    expect(fired.toSorted().join('')).toBe('aaaaabbbbb');
    expect(writes).toHaveLength(11);
    expect(writes).not.toContain('putTimes');
  });

  test('leaves other reminders unchanged, and removes one with forget()', async () => {
    await save((ctx) => ['a', 'b', 'c'].map((name, at) => remind(ctx, (at + 1) * minute, name)));
    await save((ctx) => ctx.forget('b'));
    await save();
    expect(node.inspect().entities).toMatchObject([{ reminders: 2 }]);
    await advance(5 * minute);
    expect(fired).toEqual(['a', 'c']);
  });

  test('a reminder gets the headers of the message that set it', async () => {
    let headers: unknown;
    onRing = (ctx) => (headers = ctx.headers);
    await settle(send((ctx) => remind(ctx, 1), withHeaders(bells.get('7'), { tenant: 'x' })));
    await advance(second);
    expect(headers).toEqual({ tenant: 'x' });
  });

  test.each<[string, Body, string]>([
    ['a negative delay', (ctx) => remind(ctx, -1), 'afterMs: '],
    ['an empty name', (ctx) => remind(ctx, 1, ''), 'name'],
    ['no message', (ctx) => ctx.remind('a', { afterMs: 1 }, undefined as never), 'message'],
    ['no time', (ctx) => ctx.remind('a', undefined as never, message('ring', 'a')), 'time'],
    ['an expiry in seconds', (ctx) => ctx.deleteAt(1_800_000_000), 'not seconds'],
    ['an invalid date', (ctx) => ctx.deleteAt(new Date('soon')), 'deleteAt: '],
    ['an empty expiry', (ctx) => ctx.deleteAt('' as never), 'deleteAt: '],
    ['an expiry of false', (ctx) => ctx.deleteAt(false as never), 'deleteAt: '],
    ['an expiry of 0', (ctx) => ctx.deleteAt(0), 'deleteAt: '],
  ])('writes nothing if it has %s', async (_, body, why) => {
    world.seat('a').runtime.jump(2 * 365 * day);
    await expect(save(body)).rejects.toMatchObject({
      cause: { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(why) },
    });
    expect(writes).toEqual([]);
  });

  test('changes no reminder if the store rejects it', async () => {
    await save((ctx) => remind(ctx, minute));
    const before = { save: store.save.bind(store), append: store.append.bind(store) };
    store.save = store.append = () =>
      Promise.reject(new ActorError('ACTOR_STORAGE_FULL', 'Full.', { outcome: 'none' }));
    await expect(save((ctx) => (remind(ctx, second, 'b'), ctx.forget('a')))).rejects.toThrow('Full.');
    Object.assign(store, before);
    await advance(2 * minute);
    expect(fired).toEqual(['a']);
  });

  test('its reminder fires even if the store never acknowledged the write', async () => {
    const write = store.save.bind(store);
    await advance(second);
    store.save = (...all) => write(...all).then(() => Promise.reject(new Error('ECONNRESET')));
    await expect(save((ctx) => remind(ctx, minute))).rejects.toThrow('ECONNRESET');
    await advance(3 * minute);
    expect(fired).toEqual(['a']);
  });

  test('changes neither reminders nor the expiry if its handler throws', async () => {
    await save((ctx) => remind(ctx, minute));
    const failing: Body = (ctx) => {
      remind(ctx, second, 'b');
      ctx.forget('a');
      ctx.deleteAt(now() + second);
      throw new Error('out of paper');
    };
    await expect(save(failing)).rejects.toThrow('out of paper');
    await advance(2 * minute);
    expect([fired, await count()]).toEqual([['a'], 2]);
  });

  test('its reminder and concurrent reminders from the handle are all stored', async () => {
    const outside = ['b', 'c', 'd'].map((name) =>
      bells.remind('7', name, { afterMs: hour }, message('ring', name)),
    );
    await settle(Promise.all([send((ctx) => remind(ctx, hour)), ...outside]));
    expect((await names()).toSorted()).toEqual(['a', 'b', 'c', 'd']);
  });

  test('a reminder fires even if the previous owner stored it after the shard had moved', async () => {
    await save((ctx) => remind(ctx, day));
    const { times } = (await store.read('bell/7')) ?? {};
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
    await save((ctx) => remind(ctx, 20 * second));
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
    await save((ctx) => {
      ctx.deleteAt(new Date(now() + hour));
      remind(ctx, minute);
      remind(ctx, day, 'b');
    });
    expect(await names()).toEqual(['a', 'b']);
    await advance(2 * minute);
    await restart();
    [activations, writes] = [[], []];
    await advance(hour);
    expect([[...activations], writes, await names(), await count()]).toEqual([[], ['delete'], [], 0]);
  });

  test('deleteAt deletes an active entity after its running handler has finished', async () => {
    await save((ctx) => ctx.deleteAt(now() + 10));
    await run(async (ctx) => {
      await sleep(second);
      ctx.record(1);
    });
    expect(await count()).toBe(0);
  });

  test.each([null, day])(
    'a due deleteAt has no effect after a running handler has changed it to %s',
    async (ms) => {
      await save((ctx) => ctx.deleteAt(now() + 10));
      await run(async (ctx) => {
        await sleep(second);
        ctx.deleteAt(ms && now() + ms);
      });
      await advance(minute);
      expect(await count()).toBe(1);
    },
  );

  test('deleteAt is retried through a long store failure', async () => {
    await save((ctx) => ctx.deleteAt(now() + minute));
    const write = store.delete.bind(store);
    let failures = 0;
    store.delete = () => (
      (failures += 1),
      Promise.reject(new ActorError('ACTOR_STORAGE_CORRUPT', 'No.', { outcome: 'none' }))
    );
    await advance(hour);
    expect(failures).toBeGreaterThan(1);
    store.delete = write;
    await advance(minute);
    expect(await count()).toBe(0);
  });

  test('deleteAt is removed with its entity, and does not affect a new entity with the same id', async () => {
    await save((ctx) => ctx.deleteAt(now() + minute));
    await settle(bells.delete('7'));
    await save();
    await advance(2 * minute);
    expect(await count()).toBe(1);
  });
});

test('a store without an index rejects reminders and an expiry', async () => {
  Object.assign(store, { index: undefined });
  await start();
  const cause = { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('index') };
  for (const body of [(ctx) => remind(ctx, 1), (ctx) => ctx.deleteAt(now())] satisfies Body[])
    await expect(save(body)).rejects.toMatchObject({ cause });
  await expect(settle(bells.remind('7', 'a', { afterMs: 1 }, message('ring', 'a')))).rejects.toMatchObject(
    cause,
  );
  expect(writes).toEqual([]);
});
