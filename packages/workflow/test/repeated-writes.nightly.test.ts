// Tests that no step runs twice while the store fails the writes of its run, whatever those writes contain.

import { ActorError, ask, protocol, type StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { FeedWorld } from './feed-world.ts';
import { jobOf, pay, WalletWorld } from './wallet-world.ts';
import { ids, World } from './world.ts';

/** Makes the store's writes fail in the given way, or recover. */
type Fault = (world: World, isActive: boolean) => void;

const failWrites =
  (error: unknown): Fault =>
  (world, isActive) => {
    world.failsCall = (name) => {
      if (isActive && ['save', 'append', 'putTimes'].includes(name)) throw error;
      return false;
    };
  };

const faults: Record<string, Fault> = {
  'is down': (world, isActive) => void (world.isStoreDown = isActive),
  'is full': (world, isActive) => void (world.isStoreFull = isActive),
  'loses its replies': (world, isActive) => void (world.losesReplies = isActive),
  'throws the errors of its driver': failWrites(new Error('ECONNREFUSED')),
  'refuses the login': failWrites(new ActorError('ACTOR_UNAUTHENTICATED', 'wrong password')),
  'has no quorum': failWrites(new ActorError('ACTOR_NO_QUORUM', 'no quorum')),
};

/** Returns the body of a step that takes `ms`, and counts its calls in `counts.steps`. */
const countedStep = (world: World, counts: { steps: number }, ms: number) => (): Promise<void> => {
  counts.steps += 1;
  return world.sleep(ms);
};

describe.each(Object.entries(faults))('while the store %s', (_, fault) => {
  async function outage(world: World, ms: number): Promise<void> {
    fault(world, true);
    await world.pass(ms);
    fault(world, false);
  }

  test.each([
    ['a snapshot', ''],
    ['an event', 'x'.repeat(3_000)],
  ])('a step keeps running beside a call that is written in %s', async (__, filler) => {
    const world = new WalletWorld();
    const counts = { steps: 0 };
    const code = jobOf(async (run) => {
      await run.step('fill', () => filler);
      await Promise.all([
        run.step('render', countedStep(world, counts, 20_000)),
        run.sleep('a moment', 2_000).then(() => pay(run, 30)),
      ]);
    });
    const run = (await world.boot(code)).get('1');
    await world.settle(run.start(''));
    await world.pass(1_000);
    await outage(world, 10_000);
    await world.settle(run.result({ timeoutMs: 300_000 }));
    expect([counts.steps, await world.log(), await world.queuedInAll()]).toEqual([1, [-30], 0]);
  });

  test.each(['startAll', 'enqueue', 'a batched enqueue'])('the jobs of %s run once', async (how) => {
    const world = new World();
    const counts = { steps: 0 };
    const code = workflow(
      protocol('job', { run: ask<string, void>() }),
      (run) => run.step('export', countedStep(world, counts, 30_000)),
      { batched: how === 'a batched enqueue' },
    );
    const jobs = await world.node('a', code);
    const inputs = ids(how === 'enqueue' ? 10 : 50);
    const started = await world.settle(
      how === 'startAll' ? jobs.startAll(inputs) : Promise.all(inputs.map((input) => jobs.enqueue(input))),
    );
    await world.pass(2_000);
    await outage(world, 10_000);
    await world.pass(30_000);
    await world.settle(Promise.all(started.map((id) => jobs.get(id).result({ timeoutMs: 300_000 }))));
    expect(counts.steps).toBe(inputs.length);
  });

  test('a failed attempt counts towards the limit of its retries', async () => {
    const world = new World();
    let attempts = 0;
    const fail = async (): Promise<never> => {
      attempts += 1;
      await world.sleep(2_000);
      throw new Error('declined');
    };
    const jobs = await world.node(
      'a',
      jobOf((run) => run.step('charge', fail, { retry: { max: 1 } })),
    );
    await world.settle(jobs.get('1').start(''));
    await world.pass(1_000);
    await outage(world, 10_000);
    await world.pass(300_000);
    expect([attempts, await world.settle(jobs.get('1').status())]).toMatchObject([2, { state: 'stuck' }]);
  });
});

describe.each([1, 2])('with %i stores', (stores) => {
  test.each([
    ['the write that fails', false],
    ['the write after it', true],
  ])('an outbox message in %s takes effect once, and status() replies meanwhile', async (_, isBehind) => {
    const world = new FeedWorld(stores);
    const counts = { steps: 0 };
    const code = jobOf(async (run) => {
      await Promise.all([
        run.step('render', countedStep(world, counts, 200_000)),
        isBehind && run.sleep('a moment', 1_500),
      ]);
      const notes = [];
      while ((await run.until('note', { timeoutMs: 60_000 })) !== undefined) notes.push('note');
      return notes;
    });
    const run = (await world.boot(code))!;
    await world.settle(run.start(''));
    await world.pass(1_000);
    world.losesReplies = true;
    await world.pass(1_000);
    await world.send({ empty: 1 });
    await world.pass(70_000);
    expect(await world.settle(run.status({ timeoutMs: 1_000 }))).toMatchObject({ state: 'running' });
    world.losesReplies = false;
    expect(await world.settle(run.result({ timeoutMs: Infinity }))).toEqual(['note']);
    expect([counts.steps, await world.queued('job/1')]).toEqual([1, 0]);
  });
});

test('a step runs once through an outage of four minutes in which every call has an unknown outcome', async () => {
  const world = new World();
  const counts = { steps: 0 };
  const code = jobOf((run) => run.step('render', countedStep(world, counts, 200_000)));
  const run = (await world.node('a', code)).get('1');
  await world.settle(run.start(''));
  world.failsCall = () => {
    throw new Error('ECONNRESET');
  };
  await world.pass(240_000);
  world.failsCall = () => false;
  await world.settle(run.result({ timeoutMs: 300_000 }));
  expect(counts.steps).toBe(1);
});

test('a run gets an outbox message although the store applies its write after its timeout', async () => {
  // Without a consensus, each load has a new epoch, which fences the write.
  const world = new FeedWorld(1, { hasRaft: true });
  const run = (await world.boot(jobOf((one) => one.until('note').then(() => 'read'))))!;
  await world.settle(run.start(''));
  await world.pass(1_000);
  const late = new Promise<() => unknown>((resolve) => {
    world.replacesNextWrite = (write) => new Promise(() => resolve(write));
  });
  await world.send({ empty: 1 });
  const write = await world.settle(late);
  const loads = world.loads.length;
  // If the run is reloaded, the write arrives before the run has read its queue again.
  world.failsCall = () => {
    if (world.loads.length > loads) void Promise.allSettled([write()]);
    return false;
  };
  // The calls keep the run in memory.
  for (let left = 3; left > 0; left -= 1) {
    await world.settle(run.status({ timeoutMs: 60_000 }));
    await world.pass(5_000);
  }
  expect(await world.settle(run.status())).toMatchObject({ state: 'done' });
});

test("a run doesn't become stuck while the store loses the replies to the start of its step", async () => {
  const world = new World();
  const counts = { steps: 0 };
  const code = jobOf((run) => run.step('render', countedStep(world, counts, 10)));
  const run = (await world.node('a', code)).get('1');
  world.losesReplies = true;
  const result = run.run('', { timeoutMs: Infinity });
  await world.pass(120_000);
  world.losesReplies = false;
  await world.settle(result);
  expect(counts.steps).toBe(1);
});

test("a step runs once after a write whose outcome is unknown, although the store's error is not retryable", async () => {
  const world = new World();
  const counts = { steps: 0 };
  const code = jobOf((run) => run.step('render', countedStep(world, counts, 2_000)));
  const run = (await world.node('a', code)).get('1');
  await world.settle(run.start(''));
  await world.pass(1_000);
  world.replacesNextWrite = () =>
    Promise.reject(new ActorError('ACTOR_STORAGE_IO', 'reset', { outcome: 'unknown' }));
  await world.settle(run.result({ timeoutMs: 300_000 }));
  expect(counts.steps).toBe(1);
});

test('a run without a step in progress fails a call at once instead of repeating its write', async () => {
  const world = new World();
  const run = (
    await world.node(
      'a',
      jobOf((one) => one.until('note')),
    )
  ).get('1');
  await world.settle(run.start(''));
  await world.pass(1_000);
  world.isStoreFull = true;
  const sent = world.settle(run.tell.note('hi', { timeoutMs: 2_000 }));
  await expect(sent).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL', outcome: 'none' });
});

test('a node stops within stopTimeoutMs although it is repeating a write, and writes nothing afterwards', async () => {
  const world = new World();
  const code = jobOf((run) => run.step('mail', () => void (world.isStoreFull = true)));
  await world.settle((await world.node('a', code, { stopTimeoutMs: 2_000 })).get('1').start(''));
  await world.pass(100_000);
  await world.settle(world.cluster('a').stop(), 2_500);
  const writes = world.writes.length;
  world.isStoreFull = false;
  await world.pass(60_000);
  expect(world.writes).toHaveLength(writes);
});

/** Starts a node whose store calls `beforeWrite` with each key that it writes, and its size. */
function startWithWrites(
  world: World,
  code: ReturnType<typeof jobOf>,
  beforeWrite: (key: string, bytes: number) => void,
  options: { stepsMax?: number } = {},
) {
  return world.start('a', () => {
    const inner = world.store('a')();
    const store: StateStore = {
      ...inner,
      save: async (key, value, ...rest) => (beforeWrite(key, value.length), inner.save(key, value, ...rest)),
      append: async (key, event, ...rest) => (
        beforeWrite(key, event.length),
        inner.append(key, event, ...rest)
      ),
    };
    return world.host('a', code, { store: () => store, ...options });
  });
}

const down = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'away', { outcome: 'none' });

