import { ask, durable, isActorError, protocol, reliable } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { strict } from './wallet-world.ts';
import { day, ids, World } from './world.ts';

const Show = protocol('show', { hold: ask(), sell: ask(), sold: ask<void, number>() });

const Hall = protocol('hall', {
  hold: ask(),
  price: ask(),
  sell: ask<string>(),
  sold: ask<void, string[]>(),
});

/** Starts a node of a shop that sells 5 seats a second. Returns a function that buys one and names the result. */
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
  const purchase = strict(async (run, buyer) => {
    if (buyer === 'sleeper') await run.sleep('nap', day);
    await run.entities(Hall).get('gala').ask.price();
    await run.entities(Hall).get('gala').ask.sell(buyer);
  });
  return world.start(name, (cluster) => {
    const gala = cluster.entities(hall, { store: world.store(name), shards: 1 }).get('gala');
    const runs = world.host(name, purchase);
    return (buyer: string, timeoutMs: number): Promise<string> =>
      reliable(gala)
        .ask.hold(undefined, { timeoutMs })
        .then(() => runs.get(buyer).run(buyer, { timeoutMs }))
        .then(
          () => 'ok',
          (error: unknown) => (isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
        );
  });
}

/** Sends 15 buyers a second. */
const rush = (world: World, seconds: number, buy: (buyer: string) => Promise<string>): Promise<string[]> =>
  Promise.all(ids(15 * seconds).map((buyer, at) => world.sleep((1_000 * at) / 15).then(() => buy(buyer))));

/** Checks that the last third of a rush was answered at capacity, and that the sales match all results. */
async function expectAnsweredAtCapacity(world: World, node: string, results: string[]): Promise<void> {
  const lastThird = results.slice(-results.length / 3);
  expect(new Set(lastThird)).toEqual(new Set(['ok', 'ACTOR_MAILBOX_FULL none']));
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
  const purchase = strict((run) => run.entities(Show).get('gala').ask.sell());
  const runs = await world.start('a', () => {
    world.cluster('a').entities(show, { store: world.store('a'), shards: 1 });
    return world.host('a', purchase);
  });
  const gala = world.cluster('a').entities(Show).get('gala');
  let heldCount = 0;
  // The show sells 5 seats a second, and 15 buyers a second arrive for 45 seconds.
  const buyers = Array.from({ length: 675 }, async (_, at) => {
    await sleep((1_000 * at) / 15);
    try {
      await reliable(gala).ask.hold(undefined, { timeoutMs: 5_000 });
      heldCount += 1;
      await runs.get(`p${at}`).run('', { timeoutMs: 5_000 });
      return 'ok';
    } catch (error) {
      return isActorError(error) ? `${error.code} ${error.outcome}` : String(error);
    }
  });
  const lastTwentySeconds = (await world.settle(Promise.all(buyers))).slice(-300);
  expect(new Set(lastTwentySeconds)).toEqual(new Set(['ok', 'ACTOR_MAILBOX_FULL none']));
  expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(80);
  expect(await world.settle(gala.ask.sold())).toBe(heldCount);
});

test('a shop whose buyers wait for a minute settles at its capacity', { timeout: 600_000 }, async () => {
  const world = new World({ hasOutbox: true });
  const buy = await startShop(world, 'a');
  const results = await world.settle(rush(world, 420, (buyer) => buy(buyer, 60_000)));
  await expectAnsweredAtCapacity(world, 'a', results);
});

test('a shop that is deployed during a rush returns to its capacity', { timeout: 600_000 }, async () => {
  const world = new World({ hasOutbox: true, hasRaft: true });
  let buy = await startShop(world, 'a');
  await startShop(world, 'b');
  const results = rush(world, 150, (buyer) => buy(buyer, 5_000));
  await world.pass(30_000);
  for (const old of ['a', 'b']) {
    buy = await startShop(world, `new-${old}`);
    await world.pass(11_000);
    await world.stop(old);
  }
  await expectAnsweredAtCapacity(world, 'new-b', await world.settle(results));
});

