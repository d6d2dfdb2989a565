// Tests that an entity is deleted at its deadline only under the expiry rule, and that setting a reminder
// respects the entity's lifecycle.
import {
  ask,
  durable,
  type DurableContext,
  message,
  type Messages,
  protocol,
  type StateStore,
  tell,
} from '@actor/core';
import { storageFull } from '@actor/core/plugin';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, FindableEntities } from '../../src/index.ts';
import { reminderStore } from './reminder-store.ts';
import { LogRecorder, World } from '../world.ts';

const [second, minute, day] = [1_000, 60_000, 86_400_000];
type Ctx = DurableContext<Messages, { count: number }, void>;
type Hook = (ctx: Ctx) => unknown;
const bodies: Hook[] = [];

const Cart = protocol('cart', {
  run: ask<number, unknown>(),
  open: ask<number, void>(),
  sleep: tell<number>(),
  buy: ask<void, readonly [count: number, headers: unknown]>(),
  count: ask<void, number>(),
  ring: tell<string>(),
});
let world: World;
let carts: FindableEntities<typeof Cart>;
let store: StateStore;
let log: LogRecorder;
let fired: string[];
let hooks: { start?: Hook; ring?: Hook };

const { settle, advance } = simulatedTime(() => world.simulation);
const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));

const cart = durable(Cart, {
  state: () => ({ count: 0 }),
  onStart: async (ctx) => void (await hooks.start?.(ctx as never)),
  on: {
    run: async (ctx, at) => bodies[at]?.(ctx as never),
    open(ctx, deleteAfterMs) {
      ctx.state.count = 1;
      ctx.deleteAfter(deleteAfterMs);
    },
    sleep: async (_, ms) => sleep(ms),
    buy(ctx) {
      ctx.deleteAt(null);
      return [ctx.state.count, ctx.headers] as const;
    },
    count: (ctx) => ctx.state.count,
    async ring(ctx, what) {
      fired.push(what);
      await hooks.ring?.(ctx as never);
    },
  },
});

function host(node: ClusterManager): FindableEntities<typeof Cart> {
  Object.assign(store, { scope: 'cluster', stop: () => Promise.resolve() });
  return node.entities(cart, { shards: 32, passivateAfterMs: 5 * second, store: () => store });
}

/** Starts a single node, or replaces it after an outage of that length. */
async function start(outageMs = 0): Promise<void> {
  if (outageMs > 0) world.crash('a');
  await advance(outageMs);
  carts = host(
    await world.start('a', { joinAddresses: [], heartbeatIntervalMs: minute, logger: log.logger }),
  );
}

beforeEach(() => {
  [world, log, fired, hooks] = [new World(), new LogRecorder(), [], {}];
  ({ store } = reminderStore());
});
afterEach(() => world.stop());

const run = (body: Hook): Promise<unknown> => settle(carts.get('7').ask.run(bodies.push(body) - 1));
const open = (afterMs: number): Promise<void> => settle(carts.get('7').ask.open(afterMs));
const count = (): Promise<number> => settle(carts.get('7').ask.count());
const now = (): number => world.seat('a').runtime.wallMs();
const isStored = async (id = '7'): Promise<boolean> =>
  (await store.read?.(`cart/${id}`))?.value !== undefined;
const remind = (afterMs: number): Promise<void> =>
  settle(carts.remind('7', 'a', { afterMs }, message('ring', 'a')));