test('the waiting steps of a run whose write is repeated hold no permits', async () => {
  const world = new World();
  const counts = { steps: 0 };
  let isLocked = false;
  const code = jobOf((run, count) =>
    Promise.all(ids(Number(count)).map((id) => run.step(id, countedStep(world, counts, 3_000)))),
  );
  const failIfLocked = (key: string): void => {
    if (isLocked && key === 'job/large') throw down;
  };
  const runs = await startWithWrites(world, code, failIfLocked, { stepsMax: 5 });
  await world.settle(runs.get('large').start('20'));
  await world.pass(2_000);
  isLocked = true;
  await world.pass(3_000);
  await world.settle(runs.get('small').run('1'), 15_000);
  isLocked = false;
  await world.settle(runs.get('large').result());
  expect(counts.steps).toBe(21);
});

test('a step that ends while a history page waits for the store runs once', async () => {
  const world = new World();
  const counts = { steps: 0 };
  let untilMs: number | undefined;
  const code = jobOf(async (run) => {
    const fetchAll = async (): Promise<void> => {
      for (const id of ids(6)) await run.step(id, () => world.sleep(100).then(() => 'x'.repeat(90_000)));
    };
    await Promise.all([
      run.step('charge', countedStep(world, counts, 5_000)),
      fetchAll(),
      run.sleep('a moment', 8_000),
    ]);
  });
  const runs = await startWithWrites(world, code, (key) => {
    const isPage = key.startsWith('workflow-pages-job/');
    if (isPage) untilMs ??= world.nowMs + 20_000;
    const fromMs = isPage ? 0 : (untilMs ?? 0) - 19_900;
    if (world.nowMs > fromMs && world.nowMs < (untilMs ?? 0)) throw down;
  });
  await world.settle(runs.get('1').start(''));
  await world.pass(7_000);
  runs
    .get('1')
    .tell.note('hi')
    .catch(() => {});
  await world.pass(120_000);
  await world.settle(runs.get('1').result());
  expect([untilMs !== undefined, counts.steps]).toEqual([true, 1]);
});

test('a run becomes stuck if a custom store always rejects its value with an error of its own', async () => {
  const world = new World();
  const code = jobOf((run) => run.step('render', () => 'x'.repeat(50_000)));
  const runs = await startWithWrites(world, code, (_, bytes) => {
    if (bytes > 40_000) throw new Error('the item is too large');
  });
  await world.settle(runs.get('1').start(''));
  await world.pass(3_600_000);
  const status = await world.settle(runs.get('1').status());
  expect(status).toMatchObject({ state: 'stuck', error: { code: 'WORKFLOW_CRASHES' } });
});
