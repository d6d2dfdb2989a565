// Simulates a deploy and a rollback on a shared store. At each stage, every part of the queue is scanned, and the
// cleanups that the previous stage has stored are run.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { memoryStateStore, type StateStore } from '@actor/core';
import type { QueueHeadsOptions } from '@actor/core/plugin';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const folder = mkdtempSync(join(tmpdir(), 'cleanups-'));
afterAll(() => rmSync(folder, { recursive: true }));
const released = await releasedPackages('0b41224a', folder);

const protocolOf = ({ core: { protocol, ask, tell } }: Packages) =>
  protocol('cart', { fill: ask(), close: ask(), note: tell() });

const overriding = <T extends object>(target: T, members: object): T =>
  new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(name in members ? members : target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });

test('no message and no cleanup is left behind by a deploy or a rollback', async () => {
  const [simulation, fabric] = [new Simulation({ seed: 1 }), current.transportMemory.memoryFabric()];
  const store = memoryStateStore()();
  /** Omits the receivers outside the ranges, as PostgreSQL does. */
  const heads = async (after: string, limit: number, { ranges = [{ from: '' }] }: QueueHeadsOptions) =>
    (await store.queue.heads(after, Infinity))
      .filter(({ position }) => ranges.some(({ from, to = 'g' }) => position >= from && position < to))
      .slice(0, limit);
  const shared = overriding<StateStore>(store, {
    scope: 'cluster',
    stop: async () => {},
    queue: overriding(store.queue, { heads }),
  });
  const disks = new Map<string, SimulatedFiles>();
  const nodes = new Map<string, ClusterManager>();
  let noteCount = 0;

  async function start(name: string, packages: Packages): Promise<ClusterManager> {
    await nodes.get(name)?.stop();
    if (nodes.has(name)) simulation.kill(name);
    const runtime = simulation.runtime(name);
    const disk = disks.get(name) ?? new SimulatedFiles({ simulation, node: name });
    disks.set(name, disk);
    const node = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: name,
      host: name,
      port: 1,
      joinAddresses: ['a:1', 'b:1', 'c:1'],
      bootstrapExpect: 3,
      logger: packages.core.silentLogger,
      runtime,
      files: disk.of(runtime),
      transport: current.transportMemory.memory({ fabric }),
      consensus: packages.raft.raft({
        storage: packages.raft.fileStorage({ dir: 'data', segmentBytes: 262_144 }),
      }),
    });
    nodes.set(name, node);
    const lines = packages.core.collection<string>('lines');
    const cart = packages.core.durable(protocolOf(packages), {
      on: {
        fill: (ctx) => void ctx.collection(lines).append('pen'),
        close: (ctx) => ctx.delete(),
        note: () => void (noteCount += 1),
      },
    });
    node.entities(cart, { store: () => shared, shards: 24, deduplicateForMs: 60_000 });
    await node.start();
    return node;
  }

  const [caller] = await simulation.settle(
    Promise.all([start('a', released), start('b', released), start('c', released)]),
  );
  await store.load('outside/1', 1);
  let callers = { node: caller, packages: released };
  const stages = [current, released].flatMap((packages) =>
    ['a', 'b', 'c'].map((name) => ({ name, packages })),
  );
  for (const [stage, { name, packages }] of stages.entries()) {
    await simulation.advance(10_000);
    const ids = Array.from({ length: 100 }, (_, at) => `${stage}-${at}`);
    const carts = callers.node.entities(protocolOf(callers.packages));
    const calls = ids.map(async (id) => {
      await callers.packages.core.reliable(carts.get(id)).ask.fill(undefined, { key: 'fill' });
      await carts.get(id).ask.close();
    });
    await simulation.settle(Promise.all(calls));
    callers = { node: await simulation.settle(start(name, packages)), packages };
    await simulation.advance(10_000);

    // Only a scan finds a message that is inserted from outside the cluster.
    const content = Buffer.from('{"name":"note"}');
    const send = ids.map((id) => ({ id, receiver: `cart/noted-${id}`, sender: '$sql', sentMs: 1, content }));
    await store.save(
      'outside/1',
      Buffer.from('[0]'),
      { epoch: 1, version: stage + 1 },
      { changes: { send, consume: [], items: [] } },
    );
    await simulation.advance(3_000);
    expect(noteCount).toBe(100 * (stage + 1));
    await simulation.advance(90_000);
    const all = { from: Uint8Array.of(0), to: new Uint8Array(17).fill(0xff) };
    const { items } = await store.items.range(all, { limit: 9, maxBytes: 1_000 });
    expect([items, await store.queue.heads('', 9)]).toEqual([[], []]);
  }
}, 300_000);