describe('on one node', () => {
  beforeEach(() => start());

  describe('entities that expire in quick succession', () => {
    const ids = Array.from({ length: 40 }, (_, at) => `${at}`);
    const countStored = async (): Promise<number> =>
      (await Promise.all(ids.map((id) => isStored(id)))).filter(Boolean).length;

    beforeEach(async () => {
      const firstMs = now() + minute;
      for (const [at, id] of ids.entries()) await settle(carts.get(id).ask.open(firstMs + 2 * at - now()));
      await advance(firstMs + 100 - now());
    });

    test('are deleted together, at most 250 ms late', async () => {
      expect(await countStored()).toBe(30);
      await advance(175);
      expect(await countStored()).toBe(0);
    });

    test('handle no message while they wait for their deletion', async () => {
      expect(await settle(carts.get('20').ask.count())).toBe(0);
      expect(await countStored()).toBe(29);
      await settle(carts.get('20').ask.open(day));
      await advance(second);
      expect([await countStored(), await isStored('20')]).toEqual([1, true]);
    });
  });

  test.each([
    ['deleteAt', 7 * 365 * day, 'use deleteAfter'],
    ['deleteAt', 50 * 365 * day, 'use deleteAfter'],
    ['deleteAt', new Date(365 * day), 'use deleteAfter'],
    ['deleteAt', new Date(0), 'valid Date'],
    ['deleteAfter', 0, 'positive'],
    ['deleteAfter', Infinity, 'finite'],
    ['deleteAfter', '5', 'number'],
  ] as const)('ctx.%s(%o) is rejected', async (method, value, why) => {
    await expect(run((ctx) => ctx[method](value as never))).rejects.toThrow(why);
  });

  test('the deadline of deleteAfter() can be read from the entity and from its handle, and can be removed', async () => {
    const deadlineMs = await run((ctx) => {
      ctx.deleteAfter(minute);
      ctx.remind('a', { afterMs: day }, message('ring', 'a'));
      return Math.ceil(ctx.now() + minute);
    });
    const read = async (): Promise<unknown[]> => [
      await run((ctx) => ctx.expiresAt()),
      await settle(carts.expiresAt('7')),
    ];
    expect(await read()).toEqual([deadlineMs, deadlineMs]);
    await run((ctx) => ctx.deleteAfter(null));
    expect(await read()).toEqual([undefined, undefined]);
  });

  test('an entity that expired during an outage does not answer the first message', async () => {
    await open(minute);
    await start(day);
    expect(await count()).toBe(0);
  });

  test.each([
    ['renews it', day, 1],
    ['does not renew it', undefined, 0],
  ])(
    'a message to an expired entity is handled only after an overdue reminder that %s',
    async (_, deleteAfterMs, expected) => {
      hooks.ring = (ctx) => deleteAfterMs && ctx.deleteAfter(deleteAfterMs);
      await open(2 * minute);
      await remind(minute);
      await start(day);
      expect([await count(), fired]).toEqual([expected, ['a']]);
    },
  );

  test('an expired entity is not deleted while a reminder that was due before the expiry is being retried', async () => {
    await open(20 * second);
    await remind(10 * second);
    hooks.ring = () => Promise.reject(new Error('unavailable'));
    await advance(minute);
    await expect(count()).rejects.toThrow('an earlier reminder, which may renew it, keeps failing');
    hooks.ring = (ctx) => ctx.deleteAfter(day);
    await advance(2 * minute);
    expect(await count()).toBe(1);
  });

  test.each([0, 6 * second])(
    'a message to an expired entity is held until a retried reminder cancels the expiry (idle for %i ms)',
    async (idleMs) => {
      const renewsMs = now() + 15 * second;
      hooks.ring = (ctx) => {
        if (fired.includes('late')) return undefined;
        return now() < renewsMs ? Promise.reject(new Error('not yet')) : ctx.deleteAt(null);
      };
      await remind(second);
      await open(second);
      await advance(2 * second + idleMs);
      carts.get('7').tell.ring('late');
      await expect(count()).rejects.toMatchObject({ code: 'ACTOR_SHARD_MOVING' });
      await advance(minute);
      expect([fired.at(-1), await count()]).toEqual(['late', 1]);
    },
  );

  test('a message that arrives after deleteAt does not wait for the overdue reminders of other entities', async () => {
    hooks.ring = () => sleep(3 * second);
    const ids = Array.from({ length: 200 }, (_, id) => `${id}`);
    for (const [at, id] of ids.entries()) {
      await settle(carts.get(id).ask.open(2 * minute));
      await settle(carts.remind(id, 'a', { afterMs: minute + at }, message('ring', id)));
    }
    await start(day);
    await advance(second);
    expect(await settle(carts.get('199').ask.count())).toBe(0);
    expect(fired).toContain('199');
  });

  test('a reminder’s handler can change the state even if the state and the reminder update are too large for one write', async () => {
    const save = store.save.bind(store);
    let rejected = 0;
    store.save = (...all) =>
      all[3]?.times === undefined
        ? save(...all)
        : ((rejected += 1), Promise.reject(storageFull('too large')));
    hooks.ring = (ctx) => (ctx.state.count += 1);
    await remind(second);
    await advance(minute);
    expect([fired, await count(), await settle(carts.reminders('7')), rejected]).toEqual([['a'], 1, [], 1]);
  });
});

describe('setting a reminder', () => {
  beforeEach(() => start());

  test.each([
    ['the same payload', 'a', ['a', 'behind']],
    ['another payload', 'b', ['a', 'behind', 'b']],
  ])(
    'a due reminder keeps its position in the mailbox when it is set again for the same time with %s',
    async (_, payload, expected) => {
      const at = now() + second;
      await run((ctx) => ctx.remind('a', { at }, message('ring', 'a')));
      world.simulation.after(1.5 * second, () => carts.get('7').tell.ring('behind'));
      await run(async (ctx) => {
        await sleep(2 * second);
        ctx.remind('a', { at }, message('ring', payload));
      });
      await advance(minute);
      expect(fired).toEqual(expected);
    },
  );

  test('a reminder that its handler sets again for the same time runs again', async () => {
    const at = now() + second;
    const arm: Hook = (ctx) => ctx.remind('a', { at }, message('ring', 'a'));
    hooks.ring = (ctx) => (fired.length < 3 ? arm(ctx) : undefined);
    await run(arm);
    await advance(minute);
    expect(fired).toEqual(['a', 'a', 'a']);
  });

  test('a due reminder still fires if the entity’s onStart reschedules it during activation', async () => {
    hooks.start = (ctx) => ctx.remind('a', { afterMs: minute }, message('ring', 'a'));
    await count();
    await advance(3.5 * minute);
    expect(fired).toEqual(['a', 'a', 'a']);
  });

  test('a handler that deletes its entity leaves no reminder', async () => {
    await run((ctx) => {
      ctx.delete();
      ctx.remind('a', { afterMs: second }, message('ring', 'a'));
    });
    await advance(minute);
    expect([fired, await settle(carts.reminders('7'))]).toEqual([[], []]);
  });
});

