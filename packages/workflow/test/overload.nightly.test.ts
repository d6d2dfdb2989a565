import { ask, durable, protocol, reliable } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import {
  advanceClockDuringWork,
  type Load,
  rejected,
  resultOf,
  runPhases,
} from '../../testkit/test/overload-phases.ts';
import { jobOf } from './wallet-world.ts';
import { day, ids, World } from './world.ts';

const Show = protocol('show', { hold: ask(), sell: ask(), sold: ask<void, number>() });

const Hall = protocol('hall', {
  hold: ask(),
  price: ask(),
  sell: ask<string>(),
  sold: ask<void, string[]>(),
});

/** Starts a node of a shop that sells 5 seats a second. Returns a function that buys one. */
function startShop(world: World, name: string) {
  const hall = durable(Hall, {
    state: () => ({ sold: [] as string[] }),
    on: {
      hold: async () => world.sleep(40),
      price: async () => world.sleep(80),
      async sell({ state }, buyer) {
        await world.sleep(80);
        state.sold.push(buyer);
      },
      sold: ({ state }) => state.sold,
    },
  });
  const purchase = jobOf(async (run, buyer) => {
    if (buyer === 'sleeper') await run.sleep('nap', day);
    await run.entities(Hall).get('gala').ask.price();
    await run.entities(Hall).get('gala').ask.sell(buyer);
  });
  return world.start(name, (cluster) => {
    const gala = cluster.entities(hall, { store: world.store(name), shards: 1 }).get('gala');
    const runs = world.host(name, purchase);
    return (buyer: string, timeoutMs: number): Promise<unknown> =>
      reliable(gala)
        .ask.hold(undefined, { timeoutMs })
        .then(() => runs.get(buyer).run(buyer, { timeoutMs }));
  });
}

/** Sends 15 buyers a second, between two loads of 2 a second. */
const rush = (world: World, seconds: number, timeoutMs: number, call: Load['call']): Promise<string[]> =>
  runPhases(world.simulation, {
    timeoutMs,
    normal: { perSecond: 2, call },
    trouble: { perSecond: 15, call, forMs: seconds * 1_000 },
  });

/** Checks that the last third of a rush was answered at capacity, and that the sales match all results. */
async function expectAnsweredAtCapacity(world: World, node: string, results: string[]): Promise<void> {
  const lastThird = results.slice(-results.length / 3);
  expect(new Set(lastThird)).toEqual(new Set(['ok', rejected]));
  expect(lastThird.filter((one) => one === 'ok').length).toBeGreaterThan((0.8 * lastThird.length) / 3);
  const sold = await world.settle(world.cluster(node).entities(Hall).get('gala').ask.sold());
  expect(new Set(sold).size).toBe(sold.length);
  const isWrong = (result: string, at: number): boolean =>
    sold.includes(`${at}`) ? result.endsWith('none') : result === 'ok';
  expect(results.filter(isWrong)).toEqual([]);
}

test('an entity that is behind with the calls of runs sheds the asks that lead to more runs, and loses no call', async () => {
  const world = new World({ hasOutbox: true });
  const sleep = (ms: number): Promise<void> => pause(world.cluster('a').system.runtime, ms);
  const show = durable(Show, {
    state: () => ({ sold: 0 }),
    on: {
      hold() {},
      async sell({ state }) {
        await sleep(200);
        state.sold += 1;
      },
      sold: ({ state }) => state.sold,
    },
  });
  const purchase = jobOf((run) => run.entities(Show).get('gala').ask.sell());
  const runs = await world.start('a', () => {
    world.cluster('a').entities(show, { store: world.store('a'), shards: 1 });
    return world.host('a', purchase);
  });
  const gala = world.cluster('a').entities(Show).get('gala');
  let heldCount = 0;
  // The show sells 5 seats a second, and 15 buyers a second arrive for 45 seconds.
  const results = rush(world, 45, 5_000, async (buyer) => {
    await reliable(gala).ask.hold(undefined, { timeoutMs: 5_000 });
    heldCount += 1;
    await runs.get(`p${buyer}`).run('', { timeoutMs: 5_000 });
  });
  const lastTwentySeconds = (await world.settle(results)).slice(-300);
  expect(new Set(lastTwentySeconds)).toEqual(new Set(['ok', rejected]));
  expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(80);
  expect(await world.settle(gala.ask.sold())).toBe(heldCount);
});

