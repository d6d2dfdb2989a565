// View functions that break the rules, and actors that can't have views.

import { actor, ask, live, pool, protocol, type StandardSchema, view } from '@actor/core';
import { probe } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { TestSystem } from '../test-system.ts';
import { List, ListSystem, record } from './list.ts';

const initial = () => ({
  list: [2, 1],
  empty: [] as number[],
  nested: { count: 0 },
  map: new Map([['a', [1]]]),
});
type State = ReturnType<typeof initial>;
const Box = protocol('box', { state: ask<void, State>(), value: view<unknown, unknown>() });

function spawn(value: (ctx: { state: State; local: number[] }, params: unknown) => unknown) {
  const t = new TestSystem();
  const box = t.system.spawn(
    actor(Box, {
      state: initial,
      local: () => [1],
      views: { value: value as never },
      on: { state: (ctx) => ctx.state },
    }),
  );
  return { t, box };
}

describe('a view function that breaks a rule fails its readers, and leaves the actor as it was', () => {
  const cyclic: { self?: object } = {};
  cyclic.self = cyclic;
  test.each<[string, Parameters<typeof spawn>[0], string]>([
    ['throws', () => JSON.parse('{'), 'JSON'],
    ['sorts the state', ({ state }) => state.list.sort((a, b) => a - b), 'it calls sort()'],
    ['reverses a list that is still empty', ({ state }) => state.empty.reverse(), 'it calls reverse()'],
    ['sets a field', ({ state }) => (state.nested.count += 1), 'it sets "count"'],
    ['deletes a field', ({ state }) => Reflect.deleteProperty(state, 'list'), 'it deletes "list"'],
    ['clears a map', ({ state }) => state.map.clear(), 'it calls clear()'],
    ['changes a value of a map', ({ state }) => state.map.get('a')?.pop(), 'it calls pop()'],
    [
      'changes a value of a map in a loop',
      ({ state }) => [...state.map.values()].map((list) => list.pop()),
      'it calls pop()',
    ],
    ['changes local', ({ local }) => local.push(2), 'it calls push()'],
    ['is async', async () => 1, 'returned a promise'],
    ['returns a rejected promise', () => Promise.reject(new Error('late')), 'returned a promise'],
    [
      'returns a nested promise',
      () => ({ user: Promise.resolve(1) }),
      'not plain data: at user, it is a promise',
    ],
    ['returns a function', () => ({ format: () => '' }), 'not plain data: at format, it is a function'],
    ['returns an iterator', ({ state }) => state.map.values(), 'not plain data: it is an instance of'],
    ['returns a cycle', () => cyclic, 'it contains itself'],
  ])('it %s', async (_, value, why) => {
    const { t, box } = spawn(value);
    const watch = record(live(box).value());
    const error = { code: 'ACTOR_REMOTE', message: expect.stringContaining(why) };
    expect(await t.error(live(box).value().get())).toMatchObject(error);
    expect(await t.value(box.ask.state())).toEqual(initial());
    await t.advance();
    expect(watch.last()).toMatchObject({ status: 'failed', error });
    expect(t.system.failures()).toContainEqual(
      expect.objectContaining({ protocol: 'box', message: 'value' }),
    );
  });
});

test('a mutation is rejected in every call, once it has been found', async () => {
  const { t, box } = spawn(({ state }) => state.list.pop());
  for (let reads = 0; reads < 20; reads += 1) await t.error(live(box).value().get());
  expect(await t.value(box.ask.state())).toEqual(initial());
});

test('a view may change its own copies, and return any plain data', async () => {
  const extras = {
    at: new Date(0),
    count: 1n,
    bytes: Uint8Array.of(1),
    tags: new Set(['a']),
    none: [undefined],
  };
  const { t, box } = spawn(({ state }) => [
    structuredClone(state.list).reverse(),
    [...state.list].reverse(),
    state.map,
    extras,
  ]);
  expect(await t.value(live(box).value().get())).toEqual([[1, 2], [1, 2], initial().map, extras]);
});

