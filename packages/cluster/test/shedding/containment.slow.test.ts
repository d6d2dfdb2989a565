// One caller's trouble costs the other callers nothing once its cause has ended.

import { ask, durable, protocol, reliable, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import {
  advanceClockDuringWork,
  type Load,
  type Phases,
  rejected,
  resultOf,
  runPhases,
  tally,
} from '../../../testkit/test/overload-phases.ts';
import { World } from '../world.ts';
import { slowStore } from './slow-store.ts';

const messages = {
  add: ask<string>(),
  note: tell<string>(),
  work: ask<number>(),
  quit: tell(),
  log: ask<void, string[]>(),
};
const timeoutMs = 5_000;
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

/** Starts a node with two entity types. Only `users` has the slow store. */
async function start(latencyMs: () => number, connections?: number) {
  const world = new World();
  const { simulation } = world;
  const runtime = world.runtime('a');
  advanceClockDuringWork(simulation, runtime);
  const cluster = world.make('a', { runtime, joinAddresses: [] });
  const host = (name: string, store: ReturnType<typeof slowStore>) =>
    cluster.entities(
      durable(protocol(name, messages), {
        state: () => ({ last: [] as string[] }),
        on: {
          add: ({ state }, id) => void (state.last = [...state.last.slice(-2), id]),
          note: ({ state }, id) => void (state.last = [...state.last.slice(-2), id]),
          work: async (_, ms) => pause(runtime, ms),
          async quit(ctx) {
            await pause(runtime, 100);
            ctx.stop();
          },
          log: ({ state }) => state.last,
        },
      }),
      { store, stateLoss: 'accepted', shards: 4, passivateAfterMs: 3_600_000 },
    );
  const users = host('user', slowStore(runtime, latencyMs, connections));
  const others = host(
    'other',
    slowStore(runtime, () => 5),
  );
  await simulation.settle(cluster.start());
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const run = (phases: Phases): Promise<string[]> => settle(runPhases(simulation, phases));
  /** Keeps calls in flight until `stop`, which returns their results. A caller backs off after a failure. */
  function closedLoop(callers: number, call: () => Promise<unknown>) {
    const results: string[] = [];
    let isRunning = true;
    const loops = range(callers).map(async () => {
      for (;;) {
        if (!isRunning) return;
        results.push(await resultOf(call()));
        if (results.at(-1) !== 'ok') await pause(runtime, 1_000);
      }
    });
    return async (): Promise<string[]> => {
      isRunning = false;
      await settle(Promise.all(loops));
      return results;
    };
  }
  return { runtime, users, others, settle, run, closedLoop };
}

test.each([1, 20])('after one slow write, %d entities answer their whole load again', async (count) => {
  let stallUntilMs = 0;
  const { runtime, users, settle, run } = await start(
    () => 50 + Math.max(0, stallUntilMs - runtime.monotonicMs()),
  );
  await settle(Promise.all(range(count).map((at) => users.get(`${at}`).ask.add('first'))));
  const call: Load['call'] = (id, at) => {
    if (id === '20') stallUntilMs = runtime.monotonicMs() + 350;
    return users.get(`${at % count}`).ask.add(id, { timeoutMs: 300 });
  };
  const normal = { perSecond: 200, call };
  const results = await run({ timeoutMs: 300, normal, trouble: { ...normal, forMs: 500 } });
  expect(results).toContain('ACTOR_ASK_TIMEOUT unknown');
});

test('after a spike, users are answered again while an import keeps their entity busy', async () => {
  const { users, run, closedLoop } = await start(() => 1);
  const catalog = users.get('catalog');
  const stopImport = closedLoop(20, () => reliable(catalog).ask.work(100));
  const results = await run({
    timeoutMs,
    normal: { perSecond: 2, call: (id) => catalog.ask.add(id) },
    trouble: { perSecond: 5_000, forMs: 10, call: () => catalog.ask.work(100) },
  });
  expect(results).toContain('ACTOR_ASK_TIMEOUT none');
  expect(new Set(await stopImport())).toEqual(new Set(['ok']));
});

test.each([
  [60, 2_600],
  [90, 2_600],
  [90, 4_000],
  [94, 4_600],
])(
  '%d users who keep an entity busy lose no call when another ask times out after %d ms',
  async (count, shortMs) => {
    const { users, run, closedLoop } = await start(() => 1);
    const lobby = users.get('lobby');
    const stopUsers = closedLoop(count, () => lobby.ask.work(50));
    const results = await run({
      timeoutMs,
      normal: { perSecond: 1, call: () => lobby.ask.work(0) },
      trouble: { perSecond: 1, forMs: 1, call: () => lobby.ask.work(50, { timeoutMs: shortMs }) },
    });
    expect(results).toEqual(['ACTOR_ASK_TIMEOUT none']);
    expect(new Set(await stopUsers())).toEqual(new Set(['ok']));
  },
);

test('an overloaded store sheds no ask of an entity type that has another store', async () => {
  const { users, others, run } = await start(() => 50, 1);
  const other: Load['call'] = (id, at) => others.get(`${at % 50}`).ask.add(id);
  const call: Load['call'] = (id, at) =>
    at % 10 === 0 ? other(id, at) : users.get(`${at % 300}`).ask.add(id);
  const results = await run({
    timeoutMs,
    normal: { perSecond: 5, call },
    trouble: { perSecond: 70, forMs: 15_000, call },
  });
  expect(results).toContain(rejected);
  expect(new Set(results.filter((_, at) => at % 10 === 0))).toEqual(new Set(['ok']));
});

test('a rush that a store can just serve in time is answered in full, and no tell passes an ask', async () => {
  const { users, settle, run } = await start(() => 50, 1);
  await settle(
    Promise.all(range(140).map((at) => users.get(`${at}`).ask.log(undefined, { timeoutMs: 60_000 }))),
  );
  const add: Load['call'] = (id, at) => users.get(`${at % 140}`).ask.add(id);
  const call: Load['call'] = (id, at) => {
    const added = add(id, at);
    if (at === 137) users.get('137').tell.note('later');
    return added;
  };
  // The last ask waits for 4.7 s.
  const trouble = { perSecond: 60, forMs: 2_330, call };
  const results = await run({ timeoutMs, normal: { perSecond: 5, call: add }, trouble });
  expect(tally(results)).toEqual({ ok: 140 });
  expect(await settle(users.get('137').ask.log())).toEqual(['137', 'later']);
});

test('an ask of a rush passes no earlier tell while its entity restarts', async () => {
  const { users, settle, run } = await start(() => 50, 1);
  const patiently = { timeoutMs: 60_000 };
  await settle(Promise.all(range(140).map((at) => users.get(`${at}`).ask.log(undefined, patiently))));
  const add: Load['call'] = (id, at) => users.get(`${at % 130}`).ask.add(id);
  const call: Load['call'] = (id, at) => {
    if (at < 130) return add(id, at);
    const user = users.get('137');
    user.tell.quit();
    user.tell.note('first');
    return user.ask.add('second', patiently);
  };
  const trouble = { perSecond: 200, forMs: 655, call };
  await run({ timeoutMs, normal: { perSecond: 5, call: add }, trouble });
  expect(await settle(users.get('137').ask.log())).toEqual(['first', 'second']);
});

test('impatient reads that need no store are answered during a rush of writes', async () => {
  const { users, settle, run } = await start(() => 50, 1);
  await settle(
    Promise.all(range(141).map((at) => users.get(`${at}`).ask.log(undefined, { timeoutMs: 60_000 }))),
  );
  const add: Load['call'] = (id, at) => users.get(`${at % 140}`).ask.add(id);
  const call: Load['call'] = (id, at) =>
    Promise.all([add(id, at), at % 10 === 0 && users.get('140').ask.log(undefined, { timeoutMs: 1_000 })]);
  const trouble = { perSecond: 60, forMs: 2_330, call };
  const results = await run({ timeoutMs, normal: { perSecond: 5, call: add }, trouble });
  expect(tally(results)).toEqual({ ok: 140 });
});

test.each([
  ['four times the load', 400, 1_000],
  ['one ask with a short timeout', 100, 50],
])('a slow store without a queue loses no other call to %s', async (_, perSecond, firstTimeoutMs) => {
  const { users, settle, run } = await start(() => 600);
  // The first write waits until the node has recorded the type.
  await settle(users.get('0').ask.add('first', { timeoutMs: 60_000 }));
  await settle(Promise.all(range(300).map((at) => users.get(`${at}`).ask.log())));
  let count = 0;
  const add = (id: string, ms: number) => users.get(`${(count += 1) % 300}`).ask.add(id, { timeoutMs: ms });
  const results = await run({
    timeoutMs: 1_000,
    normal: { perSecond: 100, call: (id) => add(id, 1_000) },
    trouble: { perSecond, forMs: 5_000, call: (id, at) => add(id, at === 0 ? firstTimeoutMs : 1_000) },
  });
  expect(new Set(results.slice(1))).toEqual(new Set(['ok']));
});

test('one timeout behind an import of tells sheds none of the asks that fit behind it', async () => {
  let latencyMs = 0;
  const { runtime, users, settle, run } = await start(() => latencyMs, 2);
  await settle(Promise.all(range(30).map((at) => users.get(`${at}`).ask.add('first'))));
  latencyMs = 200;
  // The import keeps the store's queue at three seconds. That leaves time for a load, but not for a load and a write.
  for (const second of range(25))
    runtime.after(2 * timeoutMs + 1_000 * second, () => {
      for (const at of range(30)) users.get(`${at}`).tell.note(`${second}`);
    });
  const call: Load['call'] = (id) => users.get(`new-${id}`).ask.log();
  const writeOnce: Load['call'] = (id, at) => (at === 8 ? users.get('new').ask.add(id) : call(id, at));
  const results = await run({
    timeoutMs,
    normal: { perSecond: 1, call },
    trouble: { perSecond: 1, call: writeOnce, forMs: 25_000 },
  });
  expect(tally(results)).toEqual({ ok: 24, 'ACTOR_ASK_TIMEOUT unknown': 1 });
});

test('a caller that repeats an ask without a pause lets an entity with too many waiting messages start', async () => {
  const { users, settle } = await start(() => 0);
  await settle(users.get('other').ask.log());
  const user = users.get('cold');
  for (let count = 0; count < 10_000; count += 1) user.tell.note('flood');
  const results = new Set<string>();
  // A simulated turn takes a microsecond, and the load takes milliseconds.
  const retry = async (): Promise<void> => {
    for (let tries = 0; tries < 20_000 && !results.has('ok'); tries += 1)
      results.add(await resultOf(user.ask.log()));
  };
  await settle(retry());
  expect([...results]).toEqual([rejected, 'ok']);
});
