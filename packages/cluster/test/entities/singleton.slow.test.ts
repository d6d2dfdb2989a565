// Tests singletons in whole clusters, with each combination of gossip and Raft.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  actor,
  ActorError,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  protocol,
  stop,
  tell,
} from '@actor/core';
import { gossip } from '@actor/gossip';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, type ClusterManager, replicatedState } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
/** Each start and stop, in the form `a begins cron`. */
let lifecycleLog: string[];
beforeEach(() => {
  world = new World();
  lifecycleLog = [];
});
afterEach(() => world.stop());

const Scheduler = protocol('scheduler', {
  where: ask<void, string>(),
  slow: ask<number, string>(),
  rest: tell<void>(),
});
type SchedulerArgs = { readonly node: string };
const scheduler = actor(Scheduler, {
  state: ({ node }: SchedulerArgs) => ({ node }),
  onStart: (ctx) => void lifecycleLog.push(`${ctx.args.node} begins ${ctx.entityId}`),
  onStop: (ctx) => void lifecycleLog.push(`${ctx.args.node} ends ${ctx.entityId}`),
  on: {
    where: ({ state }) => state.node,
    slow: ({ state }, ms) =>
      new Promise((resolve) => void world.simulation.after(ms, () => resolve(state.node))),
    rest: (ctx) => ctx.stop(),
  },
});

const storedScheduler = durable(protocol('stored-scheduler', {}), {
  state: (_: SchedulerArgs) => ({}),
  onStart: (ctx) => void lifecycleLog.push(`${ctx.args.node} begins ${ctx.entityId}`),
  on: {},
});

/** Returns the nodes on which the singleton is running. */
function runningNodes(): readonly string[] {
  const nodes = new Set<string>();
  for (const line of lifecycleLog) {
    const [node = '', what] = line.split(' ');
    if (what === 'begins') nodes.add(node);
    else nodes.delete(node);
  }
  return [...nodes];
}

const { settle } = simulatedTime(() => world.simulation);

type Mode = (name: string) => Partial<ClusterConfig>;
const modes: Readonly<Record<string, Mode>> = {
  'without gossip or Raft': () => ({}),
  'with gossip': () => ({ gossip: gossip() }),
  'with Raft': (name) => world.withRaft(name),
  'with gossip and Raft': (name) => ({ ...world.withRaft(name), gossip: gossip() }),
};

async function start(names: string, mode: Mode): Promise<readonly ClusterManager[]> {
  return world.of(names, {}, Object.fromEntries([...names].map((name) => [name, mode(name)])));
}

const startSingleton = (node: ClusterManager, name = 'cron'): ActorRef<typeof Scheduler> =>
  node.singleton(scheduler, { name, args: { node: node.self().nodeId } });

describe.each(Object.entries(modes))('a singleton %s', (_, mode) => {
  test('a singleton starts on one node without a message, and is reachable from all nodes', async () => {
    const nodes = await start('abc', mode);
    const [one, two] = nodes.slice(0, 2).map((node) => startSingleton(node)) as [
      ActorRef<typeof Scheduler>,
      never,
    ];
    await world.simulation.advance(5_000);
    const runningOn = runningNodes();
    const owner = await settle(one.ask.where());
    expect(runningOn).toEqual([owner]);
    const others = [two, nodes[2]?.singleton(Scheduler, { name: 'cron' })] as (typeof one)[];
    for (const ref of others) expect(await settle(ref.ask.where())).toBe(owner);
    lifecycleLog = [];
    await world.simulation.advance(20_000);
    expect(lifecycleLog).toEqual([]);
  });

  test('a singleton restarts on another node without a message when its node crashes', async () => {
    const nodes = await start('abc', mode);
    const [ref] = nodes.map((node) => startSingleton(node)) as [ActorRef<typeof Scheduler>];
    await world.simulation.advance(5_000);
    const owner = await settle(ref.ask.where());
    lifecycleLog = [];
    world.crash(owner);
    await world.simulation.advance(30_000);
    expect(lifecycleLog).toHaveLength(1);
    expect(lifecycleLog[0]).toMatch(/^[abc] begins cron$/);
    expect(lifecycleLog[0]).not.toBe(`${owner} begins cron`);
  });

  test('a singleton moves when its node leaves, and no ask is lost', async () => {
    const nodes = await start('abc', mode);
    for (const node of nodes) startSingleton(node);
    await world.simulation.advance(5_000);
    const owner = await settle(world.node('a').singleton(Scheduler, { name: 'cron' }).ask.where());
    const asker = owner === 'a' ? world.node('b') : world.node('a');
    const ref = asker.singleton(Scheduler, { name: 'cron' });
    const asks: Promise<string>[] = [];
    for (let ms = 0; ms < 2_000; ms += 20)
      world.simulation.after(ms, () => void asks.push(ms % 100 === 0 ? ref.ask.slow(30) : ref.ask.where()));
    await world.simulation.advance(500);
    await settle(world.node(owner).stop());
    await world.simulation.advance(3_000);
    const results = await settle(Promise.allSettled(asks));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(results).toHaveLength(100);
    expect(await settle(ref.ask.where())).not.toBe(owner);
  });
});

