// Counts the work that an update of a view takes.

import { types } from 'node:util';
import { actor, live, protocol, type StandardSchema, tell, view } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { PatchSource } from '../../src/values/patch-source.ts';
import { TestSystem } from '../test-system.ts';
import { record } from './list.ts';

afterEach(() => void vi.restoreAllMocks());

function spawn(compute: (seats: readonly number[]) => unknown) {
  const t = new TestSystem();
  const validate = vi.fn<(value: unknown) => { value: unknown }>((value) => ({ value }));
  const schema: StandardSchema<unknown> = { '~standard': { version: 1, vendor: 'test', validate } };
  const hall = t.system.spawn(
    actor(protocol('hall', { sell: tell<number>(), seats: view<void, unknown>(undefined, schema) }), {
      state: () => Array.from({ length: 2_000 }, () => 0),
      views: { seats: ({ state }) => compute(state) },
      on: { sell: (ctx, seat) => void (ctx.state[seat] = 1) },
    }),
  );
  return { t, hall, validate };
}

test('the check for writes reads a bounded number of values through proxies', async () => {
  let proxyReads = 0;
  const { t, hall } = spawn((seats) => {
    for (let pass = 0; pass < 20; pass += 1) for (const _ of seats) if (types.isProxy(seats)) proxyReads += 1;
    return 'done';
  });
  expect(await t.value(live(hall).seats().get())).toBe('done');
  expect(proxyReads).toBeLessThan(5_000);
});

test('a change is computed, validated, compared and encoded once for 100 watchers', async () => {
  const compute = vi.fn<(seats: unknown) => unknown>((seats) => seats);
  const { t, hall, validate } = spawn(compute);
  // The first calls also check for mistakes.
  for (let reads = 0; reads < 16; reads += 1) await t.value(live(hall).seats().get());
  const watches = Array.from({ length: 100 }, () => record(live(hall).seats()));
  await t.advance(100);
  const spies = [compute, validate, vi.spyOn(PatchSource.prototype, 'replace'), vi.spyOn(JSON, 'stringify')];
  vi.clearAllMocks();
  hall.tell.sell(7);
  await t.advance(100);
  expect(spies.map((spy) => spy.mock.calls.length)).toEqual([1, 1, 1, 1]);
  for (const watch of watches) expect(watch.last()?.value).toHaveProperty('7', 1);
});

test('a view that is known to write is checked in full, so it never changes a large state', async () => {
  let passes = 0;
  const { t, hall } = spawn((seats) => {
    for (let pass = 0; pass < passes; pass += 1) seats.includes(1);
    return (seats as number[]).pop();
  });
  for (passes of [0, 5])
    expect(await t.error(live(hall).seats().get())).toMatchObject({ code: 'ACTOR_REMOTE' });
});
