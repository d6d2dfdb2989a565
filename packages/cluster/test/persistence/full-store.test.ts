// Tests that a full store can be emptied, and that the work which it rejects costs little.

import { ActorError, memoryStateStore, message, reliable, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memoryStorage, raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { StoreMonitor } from '../../src/entity-engine/persistence/store-monitor.ts';
import { Box, type Context, Log, open, type Setup, Witness } from '../durable/harness.ts';

async function openSmall(config: Setup['config'] = {}) {
  const box = await open({ config, store: memoryStateStore({ totalMaxBytes: 100_000 })() });
  let count = 0;
  const write = (bytes: number) =>
    box
      .act((ctx) => void ctx.state.list.push('x'.repeat(bytes)), `new${(count += 1)}`)
      .then(
        () => true,
        () => false,
      );
  async function fill(): Promise<void> {
    for (const bytes of [10_000, 1_000, 100, 1]) while (await write(bytes));
  }
  return { ...box, write, fill };
}

test.each<[string, (ctx: Context) => void]>([
  ['stores its reply', (ctx) => ctx.delete()],
  ['sends a message', (ctx) => (ctx.outbox(Witness, 'audit').tell.note('erased'), ctx.delete())],
])('a deletion that %s succeeds on a full store, and frees its items', async (_, body) => {
  const { act, fill, write, boxes, register, settle, simulation } = await openSmall();
  await act((ctx) => void ctx.collection(Log).append('x'.repeat(10_000)));
  await fill();
  await settle(reliable(boxes.get('x')).ask.act(register(body), { timeoutMs: 5_000 }));
  await simulation.advance(60_000);
  expect(await write(5_000)).toBe(true);
});

test('a deletion succeeds on a full store if its reply is the first one of its window', async () => {
  const consensus = raft({ storage: memoryStorage() });
  const { act, fill, boxes, cluster, register, settle } = await openSmall({ consensus });
  await act((ctx) => void ctx.collection(Log).append('x'.repeat(10_000)));
  await settle(cluster.upgrade());
  await fill();
  const erase = register((ctx) => ctx.delete());
  await expect(
    settle(reliable(boxes.get('x')).ask.act(erase, { timeoutMs: 5_000 })),
  ).resolves.toBeUndefined();
});

test('a deletion succeeds on a full store if its message is the first one to pass the wrapper', async () => {
  const { act, fill } = await openSmall();
  await act((ctx) => void ctx.state.list.push('x'.repeat(10_000)));
  await fill();
  const erasure = act((ctx) => (ctx.outbox(Witness, 'audit').tell.note('erased'), ctx.delete()));
  await expect(erasure).resolves.toBeUndefined();
});

test('a full store accepts the deduplication keys of a deleted entity', async () => {
  const { act, fill, boxes, register, settle, simulation, warnings } = await openSmall();
  const add = () => settle(reliable(boxes.get('x')).tell.add(1, { key: 'first', timeoutMs: 5_000 }));
  await add();
  await fill();
  // These messages never fit, and so keep the store above its limit.
  const grow = register((ctx) => ctx.state.list.push('x'.repeat(40_000)));
  await act((ctx) => {
    for (let count = 0; count < 5; count += 1) ctx.outbox(Box, 'other').tell.run(grow);
    ctx.delete();
  });
  await simulation.advance(1_000);
  expect(warnings).toMatchObject([{ message: expect.stringContaining('the store is full;') }]);
  await add();
  expect(await act((ctx) => ctx.state.n)).toBe(0);
});

test('reminders that a full store rejects back off, and the store is logged once', async () => {
  const { act, register, simulation, warnings } = await openSmall();
  let tries = 0;
  const grow = register((ctx) => ((tries += 1), ctx.state.list.push('x'.repeat(40_000))));
  for (let id = 0; id < 10; id += 1)
    await act((ctx) => ctx.remind('bill', { afterMs: 30_000 }, message('run', grow)), `${id}`);
  await act((ctx) => void ctx.state.list.push('x'.repeat(70_000)));
  await simulation.advance(300_000);
  tries = 0;
  await simulation.advance(120_000);
  expect(tries).toBeGreaterThan(0);
  expect(tries).toBeLessThanOrEqual(10 * 5);
  expect(warnings.filter((line) => line['reminder'] !== undefined)).toEqual([]);
  expect(warnings.filter((line) => JSON.stringify(line).includes('the store is full;'))).toHaveLength(1);
});

test('a value that is too large neither counts as a full store, nor hides one from the log', () => {
  const lines: unknown[] = [];
  const logger = { ...silentLogger, warn: (line: unknown) => void lines.push(line) };
  const monitor = new StoreMonitor(new Simulation().runtime('a'), logger, 1_000);
  const details = { limitBytes: 500, isValueTooLarge: true };
  monitor.recordWriteFailure('box/x', new ActorError('ACTOR_STORAGE_FULL', 'Too large.', { details }));
  expect([lines.length, monitor.warnings.length]).toEqual([0, 0]);
  monitor.recordWriteFailure('box/x', new ActorError('ACTOR_STORAGE_FULL', 'Full.'));
  expect([lines.length, monitor.warnings.length]).toEqual([1, 1]);
});