describe('a singleton', () => {
  const alone = (): Promise<ClusterManager> => world.start('a', { joinAddresses: [] });

  test('each singleton name is a separate instance, distinct from the entities of the same contract', async () => {
    const node = await alone();
    startSingleton(node, 'cron');
    startSingleton(node, 'mail');
    node.entities(scheduler, { args: () => ({ node: 'entity' }) });
    await world.simulation.advance(10);
    expect(lifecycleLog).toEqual(['a begins cron', 'a begins mail']);
    expect(await settle(node.entities(Scheduler).get('cron').ask.where())).toBe('entity');
    expect(await settle(node.singleton(Scheduler, { name: 'mail' }).ask.where())).toBe('a');
  });

  test('a singleton that stops itself restarts after a few seconds, or with the next message', async () => {
    const ref = startSingleton(await alone());
    await world.simulation.advance(10);
    ref.tell.rest();
    await world.simulation.advance(10);
    expect(lifecycleLog).toEqual(['a begins cron', 'a ends cron']);
    await world.simulation.advance(5_000);
    expect(lifecycleLog).toEqual(['a begins cron', 'a ends cron', 'a begins cron']);
    ref.tell.rest();
    expect(await settle(ref.ask.where())).toBe('a');
    expect(lifecycleLog).toHaveLength(5);
  });

  test('a singleton that fails to start is retried at intervals until it succeeds', async () => {
    let tries = 0;
    const fragile = actor(Scheduler, {
      ...scheduler.definition,
      supervise: stop(),
      onStart() {
        tries += 1;
        if (tries < 5) throw new Error('not yet');
      },
    });
    const ref = (await alone()).singleton(fragile, { name: 'cron', args: { node: 'a' } });
    await world.simulation.advance(12_000);
    expect(tries).toBe(3);
    await world.simulation.advance(60_000);
    expect(tries).toBe(5);
    expect(await settle(ref.ask.where())).toBe('a');
  });

  test('a singleton with a store retains its state when it moves', async () => {
    const Tally = protocol('tally', { add: ask<number, number>() });
    const tally = durable(Tally, {
      state: () => ({ total: 0 }),
      on: { add: (ctx, n) => (ctx.state.total += n) },
    });
    const nodes = await start('abc', (name) => world.withRaft(name));
    for (const node of nodes) node.singleton(tally, { name: 'votes', store: replicatedState() });
    await world.simulation.advance(5_000);
    const add = (name: string): Promise<number> =>
      settle(world.node(name).singleton(Tally, { name: 'votes' }).ask.add(1));
    expect(await add('a')).toBe(1);
    await settle(world.node('a').stop());
    expect(await add('b')).toBe(2);
    expect(await add('c')).toBe(3);
  });

  test('a singleton whose state can’t be loaded logs a warning, and starts once the store recovers', async () => {
    const book = new LogRecorder();
    const node = await world.start('a', { joinAddresses: [], logger: book.logger });
    const store = memoryStateStore()();
    const load = store.load.bind(store);
    store.load = () => Promise.reject(new ActorError('ACTOR_NO_QUORUM', 'No quorum replied.'));
    node.singleton(storedScheduler, {
      name: 'cron',
      args: { node: 'a' },
      store: () => store,
      stateLoss: 'accepted',
    });
    await world.simulation.advance(10_000);
    expect(lifecycleLog).toEqual([]);
    expect(book.at('warn')).toContain('failed to load the state of an entity');
    store.load = load;
    await world.simulation.advance(6_000);
    expect(lifecycleLog).toEqual(['a begins cron']);
  });

  test('a singleton runs only on a node that matches its "where" option', async () => {
    const nodes = await start('abc', (name) => ({
      ...world.withRaft(name),
      metadata: { zone: name === 'b' ? 'south' : 'north' },
    }));
    for (const node of nodes)
      node.singleton(scheduler, {
        name: 'cron',
        where: { zone: 'south' },
        args: { node: node.self().nodeId },
      });
    await world.simulation.advance(5_000);
    expect(lifecycleLog).toEqual(['b begins cron']);
  });

  test('singleton() throws for invalid options', async () => {
    const node = await alone();
    for (const name of ['', 'a b', 'a/b', 'x'.repeat(65)])
      expect(() => startSingleton(node, name)).toThrow('name');
    expect(() =>
      node.singleton(storedScheduler, { name: 'cron', args: { node: 'a' }, store: memoryStateStore() }),
    ).toThrow('store');
    // @ts-expect-error There is no consensus.
    expect(() => node.singleton(scheduler, { name: 'cron', args: { node: 'a' }, exclusive: true })).toThrow(
      'exclusive: requires a consensus',
    );
    // @ts-expect-error The actor requires `args`.
    node.singleton(scheduler, { name: 'without' });
    startSingleton(node);
    expect(() => startSingleton(node)).toThrow('scheduler.cron');
  });
});