test('a shop whose buyers wait for a minute settles at its capacity', { timeout: 600_000 }, async () => {
  const world = new World({ hasOutbox: true });
  const buy = await startShop(world, 'a');
  const results = await world.settle(
    rush(world, 420, 60_000, (buyer) => buy(buyer, 60_000)),
    1_200_000,
  );
  await expectAnsweredAtCapacity(world, 'a', results);
});

test(
  'an overload outlasts the bursts of runs that it admits, even if each takes over ten seconds',
  { timeout: 600_000 },
  async () => {
    const world = new World({ hasOutbox: true });
    const buy = await startShop(world, 'a');
    const burst = (count: number, name: string): Promise<string[]> =>
      Promise.all(ids(count, name).map((buyer) => resultOf(buy(buyer, 30_000))));
    // The shop sells 5 seats a second, so this backlog starts an overload, and is gone after 40 seconds.
    const first = burst(200, 'first-');
    await world.pass(42_000);
    expect(await first).toContain('ACTOR_ASK_TIMEOUT unknown');
    // These buyers are admitted together, because none of their runs has waited yet.
    const second = burst(100, 'second-');
    const later = ids(450).map((buyer, at) =>
      resultOf(world.sleep(5_000 + at * 67).then(() => buy(buyer, 30_000))),
    );
    expect(new Set(await world.settle(second))).toEqual(new Set(['ok']));
    expect(new Set(await world.settle(Promise.all(later)))).toEqual(new Set(['ok', rejected]));
  },
);

test('a shop that is deployed during a rush returns to its capacity', { timeout: 600_000 }, async () => {
  const world = new World({ hasOutbox: true, hasRaft: true });
  let buy = await startShop(world, 'a');
  await startShop(world, 'b');
  const results = rush(world, 150, 5_000, (buyer) => buy(buyer, 5_000));
  await world.pass(40_000);
  for (const old of ['a', 'b']) {
    buy = await startShop(world, `new-${old}`);
    await world.pass(11_000);
    await world.stop(old);
  }
  await expectAnsweredAtCapacity(world, 'new-b', await world.settle(results));
});

test(
  'after a spike, buyers are served again while an import keeps the shop behind',
  { timeout: 600_000 },
  async () => {
    const world = new World({ hasOutbox: true });
    const buy = await startShop(world, 'a');
    let [isImporting, importedCount] = [true, 0];
    const importRepeatedly = async (): Promise<void> => {
      for (;;)
        if (isImporting) await buy(`import-${(importedCount += 1)}`, 60_000);
        else return;
    };
    const imports = Promise.all(ids(12).map(importRepeatedly));
    const call: Load['call'] = (buyer) => buy(buyer, 5_000);
    // The spike's runs and the ten seconds for which an overload lasts fit into the trouble.
    const spike: Load['call'] = (buyer, at) => Promise.all(ids(at === 0 ? 25 : 1, `${buyer}-`).map(call));
    const results = await world.settle(
      runPhases(world.simulation, {
        timeoutMs: 5_000,
        normal: { perSecond: 0.5, call },
        trouble: { perSecond: 0.5, call: spike, forMs: 14_000 },
      }),
    );
    isImporting = false;
    await world.settle(imports);
    expect(results).toContain(rejected);
  },
);

test('the timeout of a run that sleeps sheds no buyer of a burst', async () => {
  const world = new World({ hasOutbox: true });
  const buy = await startShop(world, 'a');
  // The sleeper's caller times out just before the burst.
  const sleeper = resultOf(world.sleep(9_500).then(() => buy('sleeper', 10_000)));
  const results = await world.settle(rush(world, 3, 10_000, (buyer) => buy(buyer, 10_000)));
  expect(await sleeper).toBe('ACTOR_ASK_TIMEOUT unknown');
  expect(new Set(results)).toEqual(new Set(['ok']));
});

