// Tests reliable asks with released nodes: one that would treat the key as that of a tell, and one that shares the store.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { askIdOption } from '@actor/core/internal';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'reliable-asks-'));
afterAll(() => rmSync(folder, { recursive: true }));

const walletOf = ({ core }: typeof current) => core.protocol('wallet', { pay: core.ask<number, number>() });

/** Creates an owner of the release, and a current caller. */
function createNodes(released: typeof current) {
  const [simulation, fabric] = [new Simulation({ seed: 1 }), current.transportMemory.memoryFabric()];
  const createNode = ({ cluster, core }: typeof current, nodeName: string, port: number) =>
    new cluster.ClusterManager({
      clusterName: 'test',
      nodeName,
      port,
      joinAddresses: port === 7_001 ? [] : ['127.0.0.1:7001'],
      logger: core.silentLogger,
      runtime: simulation.runtime(nodeName),
      transport: current.transportMemory.memory({ fabric }),
    });
  return {
    simulation,
    owner: createNode(released, 'owner', 7_001),
    caller: createNode(current, 'caller', 7_002),
  };
}

test('a released owner rejects a reliable ask, and the error names the cause', async () => {
  const released = await releasedPackages('da64e3d6', folder);
  const { simulation, owner, caller } = createNodes(released);
  let paid = 0;
  owner.entities(released.core.entity(walletOf(released), { on: { pay: (_, cents) => (paid += cents) } }));
  const wallet = caller.entities(walletOf(current)).get('ada');
  for (const node of [owner, caller]) await simulation.settle(node.start());
  await expect(simulation.settle(current.core.reliable(wallet).ask.pay(5))).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    outcome: 'none',
    message: expect.stringContaining('current release'),
  });
  expect(await simulation.settle(wallet.ask.pay(1))).toBe(1);
});

test('after each deploy and rollback, a repeat gets its reply, or is rejected once that has expired', async () => {
  const released = await releasedPackages('e2d6e482', folder);
  const simulation = new Simulation({ seed: 1 });
  const disk = new SimulatedFiles({ simulation, node: 'a' });
  const expected: unknown[] = [];
  for (const [round, packages] of [released, current, released, current, released, current].entries()) {
    const { cluster, core, raft } = packages;
    const { transportMemory } = current;
    const runtime = simulation.runtime('a');
    const node = new cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: core.silentLogger,
      runtime,
      files: disk.of(runtime),
      transport: transportMemory.memory({ fabric: transportMemory.memoryFabric() }),
      consensus: raft.raft({ storage: raft.fileStorage({ dir: 'data', segmentBytes: 262_144 }) }),
    });
    const till = core.durable(core.protocol('till', { add: core.ask<object, number>() }), {
      state: () => ({ total: 0 }),
      on: { add: (ctx) => (ctx.state.total += 1) },
    });
    const tills = node.entities(till, {
      store: cluster.replicatedState(),
      shards: 1,
      deduplicateForMs: 120_000,
    });
    await simulation.settle(node.start());
    const { ask } = core.reliable(tills.get('x'));
    const send = (at: number) =>
      ask.add({ z: new Date(at), a: [at] }, { key: `${at}` }).catch(({ code }) => code);
    const repeatAll = () => simulation.settle(Promise.all(expected.map((_, at) => send(at))));
    expect(await repeatAll()).toEqual(expected);
    for (let count = 0; count < 80; count += 1) {
      expected.push(await simulation.settle(send(expected.length)));
      expect(expected.at(-1)).toBe(expected.length);
    }
    expect(await repeatAll()).toEqual(expected);
    simulation.kill('a');
    if (round < 3) continue;
    await simulation.advance(200_000);
    expected.fill('ACTOR_REPLY_EXPIRED');
  }
}, 120_000);

test('a released owner answers an ask that has an id, from the first message of a session', async () => {
  const released = await releasedPackages('0b41224a', folder);
  const { simulation, owner, caller } = createNodes(released);
  const store = released.core.memoryStateStore();
  const wallet = released.core.durable(walletOf(released), {
    state: () => ({ paid: 0 }),
    on: { pay: (ctx, cents) => (ctx.state.paid += cents) },
  });
  owner.entities(wallet, { store, stateLoss: 'accepted' });
  const { ask } = caller.entities(walletOf(current)).get('ada');
  for (const node of [owner, caller]) await simulation.settle(node.start());
  for (const [at, askId] of ['a', 'b'].entries()) {
    const generatedKey = { timeoutMs: 5_000, firstSentMs: undefined };
    const options = { timeoutMs: 5_000, [askIdOption]: { askId, generatedKey } };
    expect(await simulation.settle(ask.pay(1, options))).toBe(at + 1);
  }
});
