// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.
import {
  ActorSystem,
  actor,
  ask,
  durable,
  pool,
  protocol,
  reliable,
  stream,
  tell,
  type ActorRef,
  type ContextOf,
  type SendResult,
  type StandardSchema,
  type StreamOptions,
} from '@actor/core';
import { describe, expectTypeOf, test } from 'vitest';

const Cart = protocol('cart', {
  add: tell<{ sku: string; qty: number }>(),
  clear: tell(),
  total: ask<void, number>(),
  find: ask<string, { sku: string } | undefined>(),
  changes: stream<{ since: number }, { total: number }>(),
});
type CartRef = ActorRef<typeof Cart>;
const ref = {} as CartRef;
// The body is only type-checked and never run.
const typeCheckOnly = (body: () => unknown): void => void body;

describe('the types of a ref', () => {
  test('a ref infers the types of payloads, replies and stream values', () => {
    typeCheckOnly(() => {
      expectTypeOf(ref.tell.add({ sku: 'book', qty: 1 })).toEqualTypeOf<SendResult>();
      expectTypeOf(ref.tell.clear()).toEqualTypeOf<SendResult>();
      expectTypeOf(ref.tell.clear).parameter(0).toEqualTypeOf<undefined>();
      expectTypeOf(ref.ask.total()).toEqualTypeOf<Promise<number>>();
      expectTypeOf(ref.ask.total(undefined, { timeoutMs: 1 })).toEqualTypeOf<Promise<number>>();
      expectTypeOf(ref.ask.find('x')).toEqualTypeOf<Promise<{ sku: string } | undefined>>();
      expectTypeOf(ref.stream.changes({ since: 1 })).toEqualTypeOf<
        AsyncIterableIterator<{ total: number }>
      >();
      ref.stream.changes({ since: 1 }, { resume: (last) => ({ since: last?.total ?? 1 }) });
      // @ts-expect-error `resume` must return the stream's payload type.
      ref.stream.changes({ since: 1 }, { resume: () => 1 });
      // Options that were declared without type arguments fit every stream.
      const options: StreamOptions = { timeoutMs: 1 };
      ref.stream.changes({ since: 1 }, options);
    });
  });

  test('a wrong payload is a compile error', () => {
    typeCheckOnly(() => {
      // @ts-expect-error A field is missing.
      ref.tell.add({ sku: 'book' });
      // @ts-expect-error A field has the wrong type.
      ref.tell.add({ sku: 'book', qty: '1' });
      // @ts-expect-error The payload is missing.
      ref.tell.add();
      // @ts-expect-error This message takes no payload.
      void ref.ask.total(1);
      // @ts-expect-error The options must be the second argument.
      void ref.ask.total({ timeoutMs: 1 });
      // @ts-expect-error The option has the wrong type.
      void ref.ask.find('x', { timeoutMs: '1' });
    });
  });

  test("reliable(ref) offers the protocol's tells and no asks", () => {
    typeCheckOnly(() => {
      expectTypeOf(reliable(ref).tell.clear(undefined, { key: 'x' })).toEqualTypeOf<Promise<void>>();
      // @ts-expect-error A field is missing.
      void reliable(ref).tell.add({ sku: 'book' });
      // @ts-expect-error An ask can't be sent reliably.
      void reliable(ref).tell.total();
    });
  });

  test('sending an unknown message, or a message of the wrong kind, is a compile error', () => {
    typeCheckOnly(() => {
      // @ts-expect-error An ask can't be sent as a tell.
      ref.tell.total();
      // @ts-expect-error A tell can't be sent as an ask.
      void ref.ask.add({ sku: 'book', qty: 1 });
      // @ts-expect-error A stream can't be sent as an ask.
      void ref.ask.changes({ since: 1 });
      // @ts-expect-error The protocol has no such message.
      ref.tell.remove();
    });
  });

  test('an untyped ref has no messages until as() gives it a protocol', () => {
    const untyped: ActorRef = ref;
    typeCheckOnly(() => {
      // @ts-expect-error The ref has no protocol.
      untyped.tell.add({ sku: 'book', qty: 1 });
      expectTypeOf(untyped.as(Cart)).toEqualTypeOf<CartRef>();
    });
  });

  test('refs of different protocols are not assignable to each other', () => {
    const Other = protocol('other', { other: tell() });
    typeCheckOnly(() => {
      // @ts-expect-error The protocols have different messages.
      const wrong: ActorRef<typeof Other> = ref;
      return wrong;
    });
  });
});

