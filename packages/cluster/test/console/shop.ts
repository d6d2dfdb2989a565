// The fixture of the console tests: three simulated nodes, of which `a` and `b` host orders and `c` only
// sends requests.

import {
  actor,
  ask,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  type StandardSchema,
  stream,
  tell,
  view,
} from '@actor/core';
import { onTestFinished } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ConsoleQuestions, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

export interface OrderState {
  card: string;
  items: string[];
}
type OrderEvent = { type: 'added'; sku: string } | { type: 'paid'; card: string };

const stringSchema = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value: unknown) =>
      typeof value === 'string' ? { value } : { issues: [{ message: 'expected a string' }] },
    jsonSchema: { input: () => ({ type: 'string' }) },
  },
} as StandardSchema<string>;

const Order = protocol('order', {
  add: ask<string, number, { soldOut: { sku: string } }>(stringSchema),
  pay: ask<string>(),
  note: tell(stringSchema),
  echo: ask<unknown, unknown>(),
  fail: ask<string>(),
  delegate: ask<string>(),
  hang: ask<string>(),
  count: stream<number, number>(),
  items: view<void, string[]>(),
});

const Helper = protocol('helper', { fail: tell<string>() });
const helper = actor(Helper, { on: { fail: (_, why) => Promise.reject(new Error(why)) } });

const order = durable(Order, {
  state: (): OrderState => ({ card: '', items: [] }),
  apply(state, event: OrderEvent) {
    if (event.type === 'added') state.items.push(event.sku);
    else state.card = event.card;
  },
  views: { items: ({ state }) => state.items },
  on: {
    add(ctx, sku) {
      if (sku === 'gold') throw refuse(Order, 'soldOut', { sku });
      ctx.record({ type: 'added', sku });
      return ctx.state.items.length;
    },
    pay: (ctx, card) => ctx.record({ type: 'paid', card }),
    note: (ctx, sku) => ctx.record({ type: 'added', sku }),
    echo: (ctx, payload) => ({ payload, headers: ctx.headers }),
    fail(_, why) {
      throw new TypeError(why);
    },
    delegate: async (ctx, why) => void ctx.spawn(helper).tell.fail(why),
    hang: async () => new Promise<void>(() => {}),
    async *count(_, to) {
      for (let number = 0; number < to; number += 1) yield number;
    },
  },
});

/**
 * Starts the three nodes and returns helpers for sending console requests.
 * @param storeScope - `node` stores each state only on its owner, and `cluster` replicates it.
 */
export async function startShop(options: object = {}, storeScope: 'cluster' | 'node' = 'cluster') {
  const world = new World();
  onTestFinished(() => world.stop());
  const nodeConfigs = Object.fromEntries(
    [...'abc'].map((name) => [name, storeScope === 'node' ? {} : world.withRaft(name)]),
  );
  await world.of('abc', {}, nodeConfigs);
  for (const name of 'ab') {
    const storeOptions =
      storeScope === 'node'
        ? { store: memoryStateStore(), stateLoss: 'accepted' }
        : { store: replicatedState() };
    world.node(name).entities(order, { ...storeOptions, ...options } as never);
  }
  await world.simulation.advance(10_000);
  const orders = world.node('c').entities(Order);
  const { settle } = simulatedTime(() => world.simulation);
  return {
    world,
    orders,
    settle,
    ask: <N extends keyof ConsoleQuestions>(
      name: N,
      question: Omit<ConsoleQuestions[N]['question'], 'kind'>,
      at = 'c',
    ) => settle(world.node(at).askConsole(name, { kind: 'order', ...question })),
    /** Returns the id of an order that the given node owns. */
    idOwnedBy: async (name: string): Promise<string> => {
      for (let id = 0; ; id += 1)
        if ((await world.node('c').locate(orders.get(`${id}`))) === name) return `${id}`;
    },
  };
}
