// Queued runs take a fair queue's slot and a lock, and append to a feed, while an operator cancels, deletes and erases them
// through crashes, deploys and outages of the store.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ActorError, ask, protocol, type StateStoreFactory } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { FinalError, type Run, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { debounce, fairQueue, feed, mutex, oneAtATime } from '../src/index.ts';
import { withSlowWrites } from './faults.ts';
import { fewShards } from './work-log.ts';

const kinds = ['ok', 'ok', 'ok', 'try', 'try', 'fail', 'caught', 'stuck'] as const;
type Input = { key: string; number: number; kind: (typeof kinds)[number] };
type Added = Input & { id: string; isOptional?: true; isErased?: boolean };

const Job = protocol('job', { run: ask<Input>() });
const Index = protocol('index', { run: ask<{ key: string; number: number }>() });
const Queue = oneAtATime('queue', { workflow: Job, by: ({ key }) => key });
const Edits = debounce('edits', { workflow: Index, by: ({ key }) => key, waitMs: 1_500 });
const Lock = mutex('lock', { workflows: [Job] });
const Slots = fairQueue('slots', { workflows: [Job], atOnce: 2 });
const Log = feed<number>('log');
const keys = ['k0', 'k1', 'k2'];
const patient = { timeoutMs: 120_000 };

function createWorld() {
  const world = {
    isDown: false,
    begun: [] as Input[],
    indexed: {} as Record<string, number>,
    inLock: new Set<string>(),
    /** The runs that have lost their lock without an undo. */
    evicted: new Set<string>(),
    forced: new Set<string>(),
    overlaps: [] as string[],
  };
  async function work(run: Run, { number, kind }: Input, cluster: ClusterManager): Promise<void> {
    const leave = (): void => void world.inLock.delete(run.id);
    function enter(): void {
      const others = [...world.inLock].filter((id) => id !== run.id && !world.evicted.has(id));
      if (others.length > 0 && !world.forced.has(run.id)) world.overlaps.push(`${run.id}, ${others.join()}`);
      world.inLock.add(run.id);
    }
    await run.step('enter', enter, { undo: () => sleepOn(cluster, 300).then(leave) });
    await run.entities(Log).get('all').ask.append(number);
    await run.sleep('work', 400);
    if (kind === 'fail') throw new FinalError('failed');
    if (kind === 'stuck')
      await run.step('bad', () => Promise.reject(new Error('bad')), { retry: { max: 0 } });
    await run.step('leave', leave);
    if (kind === 'caught') throw new FinalError('caught');
  }
  const job = workflow(
    Job,
    async (run, input, cluster: ClusterManager) => {
      const { key, number, kind } = input;
      await run.step('begin', () => {
        if (world.begun.findLast((one) => one.key === key)?.number !== number) world.begun.push(input);
      });
      const options = { timeoutMs: kind === 'try' ? 0 : undefined };
      const locked = () => Lock.hold(run, 'lock', 'db', () => work(run, input, cluster), options);
      const held = Slots.hold(run, 'slot', key, locked);
      await (kind === 'caught' ? held.catch(() => run.step('after', () => {})) : held);
    },
    { deadlineMs: 90_000 },
  );
  const index = workflow(Index, (run, { key, number }, cluster: ClusterManager) =>
    run.step('index', async ({ signal }) => {
      await sleepOn(cluster, 2_000, signal);
      world.indexed[key] = number;
    }),
  );
  const app = defineApp((cluster) => ({
    queue: Queue.host(cluster, fewShards),
    edits: Edits.host(cluster, fewShards),
    lock: Lock.host(cluster, fewShards),
    slots: Slots.host(cluster, fewShards),
    log: Log.host(cluster, fewShards),
    jobs: workflows(cluster, job, { ...fewShards, args: () => cluster }),
    indexes: workflows(cluster, index, { ...fewShards, args: () => cluster }),
  }));
  const outage = () =>
    Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The store is down.', { outcome: 'none' }));
  const host = (cluster: ClusterManager, createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      return {
        ...store,
        load: (...args) => (world.isDown ? outage() : store.load(...args)),
        save: (...args) => (world.isDown ? outage() : store.save(...args)),
        append: (...args) => (world.isDown ? outage() : store.append(...args)),
      };
    });
  return { world, host: withSlowWrites(host, () => 15) };
}

type World = ReturnType<typeof createWorld>;
type Sim = TestCluster<Awaited<ReturnType<World['host']>>>;