describe('the types of an actor', () => {
  const handlers = {
    add() {},
    clear() {},
    total: () => 1,
    find: () => undefined,
    async *changes() {
      yield { total: 1 };
    },
  };

  test('actor() infers the types of the state, args and payloads', () => {
    const cart = actor(Cart, {
      state: (args: { currency: string }) => ({ lines: new Map<string, number>(), currency: args.currency }),
      on: {
        add(ctx, { sku, qty }) {
          expectTypeOf(ctx.state.lines).toEqualTypeOf<Map<string, number>>();
          expectTypeOf(ctx.args).toEqualTypeOf<{ currency: string }>();
          expectTypeOf(sku).toEqualTypeOf<string>();
          ctx.state.lines.set(sku, qty);
          ctx.become({ total: () => 2 });
          // @ts-expect-error The reply has the wrong type.
          ctx.become({ total: () => 'two' });
          // @ts-expect-error The protocol has no such message.
          ctx.become({ remove() {} });
        },
        clear(ctx) {
          ctx.state = { lines: new Map(), currency: 'EUR' };
        },
        total: (ctx) => ctx.state.lines.size,
        find: async (_, sku) => ({ sku }),
        async *changes(ctx, { since }) {
          // @ts-expect-error A stream handler can't change the state.
          typeCheckOnly(() => ctx.state.lines.set('x', 1));
          typeCheckOnly(() => {
            // @ts-expect-error A stream handler can't replace the state.
            ctx.state = { lines: new Map(), currency: 'EUR' };
            // @ts-expect-error A stream handler can't stash.
            ctx.stash();
          });
          yield { total: ctx.state.lines.size + since };
        },
      },
      onStart(ctx) {
        expectTypeOf(ctx.state.currency).toEqualTypeOf<string>();
        expectTypeOf(ctx.self.ask.total()).toEqualTypeOf<Promise<number>>();
      },
    });
    typeCheckOnly(() => {
      const system = new ActorSystem();
      expectTypeOf(system.spawn(cart, { args: { currency: 'EUR' } }).ask.total()).toEqualTypeOf<
        Promise<number>
      >();
      const pooled = pool(cart, { size: 2, policy: 'random' });
      expectTypeOf(system.spawn(pooled, { args: { currency: 'EUR' } }).ask.total()).toEqualTypeOf<
        Promise<number>
      >();
      // @ts-expect-error The args are missing.
      system.spawn(cart);
      // @ts-expect-error The args have the wrong type.
      system.spawn(cart, { args: { currency: 1 } });
      // @ts-expect-error This policy requires a key function.
      pool(cart, { size: 2, policy: 'consistent-hash' });
    });
  });

  test('a missing or extra handler is a compile error', () => {
    typeCheckOnly(() => {
      const { total: _, ...incomplete } = handlers;
      // @ts-expect-error The handler for `total` is missing.
      actor(Cart, { on: incomplete });
      actor(Cart, {
        on: {
          ...handlers,
          // @ts-expect-error The protocol has no such message.
          remove() {},
        },
      });
    });
  });

  test('a handler with the wrong payload, reply or kind is a compile error', () => {
    typeCheckOnly(() => {
      // @ts-expect-error The reply has the wrong type.
      actor(Cart, { on: { ...handlers, total: () => 'one' } });
      // @ts-expect-error The promise resolves with the wrong type.
      actor(Cart, { on: { ...handlers, total: async () => 'one' } });
      // @ts-expect-error A stream handler must return an async iterable.
      actor(Cart, { on: { ...handlers, changes: () => ({ total: 1 }) } });
      const numbers = async function* (): AsyncGenerator<number> {
        yield 1;
      };
      // @ts-expect-error The stream's values have the wrong type.
      actor(Cart, { on: { ...handlers, changes: numbers } });
      // @ts-expect-error The payload has the wrong type.
      actor(Cart, { on: { ...handlers, find: (_ctx: unknown, sku: number) => ({ sku: String(sku) }) } });
      // @ts-expect-error A tell handler can't return a value.
      actor(Cart, { on: { ...handlers, add: () => 1 } });
    });
  });

  test('passing args to an actor that takes none is a compile error', () => {
    const plain = actor(protocol('plain', { hit: tell() }), { on: { hit() {} } });
    typeCheckOnly(() => {
      const system = new ActorSystem();
      system.spawn(plain);
      system.spawn(plain, { name: 'p' });
      // @ts-expect-error This actor takes no args.
      system.spawn(plain, { args: 1 });
    });
  });
});

