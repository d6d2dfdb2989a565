// A retry's age crosses a link in both directions, although the release sends and expects a wall-clock time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ActorError } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'key-ages-'));
afterAll(() => rmSync(folder, { recursive: true }));
const versions = { current, released: await releasedPackages('0b41224a', folder) };
type Version = keyof typeof versions;

const protocolOf = ({ core }: typeof current) => core.protocol('till', { pay: core.ask<void, string>() });

test.each<[Version, Version, number, string]>([
  ['current', 'released', 0, 'paid'],
  ['current', 'released', 3_600_000, 'ACTOR_KEY_EXPIRED'],
  ['released', 'current', 0, 'paid'],
  ['released', 'current', 3_600_000, 'ACTOR_KEY_EXPIRED'],
])("a %s node's retry to a %s node, %d ms late, ends with %s", async (from, to, lateMs, expected) => {
  const [simulation, fabric] = [new Simulation(), current.transportMemory.memoryFabric()];
  const create = (name: string, { cluster, core }: typeof current) => {
    const runtime = simulation.runtime(name);
    const transport = current.transportMemory.memory({ fabric });
    const address = { nodeName: name, host: name, port: 1, joinAddresses: ['a:1'] };
    const node = new cluster.ClusterManager({
      clusterName: 'test',
      ...address,
      logger: core.silentLogger,
      runtime,
      transport,
    });
    return { node, runtime };
  };
  const startOwner = (pay: () => string | Promise<string>, offsetMs: number): Promise<unknown> => {
    const { core } = versions[to];
    const { node, runtime } = create('b', versions[to]);
    runtime.jump(offsetMs);
    const till = core.durable(protocolOf(versions[to]), { state: () => ({}), on: { pay } });
    node.entities(till, { store: core.memoryStateStore(), stateLoss: 'accepted', shards: 1 });
    return simulation.settle(node.start());
  };
  const sender = create('a', versions[from]);
  await simulation.settle(sender.node.start());
  await startOwner(async () => new Promise(() => {}), 0);
  await simulation.advance(3_000);
  const till = versions[from].core.reliable(sender.node.entities(protocolOf(versions[from])).get('main'));
  const paid = till.ask.pay().catch(({ code }: ActorError) => code);
  await simulation.advance(500);
  simulation.kill('b');
  fabric.crash({ host: 'b', port: 1 });
  sender.runtime.jump(lateMs);
  await startOwner(() => 'paid', lateMs);
  expect(await simulation.settle(paid)).toBe(expected);
});
