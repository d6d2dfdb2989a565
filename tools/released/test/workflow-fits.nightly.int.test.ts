// Tests `fits`, and the users of children and schedules, across a deploy from 0b41224a and its rollback. One node
// alternates between that release and today's packages, on the same store and in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const folder = mkdtempSync(join(tmpdir(), 'workflow-fits-'));
const released = await releasedPackages('0b41224a', folder);
afterAll(() => rmSync(folder, { recursive: true }));

function createApp({ core: { ask, durable, protocol, tell }, workflow: { workflow } }: Packages, cents = 30) {
  const Wallet = protocol('wallet', { pay: ask<number>() });
  const Ship = protocol('ship', { run: ask<string, string | undefined>() });
  const Job = protocol('job', { run: ask<void, unknown>(), price: ask<void, number>(), go: tell() });
  const job = workflow(
    Job,
    async (run) => {
      (await run.until('price')).reply(5);
      while (run.usage < 0.005) await run.step('page', () => {});
      await run.entities(Wallet).get('ann').ask.pay(cents, { name: 'pay' });
      const user = await run.child('ship', Ship, 'ink');
      await run.until('go');
      return user;
    },
    { strict: true },
  );
  const ship = workflow(Ship, (run) => run.startedBy, { strict: true });
  return { job, ship, wallet: durable(Wallet, { on: { pay() {} } }) };
}

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  async function settle<T>(promise: Promise<T>): Promise<T> {
    const value = await simulation.settle(promise, { withinMs: 120_000 });
    await simulation.advance(2_000);
    return value;
  }
  async function deploy(packages: Packages) {
    simulation.kill('a');
    const { memory, memoryFabric } = packages.transportMemory;
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: packages.core.silentLogger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const { job, ship, wallet } = createApp(packages);
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    cluster.entities(wallet, options);
    const { workflows } = packages.workflow;
    const app = { jobs: workflows(cluster, job, options), ships: workflows(cluster, ship, options) };
    await settle(cluster.start());
    return app;
  }
  return { simulation, deploy, settle };
}

test.each([
  ['the release', 'the release', released, released, undefined],
  ['the release', 'today', released, current, undefined],
  ['today', 'the release', current, released, 'ann'],
  ['today', 'today', current, current, 'ann'],
])('a run that %s has stored and %s reports fits and continues', async (_, __, writer, reader, childUser) => {
  const { deploy, settle } = createDeploys();
  let run = (await deploy(writer)).jobs.get('1');
  await settle(run.start(undefined, { subject: 'ann' }));
  await settle(run.ask.price());
  run = (await deploy(reader)).jobs.get('1');
  const history = await settle(run.history());
  expect(history.entries.at(-1)).toMatchObject({ name: 'go' });
  expect(await current.workflow.fits(createApp(current).job, history)).toEqual({ ok: true });
  expect(await current.workflow.fits(createApp(current, 31).job, history)).toMatchObject({ step: 'pay' });
  await settle(run.tell.go());
  expect(await settle(run.result())).toBe(childUser);
});

test("the release's fits compares the payload of a call that today's code has sent", async () => {
  const { deploy, settle } = createDeploys();
  const run = (await deploy(current)).jobs.get('1');
  await settle(run.start());
  await settle(run.ask.price());
  const all = await settle(run.history());
  // The release's `fits` can't leave the loop, so its code gets a history without it.
  const history = { ...all, entries: all.entries.filter(({ kind }) => kind === 'call') };
  const { ask, protocol } = released.core;
  const [Job, Wallet] = [protocol('job', { run: ask<void>() }), protocol('wallet', { pay: ask<number>() })];
  const check = (cents: number) =>
    released.workflow.fits(
      released.workflow.workflow(Job, (one) =>
        one.entities(Wallet).get('ann').ask.pay(cents, { name: 'pay' }),
      ),
      history,
    );
  expect([(await check(30)).ok, (await check(31)).ok]).toEqual([true, false]);
});

test('a schedule with a user continues after a rollback, and has its user again after the upgrade', async () => {
  const { simulation, deploy, settle } = createDeploys();
  let { ships } = await deploy(current);
  const every = () => ships.get('digest').every({ cron: '* * * * *' }, 'ink', { subject: 'ann' });
  await settle(every());
  ({ ships } = await deploy(released));
  await simulation.advance(60_000);
  expect(await settle(ships.count({ where: { state: 'done' } }))).toBe(1);
  ({ ships } = await deploy(current));
  await simulation.advance(60_000);
  const { items } = await settle(ships.find({ where: { startedBy: 'ann' } }));
  expect(items.map(({ state }) => state).sort()).toEqual(['done', 'scheduled']);
});
