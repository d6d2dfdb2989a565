// Tests that the fields of an additive migration step survive the writes of an older application version.

import { ask, durable, memoryStateStore, protocol, type StateStore } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- each version has its own shape
type State = Record<string, any>;
type Step = (state: State) => State;

let world: World;
let store: StateStore;
beforeEach(async () => {
  world = new World();
  store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  await store.start();
});
afterEach(() => world.stop());

const Cart = protocol('cart', { change: ask<void, State>(), record: ask<number>() });
const first = { state: (): State => ({ items: [], profile: { name: '' } }) };
const addCredit: Step = (old) => ({
  ...old,
  credit: 0,
  gift: undefined,
  profile: { ...old['profile'], since: null },
});
const second = {
  state: () => addCredit(first.state()),
  migrate: { 1: { additive: true, state: addCredit } },
};
const addBonus: Step = (old) => ({ ...old, bonus: 0 });
const third = {
  state: () => addBonus(second.state()),
  migrate: { ...second.migrate, 2: { additive: true, state: addBonus } },
};

let nodes = 0;
const versionOfCart = async (): Promise<number | undefined> =>
  (await store.read?.('cart/ada'))?.fence.version;

/** Starts a node with an application version, stores the result of each step, and returns the last state. */
async function run(version: object, ...steps: Step[]): Promise<State> {
  let step: Step | undefined;
  const cart = durable(Cart, {
    ...(version as typeof first),
    on: { change: (ctx) => (step === undefined ? ctx.state : (ctx.state = step(ctx.state))), record() {} },
  });
  const node = await world.start(`node${(nodes += 1)}`, { joinAddresses: [] });
  const { ask: ada } = node.entities(cart, { store: () => store, stateLoss: 'accepted' }).get('ada');
  for (step of steps) {
    const before = await versionOfCart();
    await world.simulation.settle(ada.change());
    expect(await versionOfCart(), 'the step has caused a write').not.toBe(before);
  }
  step = undefined;
  const state = await world.simulation.settle(ada.change());
  await world.simulation.settle(node.stop());
  return state;
}

const since = new Date(1_800_000_000_000);
const grant: Step = (state) => ({
  ...state,
  credit: 100,
  gift: new Set([1n]),
  profile: { name: 'Ada', since },
});
const granted = { items: [], credit: 100, gift: new Set([1n]), profile: { name: 'Ada', since } };
const replace: Step = () => Object.freeze({ items: [], profile: Object.freeze({ name: 'Ada' }) });
const keep: Step = (state) => ({ ...state, items: [...state['items']] });

test('fields that the old version drops are restored for the new version, and not for the old one', async () => {
  await run(second, grant);
  expect(await run(first, replace, replace)).toEqual(replace({}));
  expect(await run(first, keep)).toEqual(replace({}));
  expect(await run(second)).toEqual(granted);
});

test('fields are preserved if the old version keeps them at first, and drops them after a restart', async () => {
  await run(second, grant);
  await run(first, keep);
  await run(first, replace);
  expect(await run(second)).toEqual(granted);
});

test('an optional field that the old version removes stays removed', async () => {
  await run(second, grant, (state) => ({
    ...state,
    coupon: 'HALF',
    profile: { ...state['profile'], nick: 'A' },
  }));
  await run(first, replace);
  expect(await run(first)).toEqual(replace({}));
  expect(await run(second)).toEqual(granted);
});

test('the fields of an object that the old version removes do not return with a new object', async () => {
  await run(second, grant);
  await run(first, () => ({ items: [], profile: null }), replace);
  expect(await run(second)).toEqual({ ...granted, profile: { name: 'Ada', since: null } });
});

test('a second rollback preserves the latest value, and the new version stores nothing beside its state', async () => {
  await run(second, grant);
  await run(first, replace);
  await run(second, (state) => ({ ...state, credit: 40 }));
  expect(
    Buffer.from((await store.read?.('cart/ada'))?.value ?? [])
      .toString()
      .match(/credit/g),
  ).toHaveLength(1);
  await run(first, replace);
  expect(await run(second)).toEqual({ ...granted, credit: 40 });
});

test('the fields of two newer versions are preserved through each older one', async () => {
  await run(third, grant, (state) => ({ ...state, bonus: 7 }));
  await run(first, replace);
  expect(await run(second, ({ bonus: _, ...state }) => ({ ...state, credit: 60 }))).not.toHaveProperty(
    'bonus',
  );
  await run(first, replace);
  expect(await run(third)).toEqual({ ...granted, credit: 60, bonus: 7 });
});

test('dropped fields do not make a save of the old version exceed the size limit', async () => {
  const page = 'x'.repeat(600_000);
  await run(second, (state) => ({ ...state, pages: { one: page } }));
  const state = await run(first, (old) => ({ ...old, pages: { two: page } }));
  expect(Object.keys(state['pages'])).toEqual(['two']);
});

test("fields are preserved in the snapshot that replaces the old version's events", async () => {
  await run(second, grant);
  const cart = durable(Cart, {
    ...first,
    apply: (state, _: number): State => ({ items: state['items'], profile: state['profile'] }),
    on: { change: (ctx) => ctx.state, record: (ctx, event) => ctx.record(event) },
  });
  const node = await world.start('recording', { joinAddresses: [] });
  const { ask: ada } = node.entities(cart, { store: () => store, stateLoss: 'accepted' }).get('ada');
  const eventCount = async () => (await store.read?.('cart/ada'))?.events.length;
  let recorded = 0;
  do await world.simulation.settle(ada.record((recorded += 1)));
  while (recorded === 1 || (await eventCount()) !== 0);
  expect(recorded).toBeGreaterThan(100);
  await world.simulation.settle(node.stop());
  expect(await run(second)).toEqual(granted);
});
