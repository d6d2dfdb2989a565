// Tests that the Raft log gets no patch while 0b41224a may still run, and that the release is refused afterwards.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import type { Logger, StateMachine } from '@actor/core';
import type { ConsensusFactory } from '@actor/core/plugin';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, describe, expect, test } from 'vitest';
import {
  encodeQuery,
  hashKey,
} from '../../../packages/cluster/src/entity-engine/replicated-store/state-codec.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const folder = mkdtempSync(join(tmpdir(), 'patches-'));
afterAll(() => rmSync(folder, { recursive: true }));
const released = await releasedPackages('0b41224a', folder);
const shows = ['1', '2', '3', '4', '5', '6'];
const refusal =
  /uses version 8 of the shard table, but this node supports only version 7\. Upgrade this node/;

interface Node {
  readonly cluster: ClusterManager;
  readonly sell: (show: string) => Promise<number>;
  readonly errors: readonly string[];
  /** The state machines of the store's groups that the node has opened. */
  readonly machines: readonly StateMachine[];
}

class Theater {
  readonly simulation = new Simulation({ seed: 1 });
  readonly #fabric = memoryFabric();
  readonly #disks = new Map<string, SimulatedFiles>();
  readonly #nodes = new Map<string, Node>();
  readonly #isOnDisk: boolean;
  #soldCount = 0;

  constructor(isOnDisk: boolean) {
    this.#isOnDisk = isOnDisk;
  }

  /** Whether a running node has applied a patch. */
  get hasPatches(): boolean {
    const machines = [...this.#nodes.values()].flatMap((node) => node.machines);
    return machines.some(({ expandedBytes = 0 }) => expandedBytes > 0);
  }

  node(name: string): Node {
    return this.#nodes.get(name) as Node;
  }

  async start(names: string, packages: Packages): Promise<void> {
    const nodes = [...names].map((name) => this.#spawn(name, packages));
    await this.simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
    await this.simulation.runUntil(() => nodes.every(({ cluster }) => cluster.health().ready));
  }

  async stop(name: string): Promise<void> {
    await this.simulation.settle(this.node(name).cluster.stop());
    this.simulation.kill(name);
    this.#nodes.delete(name);
  }

  async deploy(names: string, packages: Packages): Promise<void> {
    for (const name of names) {
      await this.stop(name);
      await this.start(name, packages);
    }
  }

  /** Sells three seats of each show, and checks that all running replicas then hold the same states. */
  async sell(): Promise<void> {
    for (const end = this.#soldCount + 3; this.#soldCount < end; this.#soldCount += 1) {
      const seats = await this.simulation.settle(Promise.all(shows.map(this.node('a').sell)));
      expect(seats).toEqual(shows.map(() => this.#soldCount));
      await this.simulation.advance(500);
    }
    for (const show of shows) {
      const query = encodeQuery({ kind: 'state', key: hashKey(`show/${show}`) });
      const states = [...this.#nodes.values()].map(({ machines }) =>
        Buffer.from(machines.at(-1)?.query(query) ?? []).toString('latin1'),
      );
      expect([new Set(states).size, states[0]?.split('sold').length]).toEqual([1, this.#soldCount + 1]);
    }
  }

  /** Starts a node of the release, and checks that it fails before it has opened its replica. */
  async expectRefusal(name: string): Promise<void> {
    const { cluster, errors, machines } = this.#spawn(name, released);
    cluster.start().catch(() => {});
    await this.simulation.advance(20_000);
    expect(errors.join()).toMatch(refusal);
    expect([cluster.health().ready, machines.length]).toEqual([false, 0]);
    await this.stop(name);
  }

  #spawn(name: string, packages: Packages): Node {
    const { core, raft } = packages;
    const runtime = this.simulation.runtime(name);
    const disk = this.#disks.get(name) ?? new SimulatedFiles({ simulation: this.simulation, node: name });
    this.#disks.set(name, disk);
    const [errors, machines] = [[] as string[], [] as StateMachine[]];
    const consensus: ConsensusFactory = (context) => {
      const storage = raft.fileStorage({ dir: 'data', segmentBytes: 262_144 });
      const plugin = raft.raft({ storage, bootstrapExpect: 3, snapshotAfterBytes: 40_000 })(context);
      const replicate = plugin.replicate.bind(plugin);
      plugin.replicate = async (group, machine) => {
        const opened = await replicate(group, machine);
        machines.push(machine);
        return opened;
      };
      return plugin;
    };
    const error = (fields: unknown): void => void errors.push(String((fields as { err?: unknown }).err));
    const logger: Logger = { ...core.silentLogger, error, child: () => logger };
    const cluster = new packages.cluster.ClusterManager({
      ...{ clusterName: 'theater', nodeName: name, host: name, port: 1, runtime, consensus, logger },
      files: disk.of(runtime),
      transport: memory({ fabric: this.#fabric }),
      joinAddresses: [...'abc'].map((host) => ({ host, port: 1 })),
    });
    const show = core.durable(core.protocol('show', { sell: core.ask<void, number>() }), {
      state: () => ({ seats: Array<string>(500).fill('free') }),
      on: {
        sell({ state }) {
          const seat = state.seats.indexOf('free');
          state.seats[seat] = 'sold';
          return seat;
        },
      },
    });
    const storage = this.#isOnDisk ? packages.storageLmdb.simulatedReplica({ dir: 'states' }) : undefined;
    const handle = cluster.entities(show, {
      shards: 6,
      store: packages.cluster.replicatedState({ storage }),
    });
    const sell = (id: string): Promise<number> => handle.get(id).ask.sell(undefined, { timeoutMs: 60_000 });
    this.#nodes.set(name, { cluster, sell, errors, machines });
    return this.node(name);
  }
}

describe.each([false, true])('with replicas on disk: %s', (isOnDisk) => {
  test('a deploy writes no patch and can be rolled back, until upgrade() excludes the release', async () => {
    const theater = new Theater(isOnDisk);
    const upgrade = () => theater.simulation.settle(theater.node('a').cluster.upgrade());
    await theater.start('abc', released);
    await theater.sell();
    await theater.deploy('ab', current);
    expect((await upgrade()).blockedBy).toEqual(['c']);
    for (const [names, packages] of [
      ['', current],
      ['c', current],
      ['ab', released],
      ['c', released],
      ['abc', current],
    ] as const) {
      await theater.deploy(names, packages);
      await theater.sell();
      expect(theater.hasPatches).toBe(false);
    }

    expect(await upgrade()).not.toHaveProperty('blockedBy');
    await theater.sell();
    expect(theater.hasPatches).toBe(true);
    await theater.stop('c');
    await theater.sell();
    await theater.expectRefusal('c');
    await theater.start('c', current);
    await theater.sell();
    await theater.expectRefusal('d');
    await theater.sell();
  });

  test('a new cluster admits the release before its first patch, and then waits for upgrade()', async () => {
    const theater = new Theater(isOnDisk);
    await theater.start('abc', current);
    await theater.deploy('c', released);
    await theater.deploy('c', current);
    await theater.sell();
    expect(theater.hasPatches).toBe(false);
  });

  test('a new cluster writes patches without upgrade(), and then refuses the release', async () => {
    const theater = new Theater(isOnDisk);
    await theater.start('abc', current);
    await theater.sell();
    expect(theater.hasPatches).toBe(true);
    await theater.expectRefusal('d');
  });
});