async function operate(sim: Sim, { world, host }: World, random: RandomStream, nodes: number) {
  const [added, newest] = [[] as Added[], {} as Record<string, number>];
  let number = 0;
  async function add(): Promise<void> {
    const input = { key: random.pick(keys), number: ++number, kind: random.pick(kinds) };
    added.push({ ...input, id: await sim.app.queue.add(input, { ...patient, subject: `u${number % 4}` }) });
  }
  function edit(key = random.pick(['a', 'b'])): Promise<unknown> {
    return sim.app.edits.add({ key, number: (newest[key] = ++number) }, patient);
  }
  const withRecent = (end: (id: string) => Promise<unknown>) => async () => {
    const input = added.at(-1 - random.below(3));
    if (input !== undefined) await end(Object.assign(input, { isOptional: true }).id);
  };
  const actions: (() => Promise<unknown>)[] = [
    ...[add, add, add, add, add, edit, edit],
    withRecent((id) => sim.app.queue.cancel(id, patient)),
    withRecent((id) => sim.app.jobs.get(id).cancel('test', patient)),
    withRecent(
      (id) => (world.evicted.add(id), sim.app.jobs.get(id).cancel('test', { undo: false, ...patient })),
    ),
    withRecent((id) => sim.app.jobs.get(id).delete({ cancel: true, ...patient })),
    () =>
      random.pick([
        () => sim.crash(),
        () => sim.crash(`node-${1 + random.below(nodes)}`),
        () => sim.deploy(host),
      ])(),
    async function outage() {
      world.isDown = true;
      await sim.sleep(500 + random.below(20_000));
      world.isDown = false;
    },
    async function editInOutage() {
      const [key, calls] = [random.pick(['a', 'b']), [] as Promise<unknown>[]];
      for (world.isDown = true; calls.length < 4; await sim.sleep(900)) calls.push(edit(key));
      world.isDown = false;
      await Promise.all(calls);
    },
    async function erase() {
      const user = random.below(4);
      await sim.app.queue.erase({ startedBy: `u${user}` }, patient);
      await sim.sleep(3_000);
      for (const input of added.filter((one) => one.number % 4 === user)) {
        input.isOptional = true;
        input.isErased ||= !world.begun.some((one) => one.number === input.number);
      }
    },
    async function forceRelease() {
      const [holder] = (await sim.app.lock.status('db').get(patient)).holders;
      if (holder === undefined) return;
      for (const runs of [world.evicted, world.forced]) runs.add(holder);
      await sim.app.lock.forceRelease('db', holder, patient);
    },
  ];
  for (let count = 0; count < 60; count++) {
    await random.pick(actions)();
    await sim.sleep(random.below(300));
  }
  return { added, newest };
}

test.each(seeds({ first: 1, count: 20 }))(
  'seed %i: inputs run in order and once, a lock has one holder, and everything is free in the end',
  { timeout: 600_000 },
  (seed) => {
    const [created, nodes] = [createWorld(), seed % 4 === 0 ? 3 : 1];
    const { world, host } = created;
    const options = { host, seed, timeoutMs: 3_600_000, expectedErrors: [/is down/, /bad/, /cancelled/] };
    return testCluster({ ...options, ...(nodes > 1 ? { nodes } : { standalone: true }) }, async (sim) => {
      const { added, newest } = await operate(sim, created, new RandomStream(seed), nodes);
      for (const key of keys)
        while ((await sim.app.queue.status(key).get(patient)).runId !== undefined) await sim.sleep(5_000);
      await sim.sleep(65_000);

      const { lock, slots, log } = sim.app;
      const free = { holders: [], waiting: 0 };
      for (const key of keys) {
        const begun = world.begun.filter((one) => one.key === key).map(({ number }) => number);
        const mayRun = ({ number, isErased, isOptional }: Added) =>
          !isErased && (!isOptional || begun.includes(number));
        expect(begun).toEqual(
          added.filter((one) => one.key === key && mayRun(one)).map(({ number }) => number),
        );
        expect(await slots.status(key).get()).toEqual(free);
      }
      expect([await lock.status('db').get(), world.overlaps, world.indexed]).toEqual([free, [], newest]);
      await log.get('all').ask.close();
      const items: number[] = [];
      for await (const { value } of log.read('all')) items.push(value);
      expect(items).toEqual([...new Set(items)]);
    });
  },
);
