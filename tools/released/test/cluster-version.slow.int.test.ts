// Tests the cluster's version with real nodes of the latest release, on Raft in simulated time: which version a cluster
// gets, that a rollback works until `upgrade()`, and that the release is refused afterwards.

import type { ClusterManager } from '@actor/cluster';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memoryFabric } from '@actor/transport-memory';
import { beforeEach, expect, test } from 'vitest';
import { current, type Packages, released } from './versions.int.ts';

let world: World;
beforeEach(() => void (world = new World()));

class World {
  readonly simulation = new Simulation({ seed: 1 });
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #nodes = new Map<string, { cluster: ClusterManager; add: (id: string) => Promise<number> }>();
  #count = 0;
  hasEntities = true;

  node(name: string): ClusterManager {
    return this.#nodes.get(name)!.cluster;
  }

  /** Starts a node for each letter, on the disk that it had before. */
  async start(names: string, packages: Packages): Promise<void> {
    await this.simulation.settle(Promise.all([...names].map((name) => this.create(name, packages).start())));
    await this.simulation.advance(15_000);
  }

  create(
    name: string,
    { cluster: { ClusterManager, replicatedState }, core, raft }: Packages,
  ): ClusterManager {
    const { simulation } = this;
    const disk = this.#disks.get(name) ?? new SimulatedFiles({ simulation, node: name });
    this.#disks.set(name, disk);
    const runtime = simulation.runtime(name);
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      joinAddresses: ['a:1', 'b:1', 'c:1'],
      runtime,
      files: disk.of(runtime),
      logger: core.silentLogger,
      transport: current.transportMemory.memory({ fabric: this.#fabric }),
      consensus: raft.raft({
        storage: raft.fileStorage({ dir: 'data', segmentBytes: 65_536 }),
        snapshotAfterBytes: 1_024,
      }),
    });
    const counter = core.durable(core.protocol('counter', { add: core.ask<void, number>() }), {
      state: () => ({ count: 0 }),
      on: { add: ({ state }) => (state.count += 1) },
    });
    const counters = this.hasEntities
      ? cluster.entities(counter, { store: replicatedState(), shards: 6 })
      : undefined;
    this.#nodes.set(name, { cluster, add: (id) => counters!.get(id).ask.add() });
    return cluster;
  }

  crash(names: string): void {
    for (const name of names) {
      this.simulation.kill(name);
      this.#fabric.crash({ host: name, port: 1 });
    }
  }

  async replace(name: string, packages: Packages): Promise<void> {
    await this.simulation.settle(this.node(name).stop());
    this.crash(name);
    await this.start(name, packages);
  }

  /** Checks through each node that no count was lost. */
  async use(names = 'abc'): Promise<void> {
    for (const name of names) {
      const counts = Promise.all([...'123456'].map((id) => this.#nodes.get(name)!.add(id)));
      expect(new Set(await this.simulation.settle(counts))).toEqual(new Set([(this.#count += 1)]));
    }
  }

  async deploy(packages: Packages): Promise<void> {
    for (const name of 'abc') {
      await this.replace(name, packages);
      await this.use();
    }
  }

  versions(): unknown {
    return [...'abc'].map((name) => this.node(name).inspect().clusterVersion);
  }

  upgrade(): Promise<unknown> {
    return this.simulation.settle(this.node('a').upgrade());
  }

  /** Waits for a node of the release to stop by itself, and checks that it owns no shard at any time. */
  async expectRefusal(name: string): Promise<void> {
    const node = this.create(name, released);
    node.start().catch(() => {});
    await this.simulation.runUntil(() => {
      expect(node.inspect().shards[0]?.owned ?? 0).toBe(0);
      return node.status() === 'failed';
    });
    expect(node.health().reasons.join()).toContain('The cluster uses version 9');
    this.crash(name);
    await this.simulation.advance(15_000);
  }
}

test('a deploy keeps the version, so it can be rolled back on the same disks until upgrade()', async () => {
  await world.start('abc', released);
  await world.use();
  await world.deploy(current);
  expect(world.versions()).toEqual([8, 8, 8]);
  expect(world.node('a').health()).toEqual({ live: true, ready: true, reasons: [] });
  await world.deploy(released);
  await world.deploy(current);
  expect(await world.upgrade()).toEqual({ version: 9 });
  await world.use();
  expect(world.versions()).toEqual([9, 9, 9]);

  await world.simulation.settle(world.node('c').stop());
  world.crash('c');
  await world.expectRefusal('c');
  await world.expectRefusal('d');
  await world.use('ab');
  await world.start('c', current);
  await world.use();
});

test.each([true, false])(
  'a cluster whose nodes have all crashed is not mistaken for a new one (entities: %s)',
  async (hasEntities) => {
    world.hasEntities = hasEntities;
    await world.start('abc', released);
    for (const packages of [current, released]) {
      world.crash('abc');
      await world.start('abc', packages);
      expect([...'abc'].map((name) => world.node(name).health().ready)).toEqual([true, true, true]);
      if (packages === current) expect(world.versions()).toEqual([8, 8, 8]);
      if (hasEntities) await world.use();
    }
  },
);

test.each([true, false])(
  'upgrade() names the nodes that run the release, and those that are down (entities: %s)',
  async (hasEntities) => {
    world.hasEntities = hasEntities;
    await world.start('abc', released);
    await world.replace('a', current);
    const refusal = { code: 'ACTOR_PROTOCOL_MISMATCH', outcome: 'none', details: { nodes: ['b', 'c'] } };
    await expect(world.upgrade()).rejects.toMatchObject(refusal);
    await world.replace('b', current);
    world.crash('c');
    await world.simulation.advance(30_000);
    await expect(world.upgrade()).rejects.toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      details: { nodes: ['c'] },
    });
    await world.start('c', released);
    expect(world.node('c').health().ready).toBe(true);
  },
);

test.each(['a', 'b', 'c'])(
  'a new cluster in which %s runs the release starts at its version',
  async (earlier) => {
    const nodes = [...'abc'].map((name) => world.create(name, name === earlier ? released : current));
    await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
    await world.simulation.advance(15_000);
    await world.use();
    expect(world.versions()).toEqual([...'abc'].map((name) => (name === earlier ? undefined : 8)));
  },
);

test('a new cluster of current nodes refuses the release', async () => {
  await world.start('abc', current);
  await world.expectRefusal('d');
  await world.use();
});
