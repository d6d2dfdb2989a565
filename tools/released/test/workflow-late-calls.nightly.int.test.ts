// Tests unfinished calls and retained refusals across a deploy from 0b41224a and its rollback. One node alternates
// between that release and today's packages, on the same store and in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'workflow-late-calls-'));
const released = await releasedPackages('0b41224a', folder);
afterAll(() => rmSync(folder, { recursive: true }));

type Mode = 'race' | 'again' | 'undo';

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  const paid: number[] = [];

  async function deploy(packages: typeof current, wallet: 'open' | 'throws' | 'refuses' | 'unhosted') {
    simulation.kill('a');
    const { ask, durable, protocol, refuse, tell, silentLogger: logger } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const { workflow, workflows } = packages.workflow;
    const Job = protocol('job', { run: ask<Mode | 'wait'>(), go: tell() });
    const Wallet = protocol('wallet', { pay: ask<number, void, { closed: void }>() });
    const job = workflow(
      Job,
      async (run, mode) => {
        if (mode === 'wait') return void (await run.until('go'));
        if (mode === 'undo') {
          await run.step('book', () => {}, {
            undo: (_, { entities }) =>
              Promise.all([1, 2].map((cents) => entities(Wallet).get('ann').ask.pay(cents))),
          });
          throw run.cancel('test');
        }
        const call = run
          .entities(Wallet)
          .get('ann')
          .ask.pay(1, { retry: { minMs: 60_000 } });
        await Promise.race([call, run.sleep('timeout', 100)]);
        return mode === 'again' ? run.again('wait') : undefined;
      },
      { strict: true },
    );
    const pay = (_: unknown, cents: number): void => {
      if (wallet !== 'open') throw wallet === 'throws' ? new Error('down') : refuse(Wallet, 'closed');
      paid.push(cents);
    };
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    const run = workflows(cluster, job, options).get('1');
    if (wallet !== 'unhosted') cluster.entities(durable(Wallet, { on: { pay } }), options);
    await simulation.settle(cluster.start());
    /** Returns the state of the run some time after the call. */
    const after = async (call: Promise<unknown>, ms = 15_000): Promise<string> => {
      await simulation.settle(call);
      await simulation.advance(ms);
      return (await simulation.settle(run.status())).state;
    };
    return { run, after };
  }
  return { deploy, paid };
}

test.each(['race', 'again'] as const)('a retry that is due after %s survives a rollback', async (mode) => {
  const { deploy, paid } = createDeploys();
  const first = await deploy(current, 'throws');
  await first.after(first.run.start(mode));
  const old = await deploy(released, 'open');
  expect(await old.after(mode === 'again' ? old.run.tell.go() : old.run.status())).toBe('done');
  const last = await deploy(current, 'open');
  expect([await last.after(last.run.status(), 60_000), paid]).toEqual(['done', [1]]);
});

test('a call whose reply the release has dropped is not sent again', async () => {
  const { deploy, paid } = createDeploys();
  const first = await deploy(current, 'unhosted');
  await first.after(first.run.start('race'));
  const old = await deploy(released, 'open');
  await old.after(old.run.status());
  expect(paid).toEqual([1]);
  const last = await deploy(current, 'open');
  expect([await last.after(last.run.status(), 120_000), paid]).toEqual(['done', [1]]);
});

test.each([
  ['today', 'the release', current, released],
  ['the release', 'today', released, current],
])('an undo that %s has left stuck with refusals is retried by %s', async (_, __, before, next) => {
  const { deploy, paid } = createDeploys();
  const first = await deploy(before, 'refuses');
  expect(await first.after(first.run.start('undo'))).toBe('stuck');
  const { run, after } = await deploy(next, 'open');
  // The release doesn't know that a retained refusal is outdated, so it fails with it once.
  if (next === released) await after(run.retry());
  expect([await after(run.retry()), paid.toSorted((a, b) => a - b)]).toEqual(['cancelled', [1, 2]]);
});
