import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { sleepOn, testCluster, type TestClusterOptions } from '../src/index.ts';

const Job = protocol('job', { work: tell<number>(), isDone: ask<void, boolean>() });

/** Deploys while a handler that takes `workMs` is running. Resolves with whether its result was stored. */
async function deployDuring(
  workMs: number,
  stopTimeoutMs: number,
  options: Pick<TestClusterOptions<unknown>, 'shutdown'> = {},
): Promise<boolean> {
  const host = defineApp((cluster) =>
    cluster.entities(
      durable(Job, {
        state: () => ({ isDone: false }),
        stopTimeoutMs,
        on: {
          async work(ctx, ms) {
            await sleepOn(cluster, ms);
            ctx.state.isDone = true;
          },
          isDone: (ctx) => ctx.state.isDone,
        },
      }),
    ),
  );
  let isDone = false;
  await testCluster({ host, nodes: 1, ...options }, async (t) => {
    await t.app.get('j').ask.isDone();
    t.app.get('j').tell.work(workMs);
    await t.deploy(host);
    isDone = await t.app.get('j').ask.isDone();
  });
  return isDone;
}

test('a deploy drains as long as serve does', async () => {
  expect(await deployDuring(9_000, 5_000)).toBe(true);
  expect(await deployDuring(9_000, 5_000, { shutdown: { drainMs: 0 } })).toBe(false);
});

test("a deploy cuts off work at serve's deadline, or at the given one", async () => {
  expect(await deployDuring(19_000, 60_000)).toBe(true);
  expect(await deployDuring(25_000, 60_000)).toBe(false);
  expect(await deployDuring(25_000, 60_000, { shutdown: { deadlineMs: 40_000 } })).toBe(true);
});