describe('in a cluster', () => {
  const ids = Array.from({ length: 24 }, (_, number) => `${number}`);
  const all = <T>(call: (id: string) => Promise<T>): Promise<T[]> => settle(Promise.all(ids.map(call)));
  const ownedBy = async (name: string): Promise<string[]> => {
    const owners = await all(async (id) => world.node('a').locate(carts.get(id)));
    const owned = ids.filter((_, at) => owners[at] === name);
    expect(owned).not.toEqual([]);
    return owned;
  };
  const stored = async (): Promise<string[]> => {
    const found = await all(isStored);
    return ids.filter((_, at) => found[at]);
  };
  async function form(names: string, hasConsensus = false): Promise<void> {
    const own = hasConsensus
      ? Object.fromEntries([...names].map((name) => [name, world.withRaft(name)]))
      : {};
    const nodes = await world.of(names, { logger: log.logger }, own);
    for (const node of nodes.toReversed()) carts = host(node);
    await advance(3 * second);
  }

  test.each([true, false])(
    'a message that was sent before an entity expired still reaches it if the entity moves to another node (consensus: %s)',
    async (hasConsensus) => {
      await form('abc', hasConsensus);
      const [late = '', ...timely] = await ownedBy('b');
      await all((id) => carts.get(id).ask.open(2 * second));
      for (const id of ids) carts.get(id).tell.sleep(3 * second);
      const bought = Promise.all(timely.map((id) => carts.get(id).ask.buy(undefined, { timeoutMs: minute })));
      await advance(500);
      const stopped = world.node('b').stop({ deadlineMs: 20 * second });
      await advance(2 * second);
      expect(await settle(carts.get(late).ask.count(undefined, { timeoutMs: minute }))).toBe(0);
      expect(await settle(bought)).toEqual(timely.map(() => [1, undefined]));
      expect(timely).not.toEqual([]);
      await settle(stopped);
    },
  );

  test('a leaving node stops even while the deletion of an expired entity waits for a slow store, and the entity is still deleted', async () => {
    await form('abc', true);
    const [id = ''] = await ownedBy('b');
    await settle(carts.get(id).ask.open(second));
    const storeDelete = store.delete?.bind(store);
    const slow: StateStore['delete'] = (...call) => sleep(20 * second).then(() => storeDelete?.(...call));
    Object.assign(store, { delete: slow });
    await advance(2 * second);
    Object.assign(store, { delete: storeDelete });
    const stopped = world.node('b').stop({ deadlineMs: 10 * minute });
    await advance(15 * second);
    expect([world.node('b').status(), await isStored(id)]).toEqual(['stopped', false]);
    await settle(stopped);
  });

  test.each(['ab', 'abc'])(
    'a node whose clock is ahead deletes nothing, keeps answering, and warns (nodes: %s)',
    async (names) => {
      await form(names);
      await all((id) => carts.get(id).ask.open(day));
      world.seat('b').runtime.jump(60 * day);
      await advance(15 * second);
      expect(await all((id) => carts.get(id).ask.count())).toEqual(ids.map(() => 1));
      expect(world.node('b').health().warnings).toContainEqual(expect.stringContaining('ahead of its peers'));
      expect(log.at('warn')).toContainEqual(expect.stringContaining('clock of this node'));
    },
  );

  test('a node whose clock is a day behind keeps its expired entities, but rejects asks to them', async () => {
    await form('abc');
    const owned = await ownedBy('b');
    world.seat('b').runtime.jump(-day);
    await all((id) => carts.get(id).ask.open(5 * second));
    expect(await all((id) => carts.get(id).ask.count())).toEqual(ids.map(() => 1));
    await advance(15 * second);
    expect(await stored()).toEqual(owned);
    await expect(settle(carts.get(owned[0] ?? '').ask.count())).rejects.toThrow('Synchronize the clocks');
    world.seat('b').runtime.jump(day);
    await advance(25 * second);
    expect([await stored(), world.node('b').health().warnings ?? []]).toEqual([
      [],
      expect.not.arrayContaining([expect.stringContaining('clock')]),
    ]);
  });

  test('a node that starts with a wrong clock deletes nothing before its peers have replied', async () => {
    await form('ab');
    await all((id) => carts.get(id).ask.open(day));
    const node = world.make('c');
    world.seat('c').runtime.jump(60 * day);
    host(node);
    await settle(node.start());
    await advance(15 * second);
    expect(await stored()).toEqual(ids);
  });
});