test('the timeout of a run that sleeps sheds no buyer of a burst', async () => {
  const world = new World({ hasOutbox: true });
  const buy = await startShop(world, 'a');
  expect(await world.settle(buy('sleeper', 10_000))).toBe('ACTOR_ASK_TIMEOUT unknown');
  expect(new Set(await world.settle(rush(world, 3, (buyer) => buy(buyer, 10_000))))).toEqual(new Set(['ok']));
});

test('one slow call of a run sheds no ask of its entity, even after the caller of the run has timed out', async () => {
  const world = new World({ hasOutbox: true });
  const sell = async (): Promise<void> => pause(world.cluster('a').system.runtime, 6_000);
  const show = durable(Show, { state: () => ({}), on: { hold() {}, sell, sold: () => 1 } });
  const runs = await world.start('a', () => {
    world.cluster('a').entities(show, { store: world.store('a'), shards: 1 });
    return world.host(
      'a',
      strict((run) => run.entities(Show).get('gala').ask.sell()),
    );
  });
  const run = runs.get('slow').run('', { timeoutMs: 5_000 });
  await expect(world.settle(run)).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
  await world.simulation.advance(500);
  expect(await world.settle(world.cluster('a').entities(Show).get('gala').ask.sold())).toBe(1);
});

/** Starts a node whose runs compute for `computeMs` in all, and wait for a service for `waitMs`. */
async function startJobs({ computeMs = 0, waitMs = 0 }) {
  const world = new World();
  const sleep = (ms: number): Promise<void> => pause(runtime, ms);
  const job = strict(async (run) => {
    for (const name of ['one', 'two']) await run.step(name, () => runtime.work(computeMs / 2));
    await run.step('wait', () => sleep(waitMs));
  });
  const runs = await world.start('a', () => world.host('a', job));
  const runtime = world.cluster('a').system.runtime as SimulatedRuntime;
  const clock = runtime.monotonicMs.bind(runtime);
  runtime.monotonicMs = () => clock() + Math.max(0, runtime.heldUntilUs / 1_000 - world.simulation.nowMs);
  /** Calls `run()` at a time. Resolves with `ok`, or the code of the error. */
  const runAt = (atMs: number, id: string): Promise<string> =>
    new Promise((resolve) =>
      runtime.input(atMs, () => resolve(runs.get(id).run('', { timeoutMs: 5_000 }))),
    ).then(
      () => 'ok',
      (error: unknown) => (isActorError(error) ? error.code : String(error)),
    );
  return { world, runtime, runAt };
}

test('a node that gets three times the runs that it can compute finishes them at its capacity', async () => {
  const { world, runAt } = await startJobs({ computeMs: 200 });
  const calls = Array.from({ length: 600 }, (_, at) => runAt((1_000 * at) / 15, `${at}`));
  const lastTwentySeconds = (await world.settle(Promise.all(calls))).slice(-300);
  expect(lastTwentySeconds).toContain('ACTOR_MAILBOX_FULL');
  expect(lastTwentySeconds.filter((one) => one === 'ok').length).toBeGreaterThan(80);
});

test('an idle node sheds no run, even if the runs take longer than their callers wait', async () => {
  const { world, runAt } = await startJobs({ waitMs: 6_000 });
  const calls = Array.from({ length: 100 }, (_, at) => runAt(200 * at, `${at}`));
  expect(new Set(await world.settle(Promise.all(calls)))).toEqual(new Set(['ACTOR_ASK_TIMEOUT']));
});

test('a busy node that keeps up sheds nothing because of runs that await their own steps', async () => {
  const { world, runtime, runAt } = await startJobs({ waitMs: 10_000 });
  for (let atMs = 0; atMs < 30_000; atMs += 100) runtime.input(atMs, () => runtime.work(80));
  const calls = Array.from({ length: 60 }, (_, at) => runAt(500 * at, `${at}`));
  expect(new Set(await world.settle(Promise.all(calls)))).toEqual(new Set(['ACTOR_ASK_TIMEOUT']));
});
