import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, tell } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { sleepOn, testCluster, type TestClusterOptions } from '../src/index.ts';

const Job = protocol('job', { work: tell<number>(), isDone: ask<void, boolean>() });

/** Deploys while a handler that takes `workMs` is running. Resolves with whether its result was stored. */
async function deployDuring(
  workMs: number,
  stopTimeoutMs: number,
  options: Pick<TestClusterOptions<unknown>, 'strict' | 'shutdown'> = {},
): Promise<boolean> {
  const host = defineApp({ edition: 2027 }, (cluster) =>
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

afterEach(() => void vi.restoreAllMocks());

test('a deploy drains as long as serve does', async () => {
  expect(await deployDuring(9_000, 5_000)).toBe(true);
  expect(await deployDuring(9_000, 5_000, { shutdown: { drainMs: 0 } })).toBe(false);
});

test("a deploy in a strict test cuts off work at serve's deadline, or at the given one", async () => {
  expect(await deployDuring(19_000, 60_000, { strict: true })).toBe(true);
  expect(await deployDuring(25_000, 60_000, { strict: true })).toBe(false);
  expect(await deployDuring(25_000, 60_000, { strict: true, shutdown: { deadlineMs: 40_000 } })).toBe(true);
});

test('any other test waits for that work, and warns', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  expect(await deployDuring(10_000, 60_000)).toBe(true);
  expect(warn).not.toHaveBeenCalled();
  expect(await deployDuring(25_000, 60_000)).toBe(true);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('pass the same shutdown'));
});
