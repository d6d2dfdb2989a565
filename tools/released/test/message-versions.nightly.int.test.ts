// Tests versioned messages with a release that has no versions. One node alternates between that release, whose
// application has version 1 of `credit`, and today's packages with version 2. Both use the same store, in virtual time.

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
const hourMs = 3_600_000;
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
    const { ask, entity, protocol, refuse, silentLogger, tell } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const versioned = { version: 2, migrate: (amount: number) => ({ amount }) };
    const credit =
      packages === current ? tell<unknown, { closed: void }>(versioned) : tell<unknown, { closed: void }>();
    const Shop = protocol('shop', { credit });
    const Payer = protocol('payer', {
      pay: ask<{ to: string; payload: unknown; onFailure?: 'refund' }>(),
      refund: tell<Undelivered<unknown, { closed: void }>>(),
    });
    const shop = entity(Shop, {
      on: {
        credit(ctx, payload) {
          if (ctx.entityId === 'closed') throw refuse(Shop, 'closed');
          calls.push(['credit', payload]);
        },
      },
    });
    const payer = entity(Payer, {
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
    return { cluster, shops, pay };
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

test('the release reads an onFailure message that returns a payload of version 1', async () => {
  const { simulation, calls, deploy } = createDeploys();
  await (await deploy(released, ['payer'])).pay('closed', 2, 'refund');
  await deploy(current, ['shop']);
  await simulation.advance(10_000);
  await deploy(released, ['payer']);
  await simulation.advance(10_000);
  expect(calls).toEqual([['refund', 2]]);
});

test('the release neither delivers nor strips a newer version, even when it rewrites the message', async () => {
  const { simulation, calls, deploy } = createDeploys();
  const { shops } = await deploy(current, ['shop']);
  const later = { name: 'credit', payload: { amount: 3 } };
  await simulation.settle(shops.remind('open', 'a', { afterMs: 60_000 }, later));
  const { pay } = await deploy(current, ['payer']);
  await pay('open', { amount: 1 });
  await pay('other', { amount: 2 }, 'refund');

  // Each message uses up its attempts. The refund does so too, and two dead letters remain.
  const old = await deploy(released, ['shop', 'payer']);
  await simulation.advance(2 * hourMs);
  const store = 'payer@a';
  const { messages } = await simulation.settle(old.cluster.askConsole('deadLetters', { store }));
  expect(messages.map(({ message }) => message?.name)).toEqual(['credit@2', 'refund:credit@2']);
  for (const { messageId } of messages)
    await simulation.settle(old.cluster.askConsole('retryDeadLetter', { store, messageId }));
  await simulation.advance(10_000);
  expect(calls).toEqual([]);

  await deploy(current, ['shop', 'payer']);
  await simulation.advance(60_000);
  expect(calls.map((call) => JSON.stringify(call)).sort()).toEqual([
    '["credit",{"amount":1}]',
    '["credit",{"amount":3}]',
    '["refund",{"amount":2}]',
  ]);
});
