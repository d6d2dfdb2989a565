// Tests the cancellation of full and changed runs across a rollback to 0b41224a. One node alternates between that
// release and today's packages, on the same store and in virtual time.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStateStore, type RunEnded } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterAll, describe, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'workflow-cancels-'));
const released = await releasedPackages('0b41224a', folder);
afterAll(() => rmSync(folder, { recursive: true }));

/** A number stands for so many messages of 40 kB, of which a run holds three. */
type Request = 'start' | 'cancel' | number;

interface Code {
  /** The name of the first step, which has no undo. */
  readonly first?: string;
  /** After it, the run pays with an undo once it gets `go`, acknowledges each message, or nothing runs it. */
  readonly mode?: 'pay' | 'acknowledge' | 'unhosted';
}

function createDeploys() {
  const simulation = new Simulation({ seed: 1 });
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  const events: string[] = [];

  async function deploy(packages: typeof current, { first = 'open', mode = 'pay' }: Code = {}) {
    await simulation.advance(1_000);
    simulation.kill('a');
    const { ask, durable, protocol, tell, silentLogger: logger } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const { workflow, workflows } = packages.workflow;
    const Job = protocol('job', { run: ask<void>(), go: tell(), note: tell<string>() });
    const Owner = protocol('owner', { send: ask<Request[]>(), ack: ask<string>(), ended: tell<RunEnded>() });
    const job = workflow(
      Job,
      async (run) => {
        await run.step(first, () => {});
        while (mode === 'acknowledge')
          await run
            .entities(Owner)
            .get('ann')
            .ask.ack((await run.until('note')).payload.trim());
        await run.until('go');
        await run.step('pay', () => events.push('paid'), { undo: () => events.push('refunded') });
        await run.until('go');
      },
      { strict: true },
    );
    const owner = durable(Owner, {
      on: {
        send(ctx, requests) {
          const run = ctx.outbox(Job, '1');
          for (const request of requests)
            if (request === 'start') run.start(undefined, { onEnd: 'ended' });
            else if (request === 'cancel') run.cancel('stopped');
            else for (let at = 0; at < request; at += 1) run.tell.note(`${at}`.padEnd(40_000));
        },
        ack: (_, note) => void events.push(note),
        ended: (_, end) => void events.push(end.state),
      },
    });
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const options = { store: () => store, stateLoss: 'accepted', shards: 1 } as const;
    const runs = mode === 'unhosted' ? workflows(cluster, Job) : workflows(cluster, job, options);
    const { ask: call } = cluster.entities(owner, options).get('ann');
    await simulation.settle(cluster.start());
    const settle = async (promise: Promise<unknown>): Promise<void> => {
      await simulation.settle(promise);
      await simulation.advance(20_000);
    };
    const run = runs.get('1');
    return {
      send: (...requests: Request[]) => settle(call.send(requests)),
      go: () => settle(run.tell.go()),
      retry: () => settle(run.retry()),
      state: async () => (await simulation.settle(run.status())).state,
    };
  }
  return { deploy, events };
}

test.each([
  ['today', 'the release', current, released],
  ['the release', 'today', released, current],
  ['the release', 'the release', released, released],
])('a changed run that %s started and %s paid for is refunded, not ended', async (_, __, starter, payer) => {
  const { deploy, events } = createDeploys();
  await (await deploy(starter)).send('start');
  await (await deploy(payer)).go();
  const changed = await deploy(current, { first: 'renamed' });
  await changed.send('cancel');
  expect([await changed.state(), events]).toEqual(['stuck', ['paid']]);
  await (await deploy(current)).retry();
  expect(events).toEqual(['paid', 'refunded', 'cancelled']);
});

test('the release continues and undoes a run whose records say that a step has no undo', async () => {
  const { deploy, events } = createDeploys();
  await (await deploy(current)).send('start');
  const app = await deploy(released);
  await app.go();
  await app.send('cancel');
  expect(events).toEqual(['paid', 'refunded', 'cancelled']);
});

test('a changed run without an undo that the release has left stuck ends with a retry', async () => {
  const { deploy, events } = createDeploys();
  await (await deploy(current)).send('start');
  const app = await deploy(released, { first: 'renamed' });
  await app.send('cancel');
  expect(await app.state()).toBe('stuck');
  await (await deploy(current, { first: 'renamed' })).retry();
  expect(events).toEqual(['cancelled']);
});

describe.each([
  ['the release', 'today', released, current],
  ['today', 'the release', current, released],
])('messages that %s has queued and %s delivers', (_, __, sender, receiver) => {
  test('a cancellation follows its start', async () => {
    const { deploy, events } = createDeploys();
    await (await deploy(sender, { mode: 'unhosted' })).send(2, 'start', 'cancel');
    await (await deploy(receiver)).send();
    expect(events).toEqual(['cancelled']);
  });
});

test('an upgrade delivers the cancellation that waits behind the messages of a full run', async () => {
  const { deploy, events } = createDeploys();
  await (await deploy(released)).send('start', 6, 'cancel');
  expect(events).toEqual([]);
  await (await deploy(current)).send();
  expect(events).toEqual(['cancelled']);
});

test('an upgrade delivers the reply that waits behind the messages of a full run', async () => {
  const { deploy, events } = createDeploys();
  await (await deploy(released, { mode: 'acknowledge' })).send('start', 6);
  expect(events).toEqual(['0']);
  const app = await deploy(current, { mode: 'acknowledge' });
  await app.send();
  await app.send();
  expect(events).toEqual(['0', '1', '2', '3', '4', '5']);
});
