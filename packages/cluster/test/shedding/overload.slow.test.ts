import {
  ActorError,
  ask,
  durable,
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
import {
  advanceClockDuringWork,
  rejected,
  resultOf,
  runPhases,
} from '../../../testkit/test/overload-phases.ts';
import { countsAsAttempt } from '../../src/entity-engine/outbox/retry-policy.ts';
import { World } from '../world.ts';

const Worker = protocol('worker', {
  compute: ask<string>(),
  wait: ask<string>(),
  post: ask(),
  note: tell(),
  cost: view<number, number>(),
});
type Call = (id: string, at: number) => Promise<unknown>;
const handlerMs = 200;
const capacityPerSecond = 1_000 / handlerMs;
const options = { timeoutMs: 5_000 };

/** Starts one node whose clock advances while a handler computes. */
async function start() {
  const world = new World();
  const { simulation } = world;
  const runtime = world.runtime('a');
  advanceClockDuringWork(simulation, runtime);
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => simulation.after(ms, resolve));
  const cluster = world.make('a', { runtime, joinAddresses: [] });
  const handled = new Set<string>();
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

  /** Offers a multiple of the capacity, between two loads of 60 % that use `normal`. Returns the results of that multiple. */
  const overload = (factor: number, seconds: number, call: Call, normal: Call = call): Promise<string[]> =>
    simulation.settle(
      runPhases(simulation, {
        ...options,
        normal: { perSecond: 0.6 * capacityPerSecond, call: normal },
        trouble: { perSecond: factor * capacityPerSecond, call, forMs: seconds * 1_000 },
        schedule: (ms, body) => runtime.input(ms, body),
      }),
      { withinMs: 600_000 },
    );
  return { simulation, workers, handled, notes, overload };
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
    const { simulation, workers, handled, overload } = await start();
    const call: Call = (id, at) => {
      const ref = workers.get(String(at % entityCount));
      return (kind === 'reliable' ? reliable(ref) : ref).ask[name](id, options);
    };
    const results = await overload(3, 20, call);
    const lastTenSeconds = results.slice(results.length / 2);
    expect(new Set(lastTenSeconds)).toEqual(new Set(['ok', rejected]));
    expect(lastTenSeconds.filter((one) => one === 'ok').length).toBeGreaterThan(8 * capacityPerSecond);
    expect(results.filter((one, at) => one.endsWith('none') && handled.has(`${at}`))).toEqual([]);

    // A burst that takes nearly the whole timeout is answered in full once the overload has ended.
    const burst = Array.from({ length: 23 }, (_, at) => resultOf(call(`burst-${at}`, at)));
    expect(new Set(await simulation.settle(Promise.all(burst)))).toEqual(new Set(['ok']));
  },
);

test('the timeout of an impatient caller sheds no ask of a burst', async () => {
  const { workers, overload } = await start();
  const results = await overload(3, 2, (id) =>
    workers.get('0').ask.wait(id, id === '9' ? { timeoutMs: 500 } : options),
  );
  expect(results.filter((one) => one !== 'ok')).toEqual(['ACTOR_ASK_TIMEOUT none']);
});

test('an overloaded entity gets its outbox messages, and its neighbours answer', async () => {
  const { workers, notes, overload } = await start();
  const wait: Call = (id) => workers.get('0').ask.wait(id);
  const call: Call = (id, at) => (at % 21 === 0 ? workers.get(`other-${at}`).ask.post() : wait(id, at));
  const results = await overload(3, 14, call, wait);
  expect(results).toContain(rejected);
  expect(new Set(results.filter((_, at) => at % 21 === 0))).toEqual(new Set(['ok']));
  expect(notes.count).toBe(20);
});

test.each([
  'asks of entities that never load',
  'reads of an entity that never loads',
  'a flood of reads of one entity',
])('the other entities of a node answer beside %s', async (kind) => {
  const { workers, overload } = await start();
  const disturb: Call = (id) =>
    kind.startsWith('asks')
      ? workers.get(`stuck-${id}`).ask.wait(id)
      : live(workers.get(kind.startsWith('reads') ? 'stuck' : 'hot'))
          .cost(100)
          .get();
  const post: Call = (_, at) => workers.get(`${at % 50}`).ask.post();
  const results = await overload(5, 15, (id, at) => (at % 5 === 0 ? post : disturb)(id, at), post);
  expect(results).not.toEqual(results.map(() => 'ok'));
  expect(new Set(results.filter((_, at) => at % 5 === 0))).toEqual(new Set(['ok']));
});

test('an outbox message loses no attempt if an ask of its handler is shed', () => {
  const error = new ActorError('ACTOR_REMOTE', 'failed', { cause: overloadedError('entity://worker/0') });
  expect(countsAsAttempt(error, true)).toBe(false);
});
