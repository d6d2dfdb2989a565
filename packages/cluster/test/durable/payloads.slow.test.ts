// Tests the payloads that a durable() entity gets. A caller's payload is serialized, but a schema can return any object.

/* oxlint-disable typescript/no-explicit-any -- each test passes its own payload */

import { ask, durable, protocol, type StandardSchema } from '@actor/core';
import { expect, test } from 'vitest';
import { type Context, open, type State } from './harness.ts';

type Handler = (ctx: Pick<Context, 'state' | 'copy'>, payload: any) => unknown;

/** Gives the handler the payload as the result of its message's schema, or as a caller sends it. */
async function send(payload: unknown, handler: Handler, from: 'schema' | 'caller' = 'schema') {
  const { cluster, store, simulation, all, settle } = await open();
  const schema: StandardSchema = {
    '~standard': { version: 1, vendor: 'test', validate: () => ({ value: payload }) },
  };
  const messages = {
    schema: ask<unknown, unknown>(schema),
    caller: ask<unknown, unknown>(),
    list: ask<void, unknown[]>(),
  };
  const cart = durable(protocol('cart', messages), {
    state: (): State => ({ n: 0, list: [] }),
    on: { schema: handler, caller: handler, list: (ctx) => ctx.state.list },
  });
  const options = { store: () => store, stateLoss: 'accepted', passivateAfterMs: 5_000 } as const;
  const ref = cluster.entities(cart, options).get('x');
  const [reply] = await all(ref.ask[from](from === 'caller' ? payload : 0));
  await simulation.advance(20_000);
  return { reply, list: await settle(ref.ask.list()) };
}

class Dto {
  lines = [{ cents: 100 }];
}
class Order extends Dto {
  readonly #cents = 5;
  addFee(): void {
    this.lines.push({ cents: this.#cents });
  }
}
class Secret {
  readonly #text = 'secret';
  read(): string {
    return this.#text;
  }
}

test('a DTO from a caller on the same node arrives as a plain copy', async () => {
  const sent = new Dto();
  const discount: Handler = (ctx, order) => {
    ctx.state.list.push(order);
    order.lines[0].cents -= 10;
    return order.constructor === Object;
  };
  const { reply, list } = await send(sent, discount, 'caller');
  expect([reply, list, sent.lines]).toStrictEqual([true, [{ lines: [{ cents: 90 }] }], [{ cents: 100 }]]);
});

test('a handler gets its own copy of the plain data that a schema returns', async () => {
  const sent = { lines: [{ cents: 100 }] };
  const { list } = await send(sent, (ctx, order) => {
    ctx.state.list.push(order, order.constructor === sent.constructor);
    order.lines[0].cents -= 10;
  });
  expect([list, sent.lines]).toStrictEqual([[{ lines: [{ cents: 90 }] }, true], [{ cents: 100 }]]);
});

test.each<(state: any, order: Order) => Order['lines']>([
  (state, order) => ((state.list = [{ lines: order.lines }]), state.list[0].lines),
])("a write through the state doesn't reach an instance with methods: %s", async (store) => {
  const sent = new Order();
  const { list } = await send(sent, (ctx, order) => {
    const lines = store(ctx.state, order);
    order.addFee();
    lines[0]!.cents -= 10;
  });
  expect([list, sent.lines[0]]).toStrictEqual([[{ lines: [{ cents: 90 }, { cents: 5 }] }], { cents: 100 }]);
});

test('an instance or a function from a schema is passed by reference', async () => {
  class WithStatic {
    static read = (one: WithStatic): number => one.#hidden;
    readonly #hidden = 1;
    id = 1;
  }
  const sent = [new Secret(), new WithStatic(), () => {}, Promise.resolve()];
  for (const one of sent) expect((await send([one], (_, [got]) => got === one)).reply).toBe(true);
});

test('a DTO is stored as another node would receive it', async () => {
  const { list } = await send([new Set([new Dto()])], (ctx, got) => void (ctx.state.list = got));
  expect(list).toStrictEqual([new Set([{ lines: [{ cents: 100 }] }])]);
});

test.each([
  new Secret(),
  new Order(),
  new URL('https://example.com'),
  new Headers(),
  Promise.resolve(),
  /a/,
  new Error('failed'),
])('what a schema returns is not stored if it would change its type (%#)', async (sent) => {
  const { reply, list } = await send([sent], (ctx, got) => void ctx.state.list.push(got[0]));
  expect([reply.message, list]).toEqual([expect.stringContaining("state.list[0] can't be stored"), []]);
});

test('a list of an instance with methods keeps its items if it is stored, read and then sorted', async () => {
  const sent = new Order();
  sent.addFee();
  const { reply, list } = await send(sent, ({ state }, { lines }: Order) => {
    state.list = lines;
    const [first] = state.list;
    lines.sort((one, other) => one.cents - other.cents);
    return state.list.indexOf(first);
  });
  expect([reply, list]).toEqual([1, [{ cents: 5 }, { cents: 100 }]]);
});

test.each<(state: any, order: any) => unknown>([
  (state, { lines }) => ((state.list = lines), state.list.push(2), lines.push(3)),
  (state, { at }) => (state.list.push(at), state.list[0].setTime(2), at.setTime(1)),
])('a change to an instance with methods that the state would lose is rejected: %s', async (change) => {
  const sent = Object.assign(new Order(), { at: new Date(0) });
  const { reply, list } = await send(sent, (ctx, order) => change(ctx.state, order));
  expect([reply.message, list]).toEqual([expect.stringContaining('then changed the original'), []]);
});

test.each<(state: any, order: Dto) => Dto>([
  (state, order) => ((state.list = []), state.list.push(order), state.list[0]),
  (state, order) => (state.list.push(new Set()), state.list[0].add(order), [...state.list[0]][0]),
])("a change through the state doesn't reach the schema's own object: %s", async (store) => {
  const sent = new Dto();
  const { list } = await send(sent, (ctx, order) => void (store(ctx.state, order).lines[0]!.cents -= 10));
  const [stored] = list[0] instanceof Set ? list[0] : list;
  expect([stored, sent]).toEqual([{ lines: [{ cents: 90 }] }, new Dto()]);
});

test('a list includes the DTO that was pushed to it', async () => {
  const { reply } = await send(new Dto(), ({ state }, order) => {
    state.list.push(1, order);
    return [state.list.includes(order), state.list.indexOf(order)];
  });
  expect(reply).toEqual([true, 1]);
});

test('ctx.copy() copies a DTO', async () => {
  const { list } = await send(new Dto(), (ctx, order) => {
    ctx.state.list.push(ctx.copy(order));
    order.lines.pop();
  });
  expect(list).toStrictEqual([{ lines: [{ cents: 100 }] }]);
});