test('parameters must be plain data, and a caller that changes them affects no watch', async () => {
  const { t, box } = spawn((_, params) => params);
  expect(
    await t.error(
      live(box)
        .value({ filter: () => true })
        .get(),
    ),
  ).toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
  const params = { page: 1 };
  const watch = record(live(box).value(params));
  await t.advance();
  params.page = 2;
  await t.value(box.ask.state());
  await t.advance(100);
  expect(watch.last()?.value).toEqual({ page: 1 });
});

test('each call of a view function gets its own parameters', async () => {
  const { t, box } = spawn((_, path) => (path as string[]).shift());
  expect(await t.value(live(box).value(['a', 'b']).get())).toBe('a');
});

describe('schemas', () => {
  const belowTen = (transform: (number: number) => number): StandardSchema<number> => ({
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: (value) =>
        Number(value) < 10 ? { value: transform(Number(value)) } : { issues: [{ message: 'too large' }] },
    },
  });
  const [doubled, rounded] = [belowTen((number) => number * 2), belowTen(Math.round)];
  const spawnEcho = (params: StandardSchema<number>, value: StandardSchema<number>) => {
    const t = new TestSystem();
    const Echo = protocol('echo', { echo: view(params, value) });
    const ref = t.system.spawn(actor(Echo, { views: { echo: (_, number) => number }, on: {} }));
    return { t, read: (number: number) => live(ref).echo(number).get() };
  };

  test('the actor applies the schemas of the parameters and of the value', async () => {
    const { t, read } = spawnEcho(doubled, rounded);
    expect(await t.value(read(1.1))).toBe(2);
    expect(await t.error(read(10))).toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
    expect(await t.error(read(5))).toMatchObject({
      message: expect.stringContaining('does not match its schema: too large'),
    });
  });

  test.each([
    ['changes', 1],
    ['rejects', 6],
  ])(
    'a value schema that %s its own output fails every read, as it would behind a gateway',
    async (verb, number) => {
      const { t, read } = spawnEcho(rounded, doubled);
      for (let reads = 0; reads < 20; reads += 1)
        expect(await t.error(read(number))).toMatchObject({
          message: expect.stringContaining(`The schema of the view "echo" ${verb} its own output`),
        });
    },
  );
});

test('actor() names a view without a function, and a function in the wrong option', () => {
  const define = (definition: object) => () => actor(Box, definition as never);
  const state = () => initial();
  expect(define({ on: { state } })).toThrow('views.value');
  expect(define({ on: { state, value: state } })).toThrow('belongs in "views"');
  expect(define({ on: { state }, views: { value: state, state } })).toThrow('belongs in "on"');
});

test('pools and groups reject views', () => {
  const t = new ListSystem();
  const box = actor(Box, { module: import.meta.url, views: { value: () => 1 }, on: { state: initial } });
  expect(() => pool(box, { size: 2, policy: 'random' })).toThrow('has the view "value"');
  expect(() => pool(box, { threads: 2, policy: 'random' })).toThrow('has the view "value"');
  const actors = [t.spawn()];
  const group = t.system.group(List, { address: 'lists', policy: 'random', actors: () => actors });
  expect(() => live(group).items()).toThrow('Use the ref of one actor');
});

test('a probe stands in for an actor with views, and a test sets their values', async () => {
  const t = new TestSystem();
  const list = probe(t.system, List);
  const watch = record(live(list.ref).items());
  await t.advance(100);
  expect(watch.last()).toMatchObject({
    status: 'failed',
    error: { message: expect.stringContaining('setView') },
  });
  list.setView('items', ['pen']);
  const next = record(live(list.ref).items());
  await t.advance(100);
  list.setView('items', ['pen', 'ink']);
  await t.advance(100);
  expect(next.states.map(({ value }) => value)).toEqual([undefined, ['pen'], ['pen', 'ink']]);
  expect((await t.value(list.ref.stream.items().next())).value).toEqual(['pen', 'ink']);
});
