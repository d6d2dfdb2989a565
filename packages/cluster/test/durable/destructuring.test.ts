// Calls every method of each context without its object. The compiler checks that the tables are complete.

/* oxlint-disable typescript/unbound-method -- the subject of these tests */

import { actor, ask, message, protocol, topic, view } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { Box, Log, open, Witness } from './harness.ts';

type Calls<C> = { [K in keyof C as C[K] extends (...args: never[]) => unknown ? K : never]: unknown[] };

/** Returns the errors by method. */
function callDetached<C>(ctx: C, calls: NoInfer<Calls<Omit<C, 'local'>>>): Record<string, unknown> {
  const errors: Record<string, unknown> = {};
  for (const [name, args] of Object.entries<unknown[]>(calls))
    try {
      const result = (ctx[name as keyof C] as (...all: unknown[]) => unknown).apply(undefined, args);
      Promise.resolve(result).catch(() => {});
    } catch (error) {
      errors[name] = (error as { code?: string }).code ?? String(error);
    }
  return errors;
}

const common = { now: [], entities: [Witness], publish: [topic('news'), 1] };
const reads = { ...common, collection: [Log] };
const add = message('add', 1);
const ofHandlers = (ref: unknown) => ({
  ...common,
  after: [1, add],
  every: [1, add],
  spawn: [actor(protocol('child', {}), { on: {} })],
  watch: [ref],
  unwatch: [ref],
  stop: [],
});
const writes = (ref: unknown) => ({
  ...reads,
  record: [1],
  outbox: [Box, 'y'],
  remind: ['r', { afterMs: 1 }, add],
  forget: ['r'],
  reminders: [],
  expiresAt: [],
  delete: [],
  ...ofHandlers(ref),
});

test('a destructured outbox sends with the transaction of its own handler', async () => {
  const { all, call, stored } = await open();
  await all(
    call(({ outbox }) => outbox(Box, 'y').tell.add(1)),
    call(({ outbox }) => {
      outbox(Box, 'y').tell.add(10);
      throw new Error('rolled back');
    }),
  );
  expect((await stored('y')).n).toBe(1);
});

test('every method of a transaction works without its context', async () => {
  const { actAsync, witness } = await open({ definition: { apply() {} } });
  const own = { copy: [{}], deleteAfter: [1], deleteAt: [null], afterCommit: [() => {}] };
  const joinCommit = [async () => {}, () => {}];
  let errors: unknown;
  const handled = actAsync((ctx) => (errors = callDetached(ctx, { joinCommit, ...own, ...writes(witness) })));
  // The statements of `joinCommit` reach the store, which has no SQL.
  await expect(handled).rejects.toThrow('does not support transactions');
  expect(errors).toEqual({});
});

test('every method of a stream works without its context', async () => {
  const { follow, settle } = await open();
  const values = follow(async function* (ctx) {
    yield callDetached(ctx, { ...reads, copy: [{}], every: [1] });
  });
  expect((await settle(values[Symbol.asyncIterator]().next())).value).toEqual({});
});

test('every method of an actor() works without its context', async () => {
  const { cluster, simulation, witness } = await open();
  const own = { work: [Promise.resolve()], unstashAll: [], become: [], stash: [] };
  let errors: unknown;
  const definition = actor(protocol('plain', { add: ask<number>(), n: view<void, number>() }), {
    views: { n: () => 0 },
    on: { add: (ctx) => void (errors ??= callDetached(ctx, { ...own, ...ofHandlers(witness) })) },
  });
  const plain = cluster.entities(definition).get('x');
  await simulation.settle(Promise.allSettled([plain.ask.add(1)]));
  expect(errors).toEqual({});
});

test('a test can replace a method of one context, or spy on it', async () => {
  const { act } = await open();
  expect(await act((ctx) => Object.assign(ctx, { now: () => 7 }).now())).toBe(7);
  await act((ctx) => {
    const spy = vi.spyOn(ctx, 'now');
    expect(ctx.now()).toBeGreaterThan(7);
    expect(spy).toHaveBeenCalledOnce();
  });
});