test('one slow call of a run sheds no ask of its entity, even after the caller of the run has timed out', async () => {
  const world = new World({ hasOutbox: true });
  const sell = async (): Promise<void> => pause(world.cluster('a').system.runtime, 6_000);
  const show = durable(Show, { state: () => ({}), on: { hold() {}, sell, sold: () => 1 } });
  const runs = await world.start('a', () => {
    world.cluster('a').entities(show, { store: world.store('a'), shards: 1 });
    return world.host(
      'a',
      jobOf((run) => run.entities(Show).get('gala').ask.sell()),
    );
  });
  const sold = () => world.cluster('a').entities(Show).get('gala').ask.sold();
  const call = (id: string) => (id === '0' ? runs.get('slow').run('', { timeoutMs: 5_000 }) : sold());
  // The second call of the trouble arrives half a second after the timeout.
  const trouble = { perSecond: 1 / 5.5, call, forMs: 6_000 };
  const results = runPhases(world.simulation, { timeoutMs: 5_000, normal: { perSecond: 2, call }, trouble });
  expect(await world.settle(results)).toEqual(['ACTOR_ASK_TIMEOUT unknown', 'ok']);
});

/** Starts a node whose runs compute for `computeMs` in all, and whose service takes `waitMs` during the trouble. */
async function startJobs({ computeMs = 0, waitMs = 0 }) {
  const world = new World();
  const sleep = (ms: number): Promise<void> => pause(runtime, ms);
  const job = jobOf(async (run, input) => {
    for (const name of ['one', 'two']) await run.step(name, () => runtime.work(computeMs / 2));
    await run.step('wait', () => sleep(input === 'trouble' ? waitMs : 0));
  });
  const runs = await world.start('a', () => world.host('a', job));
  const runtime = world.cluster('a').system.runtime as SimulatedRuntime;
  advanceClockDuringWork(world.simulation, runtime);
  const load = (perSecond: number, input: string): Load => ({
    perSecond,
    call: (id) => runs.get(id).run(input, { timeoutMs: 5_000 }),
  });
  /** Starts runs at this rate, between two loads of 2 a second, and returns their results. */
  const offer = (perSecond: number, seconds: number): Promise<string[]> =>
    world.settle(
      runPhases(world.simulation, {
        timeoutMs: 5_000,
        normal: load(2, ''),
        trouble: { ...load(perSecond, 'trouble'), forMs: seconds * 1_000 },
        schedule: (ms, start) => runtime.input(ms, start),
      }),
    );
  return { runtime, offer };
}

test('a node that gets three times the runs that it can compute finishes them at its capacity', async () => {
  const { offer } = await startJobs({ computeMs: 200 });
  const lastTwentySeconds = (await offer(15, 40)).slice(-300);
  expect(lastTwentySeconds).toContain(rejected);
  expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(80);
});

test(
  'a node that gets ten times the runs that it can compute answers at over half its capacity',
  { timeout: 600_000 },
  async () => {
    const { offer } = await startJobs({ computeMs: 200 });
    const lastTwentySeconds = (await offer(50, 70)).slice(-1_000);
    expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(50);
  },
);

test('an idle node sheds no run, even if the runs take longer than their callers wait', async () => {
  const { offer } = await startJobs({ waitMs: 6_000 });
  expect(new Set(await offer(5, 20))).toEqual(new Set(['ACTOR_ASK_TIMEOUT unknown']));
});

test('a busy node that keeps up sheds nothing because of runs that await their own steps', async () => {
  const { runtime, offer } = await startJobs({ waitMs: 10_000 });
  for (let atMs = 0; atMs < 60_000; atMs += 100) runtime.input(atMs, () => runtime.work(80));
  expect(new Set(await offer(2, 30))).toEqual(new Set(['ACTOR_ASK_TIMEOUT unknown']));
});
