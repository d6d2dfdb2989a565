import type { test as nodeTest } from 'node:test';
import { defineApp } from '@actor/cluster';
import { ask, durable, type Interceptor, protocol } from '@actor/core';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { testCluster } from '../src/index.ts';

const counter = durable(protocol('counter', { add: ask<void, number>(), hang: ask() }), {
  state: () => ({ total: 0 }),
  on: { add: ({ state }) => (state.total += 1), hang: async () => new Promise<void>(() => {}) },
});

// This test comes first, because a process warns only once about each option.
test("a cluster passes no unknown option, whose warning would appear in the application's tests", async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => emitWarning.mockRestore());
  await testCluster({ host: defineApp((cluster) => cluster.entities(counter)) }, async () => {});
  expect(emitWarning).not.toHaveBeenCalled();
});

test("the nodes have the application's config", async () => {
  const send = vi.fn<NonNullable<Interceptor['send']>>((_, next) => next());
  const host = defineApp((cluster) => cluster.entities(counter));
  await testCluster(
    { host, standalone: true, config: { askTimeoutMs: 300, interceptors: [{ send }] } },
    async (t) => {
      const startMs = t.now();
      await expect(t.app.get('a').ask.hang()).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
      expect(t.now() - startMs).toBeLessThan(1_000);
      expect(send).toHaveBeenCalled();
    },
  );
});

test('testCluster infers the handles of an inline application, and fits the body of a node:test test', async () => {
  const body = () =>
    testCluster({ host: defineApp((cluster) => cluster.entities(counter)), standalone: true }, async (t) =>
      expect(await t.app.get('a').ask.add()).toBe(1),
    );
  expectTypeOf(body).toExtend<Parameters<typeof nodeTest>[0]>();
  await body();
});