describe('the types of a protocol', () => {
  test('a protocol infers its types from schemas', () => {
    typeCheckOnly(() => {
      const amount = {} as StandardSchema<{ amount: number }>;
      const Till = protocol('till', { pay: tell(amount), ask: ask(amount, {} as StandardSchema<string>) });
      const till = {} as ActorRef<typeof Till>;
      till.tell.pay({ amount: 1 });
      expectTypeOf(till.ask.ask({ amount: 1 })).toEqualTypeOf<Promise<string>>();
      // @ts-expect-error The schema requires a number.
      till.tell.pay({ amount: '1' });
    });
  });

  test('the protocols of two actors that call each other are inferred', () => {
    interface PongRef extends ActorRef<typeof Pong> {}
    const Ping = protocol('ping', { ping: tell<{ from: PongRef }>(), count: ask<void, number>() });
    const Pong = protocol('pong', { pong: ask<{ from: ActorRef<typeof Ping> }, string>() });
    const ping = actor(Ping, {
      state: () => ({ count: 0 }),
      on: {
        async ping(ctx, { from }) {
          const answer = await from.ask.pong({ from: ctx.self });
          expectTypeOf(answer).toEqualTypeOf<string>();
          ctx.state.count += answer.length;
        },
        count: (ctx) => ctx.state.count,
      },
    });
    const pong = actor(Pong, {
      on: {
        async pong(_, { from }) {
          expectTypeOf(from.ask.count()).toEqualTypeOf<Promise<number>>();
          return 'pong';
        },
      },
    });
    typeCheckOnly(() => {
      const system = new ActorSystem();
      system.spawn(ping).tell.ping({ from: system.spawn(pong) });
      // @ts-expect-error A Ping ref is not a Pong ref.
      system.spawn(ping).tell.ping({ from: system.spawn(ping) });
    });
  });
});

test('a hook that is typed for fewer messages does not replace the messages of the protocol', () => {
  const Parts = protocol('parts', { part: ask<number>() });
  const File = protocol('file', { name: ask<void, string>(), ...Parts.messages });
  type Context = ContextOf<typeof Parts, { state: { parts: number } }>;
  const sweep = (ctx: Pick<Context, 'state'> & { self: Pick<Context['self'], 'ask'> }): void => {
    ctx.state.parts = 0;
  };
  const state = () => ({ parts: 0 });
  const definitions = [
    durable(File, { state, onStart: sweep, on: { part() {}, name: (ctx) => ctx.entityId } }),
    actor(File, { state, onStart: sweep, on: { part() {}, name: (ctx) => ctx.path } }),
  ] as const;
  expectTypeOf<keyof (typeof definitions)[number]['protocol']['messages']>().toEqualTypeOf<'name' | 'part'>();
});
