// Tests the expiry of an entity whose outbox messages are in the store of a released node, in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const folder = mkdtempSync(join(tmpdir(), 'expiry-'));
const released = await releasedPackages('da64e3d6', folder);
afterAll(() => rmSync(folder, { recursive: true }));

const boxProtocol = ({ core: { ask, protocol, tell } }: Packages) =>
  protocol('box', { open: ask(), add: tell(), count: ask<void, number>() });
const hosting = ({ core }: Packages) =>
  ({ store: core.memoryStateStore(), stateLoss: 'accepted', shards: 1 }) as const;

test('a long queue of late messages on a released node does not prevent an expiry', async () => {
  const simulation = new Simulation({ seed: 1 });
  const runtimes = { a: simulation.runtime('a'), b: simulation.runtime('b') };
  const fabric = current.transportMemory.memoryFabric();
  const createNode = (packages: Packages, nodeName: 'a' | 'b') =>
    new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName,
      host: nodeName,
      port: 1,
      logger: packages.core.silentLogger,
      runtime: runtimes[nodeName],
      transport: current.transportMemory.memory({ fabric }),
      ...(nodeName === 'b' && { discovery: packages.discoveryStatic.staticDiscovery(['a:1']) }),
    });
  const [a, b] = [createNode(current, 'a'), createNode(released, 'b')];
  const box = current.core.entity(boxProtocol(current), {
    state: () => ({ count: 0 }),
    on: {
      async open(ctx) {
        ctx.state.count = 1_000;
        await ctx.save({ deleteAfterMs: 1_000 });
        // The handler delays the deletion until the late messages are stored.
        await new Promise<void>((resolve) => void runtimes.a.after(3_000, resolve));
      },
      add: (ctx) => void (ctx.state.count += 1),
      count: (ctx) => ctx.state.count,
    },
  });
  const { ask, entity, protocol } = released.core;
  const sender = entity(protocol('sender', { send: ask() }), {
    on: {
      send(ctx) {
        for (let count = 0; count < 150; count += 1) ctx.outbox(boxProtocol(released), 'x').tell.add();
      },
    },
  });
  const [boxes, senders] = [a.entities(box, hosting(current)), b.entities(sender, hosting(released))];
  for (const node of [a, b]) await simulation.settle(node.start());
  await simulation.advance(15_000);

  const opened = boxes.get('x').ask.open();
  await simulation.advance(2_000);
  await simulation.settle(Promise.all([senders.get('s').ask.send(), opened]));
  await simulation.advance(120_000);
  expect(await simulation.settle(boxes.get('x').ask.count())).toBe(150);
});
