// Tests that the current code migrates the messages and reminders that da64e3d6, which has no message versions, has stored. The
// release's application has version 1 of `credit`, and the current one has version 2. Both use the same store, in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore, type Undelivered } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'message-versions-'));
const released = await releasedPackages('da64e3d6', folder);
afterAll(() => rmSync(folder, { recursive: true }));

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  /** The payloads that the handlers have received. */
  const calls: unknown[] = [];
  let running: { stop(): Promise<unknown> } | undefined;

  async function deploy(packages: typeof current, hosted: readonly ('shop' | 'payer')[]) {
    if (running !== undefined) {
      await simulation.settle(running.stop());
      simulation.kill('a');
    }
    const { ask, protocol, refuse, silentLogger, tell } = packages.core;
    // The release has no `durable()`, and runs these handlers as an `entity()`.
    const define: typeof current.core.durable = Reflect.get(
      packages.core,
      packages === current ? 'durable' : 'entity',
    );
    const { memory, memoryFabric } = packages.transportMemory;
    const versioned = { version: 2, migrate: (amount: number) => ({ amount }) };
    const credit =
      packages === current ? tell<unknown, { closed: void }>(versioned) : tell<unknown, { closed: void }>();
    const Shop = protocol('shop', { credit });
    const Payer = protocol('payer', {
      pay: ask<{ to: string; payload: unknown; onFailure?: 'refund' }>(),
      refund: tell<Undelivered<unknown, { closed: void }>>(),
    });
    const shop = define(Shop, {
      state: () => ({}),
      on: {
        credit(ctx, payload) {
          if (ctx.entityId === 'closed') throw refuse(Shop, 'closed');
          calls.push(['credit', payload]);
        },
      },
    });
    const payer = define(Payer, {
      state: () => ({}),
      on: {
        pay: (ctx, { to, payload, onFailure }) => ctx.outbox(Shop, to).tell.credit(payload, { onFailure }),
        refund: (_, { payload }) => void calls.push(['refund', payload]),
      },
    });
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    running = cluster;
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    const shops = hosted.includes('shop') ? cluster.entities(shop, options) : cluster.entities(Shop);
    const payers = hosted.includes('payer') ? cluster.entities(payer, options) : cluster.entities(Payer);
    await simulation.settle(cluster.start());
    const pay = (to: string, payload: unknown, onFailure?: 'refund') =>
      simulation.settle(payers.get('ada').ask.pay({ to, payload, ...(onFailure && { onFailure }) }));
    return { shops, pay };
  }
  return { simulation, calls, deploy };
}

test("the release's messages and reminders are migrated", async () => {
  const { simulation, calls, deploy } = createDeploys();
  const { shops } = await deploy(released, ['shop']);
  await simulation.settle(shops.remind('open', 'a', { afterMs: 60_000 }, { name: 'credit', payload: 3 }));
  const { pay } = await deploy(released, ['payer']);
  await pay('open', 1);
  await pay('closed', 2, 'refund');
  await deploy(current, ['shop', 'payer']);
  await simulation.advance(120_000);
  expect(calls).toEqual([
    ['credit', { amount: 1 }],
    ['refund', { amount: 2 }],
    ['credit', { amount: 3 }],
  ]);
});
