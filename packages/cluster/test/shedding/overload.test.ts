import {
  ActorError,
  ask,
  durable,
  isActorError,
  live,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type StateStoreFactory,
  tell,
  view,
} from '@actor/core';
import { overloadedError } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { countsAsAttempt } from '../../src/outbox/retry-policy.ts';
import { World } from '../world.ts';

const Worker = protocol('worker', {
  compute: ask<number>(),
  wait: ask<number>(),
  post: ask(),
  note: tell(),
  cost: view<number, number>(),
});
const handlerMs = 200;
const capacityPerSecond = 1_000 / handlerMs;
const options = { timeoutMs: 5_000 };

/** Starts one node whose clock advances while a handler computes. */
async function start() {
  const world = new World();
  const { simulation } = world;
  const runtime = world.runtime('a');
  const clock = runtime.monotonicMs.bind(runtime);
  runtime.monotonicMs = () => clock() + Math.max(0, runtime.heldUntilUs / 1_000 - simulation.nowMs);
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => simulation.after(ms, resolve));
  const cluster = world.make('a', { runtime, joinAddresses: [] });
  const handled = new Set<number>();
  const notes = { count: 0 };
  const worker = durable(Worker, {
    state: () => ({}),
    views: { cost: (_, ms) => (runtime.work(ms), ms) },
    on: {
      compute(_, call) {
        handled.add(call);
        runtime.work(handlerMs);
      },
      async wait(_, call) {
        handled.add(call);
        await sleep(handlerMs);
      },
      post(ctx) {
        ctx.outbox(Worker, '0').tell.note();
        ctx.remind('note', { afterMs: 1 }, message('note'));
      },
      note: () => void (notes.count += 1),
    },
  });
  const withStuckLoads: StateStoreFactory = (context) => {
    const store = memoryStateStore()(context);
    const load = store.load.bind(store);
    store.load = (key, ...rest) => (key.includes('stuck') ? new Promise(() => {}) : load(key, ...rest));
    return store;
  };
  const workers = cluster.entities(worker, { store: withStuckLoads, stateLoss: 'accepted', shards: 1 });
  await simulation.settle(cluster.start());

  /** Starts calls at a multiple of the capacity. Returns `ok`, or the code and outcome, for each. */
  async function load(
    factor: number,
    seconds: number,
    call: (at: number) => Promise<unknown>,
  ): Promise<string[]> {
    const rate = factor * capacityPerSecond;
    const calls = Array.from({ length: rate * seconds }, (_, at) =>
      new Promise((resolve) => runtime.input((1_000 * at) / rate, () => resolve(call(at)))).then(
        () => 'ok',
        (error: unknown) => (isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
      ),
    );
    return simulation.settle(Promise.all(calls));
  }
  return { simulation, cluster, workers, handled, notes, load, sleep };
}

test.each([
  ['compute', 1, 'plain'],
  ['compute', 1, 'reliable'],
  ['wait', 1, 'reliable'],
  ['compute', 12, 'plain'],
  ['compute', 1_000, 'reliable'],
] as const)(
  'three times the capacity of "%s" on %d entities (%s) is answered at capacity, and the rest is not handled',
  async (name, entityCount, kind) => {
    const { simulation, workers, handled, load, sleep } = await start();
    const call = (at: number): Promise<unknown> => {
      const ref = workers.get(String(at % entityCount));
      return (kind === 'reliable' ? reliable(ref) : ref).ask[name](at, options);
    };
    const results = await load(3, 20, call);
    const lastTenSeconds = results.slice(results.length / 2);
    expect(new Set(lastTenSeconds)).toEqual(new Set(['ok', 'ACTOR_MAILBOX_FULL none']));
    expect(lastTenSeconds.filter((one) => one === 'ok').length).toBeGreaterThan(8 * capacityPerSecond);
    expect(results.filter((one, at) => one.endsWith('none') && handled.has(at))).toEqual([]);

    // A burst that takes nearly the whole timeout is answered in full once the overload has ended.
    await simulation.settle(sleep(3_000));
    expect(new Set(await load(4, 1, call))).toEqual(new Set(['ok']));
  },
);

test('the timeout of an impatient caller sheds no ask of a burst', async () => {
  const { workers, load } = await start();
  const results = await load(3, 2, (at) =>
    workers.get('0').ask.wait(at, at === 9 ? { timeoutMs: 500 } : options),
  );
  expect(results.filter((one) => one !== 'ok')).toEqual(['ACTOR_ASK_TIMEOUT none']);
});

test('an overloaded entity gets its outbox messages, and its neighbours answer', async () => {
  const { simulation, workers, notes, load, sleep } = await start();
  const results = await load(3, 14, (at) =>
    at % 21 === 0 ? workers.get(`other-${at}`).ask.post() : workers.get('0').ask.wait(at),
  );
  await simulation.settle(sleep(3_000));
  expect(results).toContain('ACTOR_MAILBOX_FULL none');
  expect(new Set(results.filter((_, at) => at % 21 === 0))).toEqual(new Set(['ok']));
  expect(notes.count).toBe(20);
});

test.each([
  'asks of entities that never load',
  'reads of an entity that never loads',
  'a flood of reads of one entity',
])('the other entities of a node answer beside %s', async (kind) => {
  const { workers, load } = await start();
  const disturb = (at: number): Promise<unknown> =>
    kind.startsWith('asks')
      ? workers.get(`stuck-${at}`).ask.wait(at)
      : live(workers.get(kind.startsWith('reads') ? 'stuck' : 'hot'))
          .cost(100)
          .get();
  const results = await load(5, 15, (at) =>
    at % 5 === 0 ? workers.get(`${at % 50}`).ask.post() : disturb(at),
  );
  expect(results).not.toEqual(results.map(() => 'ok'));
  expect(new Set(results.filter((_, at) => at % 5 === 0))).toEqual(new Set(['ok']));
});

test('an outbox message loses no attempt if an ask of its handler is shed', () => {
  const error = new ActorError('ACTOR_REMOTE', 'failed', { cause: overloadedError('entity://worker/0') });
  expect(countsAsAttempt(error, true)).toBe(false);
});
