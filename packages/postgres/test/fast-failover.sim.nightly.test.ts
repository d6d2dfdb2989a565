// Three simulated nodes with `fastFailover`. A lease ends early only if the port refuses and the session has ended.

import { ClusterManager, type Lock } from '@actor/cluster';
import { describe, expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { startCluster } from './default-cluster.ts';
import { SimulatedDatabase } from './simulated-database.ts';

type World = Awaited<ReturnType<typeof startCluster>>;

function start(settings: Partial<SimulatedDatabase> = {}, seed?: number): Promise<World> {
  const database = Object.assign(new SimulatedDatabase(), { hasFastFailover: () => true }, settings);
  return startCluster({}, 0, database, seed);
}

/** Cuts a node's links for a while. Its port refuses connections meanwhile, unless they only hang. */
function cut(
  { simulation, network, closedPorts }: World,
  name: string,
  { refuses = true, forMs = 2_500 } = {},
) {
  const heal = network.isolate(name);
  if (refuses) closedPorts.add(name);
  simulation.after(forMs, () => {
    closedPorts.delete(name);
    heal();
  });
}

/** Makes both facts true of a node that keeps running, as the crash of a sidecar proxy does. */
function crashSidecar(world: World, name: string, forMs = 2_500): void {
  const { simulation, database } = world;
  cut(world, name, { forMs });
  database.sessions.terminate(name);
  database.disconnected.add(name);
  simulation.after(forMs, () => database.disconnected.delete(name));
}

/** Kills a node, and returns the time until it has been evicted. */
function measureCrash({ crash, measure, other }: World, name: string): Promise<number> {
  crash(name);
  return measure(() => other.hosts()?.includes(name) === false);
}

describe.each(['follower', 'leader'] as const)('a %s', (role) => {
  test('is replaced within half a second of being killed, and the other nodes keep their entities', async () => {
    const world = await start();
    const { name } = world[role];
    const before = await world.other.locateAll();
    const startMs = world.simulation.nowMs;
    await measureCrash(world, name);
    const after = await world.other.locateAll();
    expect(world.simulation.nowMs - startMs).toBeLessThan(500);
    expect(after).toEqual(expect.arrayContaining(before.filter((place) => !place.startsWith(name))));
    expect(world.database.endedEarly).toEqual([name]);
  });

  test.each<[string, (world: World, name: string) => void]>([
    ['is busy', ({ overload }, name) => overload(name, 900, 8_000)],
    ['is frozen', ({ simulation }, name) => simulation.pause(name, 4_000)],
    [
      'is frozen, and loses its sessions and links',
      (world, name) => {
        world.simulation.pause(name, 2_500);
        world.database.sessions.terminate(name);
        cut(world, name, { refuses: false });
      },
    ],
    ['loses its sessions', ({ database }, name) => database.sessions.terminate(name)],
    ['refuses connections while its session is alive', (world, name) => cut(world, name)],
    [
      'refuses connections while the database restarts',
      (world, name) => {
        world.simulation.pause(name, 2_500);
        world.database.stop(20);
        cut(world, name);
      },
    ],
    [
      "refuses connections while another session has its session's id",
      (world, name) => {
        world.database.sessions.terminate(name, { isPidReused: true });
        crashSidecar(world, name);
      },
    ],
  ])('loses nothing if it %s', async (_, inject) => {
    const world = await start();
    const before = await world.other.locateAll();
    inject(world, world[role].name);
    expect(await world.leaseLossesWithin(15_000)).toEqual([]);
    expect(world.database.endedEarly).toEqual([]);
    expect(await world.other.locateAll()).toEqual(before);
  });
});

test.each([0, 1_100])(
  'the leader keeps its term when a follower is killed, whose port refuses connections after %i ms',
  async (afterMs) => {
    const world = await start();
    const { simulation, network, leader, follower } = world;
    const terms = () => leader.cluster.inspect().groups[0]?.term;
    const before = terms();
    simulation.after(afterMs, network.isolate(follower.name));
    expect(await measureCrash(world, follower.name)).toBeLessThan(2_500);
    await simulation.advance(3_000);
    expect(before).toBeDefined();
    expect([leader.cluster.leader(), terms()]).toEqual([leader.name, before]);
  },
);

test('a leader that is cut off from the other nodes is replaced before they lose their leases', async () => {
  const { network, leader, follower, other, leaseLossesWithin } = await start();
  network.isolate(leader.name);
  expect(await leaseLossesWithin(4_500, [follower, other])).toEqual([]);
  expect([follower.name, other.name]).toContain(other.cluster.leader());
});

test('a restarted node stays a member if its port refuses connections while its predecessor has a lease', async () => {
  const world = await start();
  const { simulation, leader, follower } = world;
  world.crash(follower.name);
  const started = new ClusterManager(world.configOf(follower.name)).start();
  await simulation.advance(3_000);
  cut(world, follower.name);
  for (let elapsedMs = 0; elapsedMs < 2_500; elapsedMs += 50) {
    await simulation.advance(50);
    expect(leader.cluster.inspect().groups[0]?.voters).toContain(follower.name);
  }
  await simulation.settle(started);
});

test('a running node of which both facts are true is evicted, and then gets shards again', async () => {
  const world = await start();
  crashSidecar(world, world.follower.name);
  await world.simulation.advance(15_000);
  expect(world.database.endedEarly).toEqual([world.follower.name]);
  expect(await world.other.locateAll()).toContainEqual(expect.stringMatching(`^${world.follower.name} `));
});

test.each<[string, Partial<SimulatedDatabase>]>([
  ['lacks the option', { hasFastFailover: (name) => name !== 'c' }],
  ['is the only one with the option', { hasFastFailover: (name) => name === 'c' }],
  ['connects through a pooler', { isPooled: (name) => name === 'c' }],
])('a killed node that %s is replaced when its lease has expired', async (_, settings) => {
  const world = await start(settings);
  const other = world.nodes[0]!;
  expect(await measureCrash({ ...world, other }, 'c')).toBeGreaterThan(9_000);
});

test('a leader without the option evicts a node whose lease another node has ended', async () => {
  const { leader } = await start({}, 1);
  const world = await start({ hasFastFailover: (name) => name !== leader.name }, 1);
  expect(world.leader.name).toBe(leader.name);
  expect(await measureCrash(world, world.follower.name)).toBeLessThan(500);
});

describe('locks', () => {
  test('a killed holder is replaced only when its lease has expired', async () => {
    const world = await start();
    await world.simulation.settle(world.follower.cluster.lock('only'));
    expect(await measureCrash(world, world.follower.name)).toBeGreaterThan(10_000);
  });

  test('a node that has released its lock, and one that only waits for a lock, are replaced at once', async () => {
    const world = await start();
    const { simulation, follower, other } = world;
    await simulation.settle(follower.cluster.lock('only').then((lock) => lock.release()));
    await simulation.settle(other.cluster.lock('only'));
    follower.cluster.lock('only', { timeoutMs: 60_000 }).catch(() => {});
    await simulation.advance(2_500);
    expect(await measureCrash(world, follower.name)).toBeLessThan(500);
  });

  test.each(seeds({ first: 1, count: 100 }))(
    'a lock never has two holders while sidecars crash, with seed %i',
    async (seed) => {
      const world = await start({}, seed);
      const { simulation, database, nodes } = world;
      const random = simulation.random('faults');
      const locks = new Set<Lock>();
      let overlapCount = 0;
      for (const { name, cluster, runtime } of nodes) {
        const compete = async (): Promise<void> => {
          if (random.chance(0.3)) simulation.after(random.below(30), () => crashSidecar(world, name));
          const lock = await cluster.lock('only').catch(() => undefined);
          if (lock !== undefined) {
            overlapCount += [...locks].filter(({ isHeld }) => isHeld).length;
            locks.add(lock);
            await new Promise<void>((resolve) => runtime.after(random.below(3_000), resolve));
            locks.delete(lock);
            await lock.release();
          }
          runtime.after(random.below(8_000), () => void compete());
        };
        runtime.after(random.below(3_000), () => void compete());
      }
      database.lateRate = random.pick([0, 0.02]);
      database.statementMs = random.pick([0, 5]);
      while (database.endedEarly.length < 3 && simulation.nowMs < 2_000_000) await simulation.advance(60_000);
      expect(overlapCount).toBe(0);
      expect(database.endedEarly.length).toBeGreaterThanOrEqual(3);
    },
  );
});
