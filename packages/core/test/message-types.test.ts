// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.
import {
  actor,
  ask,
  type DurableContext,
  type HandlerContext,
  message,
  type Message,
  type MessageOf,
  type Messages,
  type PayloadOf,
  protocol,
  stream,
  tell,
  type TellSpec,
} from '@actor/core';
import { describe, expect, test } from 'vitest';

const Order = protocol('order', {
  close: tell(),
  expire: tell<{ cents: number }>(),
  ship: tell<{ by: 'air' | 'sea'; skus: string[] }>(),
  note: tell<string | undefined>(),
  total: ask<void, number>(),
  changes: stream<void, number>(),
});
type OrderMessages = (typeof Order)['messages'];
type OrderContext = HandlerContext<OrderMessages, unknown, void>;

const time = { afterMs: 1 };
// The body is only type-checked and never run.
const typeCheckOnly = (
  body: (ctx: OrderContext, stored: DurableContext<OrderMessages, unknown, void>) => unknown,
): void => void body;

test('message() returns only the name and the payload', () => {
  expect(message('expire', { cents: 9 })).toStrictEqual({ name: 'expire', payload: { cents: 9 } });
  expect(message('close')).toStrictEqual({ name: 'close', payload: undefined });
});

describe('the message of a timer or a reminder', () => {
  test('each tell and ask of the protocol is accepted', () => {
    typeCheckOnly((ctx, stored) => {
      ctx.after(1, message('close'));
      ctx.after(1, message('total'));
      ctx.after(1, message('note'));
      ctx.after(1, message(ctx.isOwner ? 'close' : 'total'));
      ctx.every(1, message('ship', { by: 'air', skus: [] }), { keepAlive: true });
      stored.remind('x', time, message('expire', { cents: 9 }));
    });
  });

  test('an unknown name is a compile error', () => {
    typeCheckOnly((ctx, stored) => {
      // @ts-expect-error The name is misspelt.
      ctx.after(1, message('clsoe'));
      // @ts-expect-error The name is misspelt.
      ctx.every(1, message('clsoe'));
      // @ts-expect-error One of the two names is misspelt.
      ctx.after(1, message(ctx.isOwner ? 'close' : 'clsoe'));
      // @ts-expect-error The name is misspelt.
      stored.remind('x', time, message('clsoe'));
      // @ts-expect-error A timer can't open a stream.
      ctx.after(1, message('changes'));
    });
  });

  test('a wrong payload is a compile error', () => {
    typeCheckOnly((ctx) => {
      // @ts-expect-error A field has the wrong type.
      ctx.after(1, message('expire', { cents: 'nine' }));
      // @ts-expect-error The value is not one of the literals.
      ctx.after(1, message('ship', { by: 'road', skus: [] }));
      // @ts-expect-error The payload is missing.
      ctx.after(1, message('expire'));
      // @ts-expect-error This message takes no payload.
      ctx.after(1, message('close', 1));
    });
  });

  test('a variable of type MessageOf is checked, and fits only its own protocol', () => {
    const Other = protocol('other', { other: tell() });
    typeCheckOnly((ctx) => {
      // @ts-expect-error The name is misspelt.
      const misspelt: MessageOf<typeof Order> = message('clsoe');
      ctx.after(1, misspelt);
      const other: MessageOf<typeof Other> = message('other');
      // @ts-expect-error The message belongs to another protocol.
      ctx.after(1, other);
    });
  });
});

describe('code that does not know the message at compile time', () => {
  test('timers and reminders accept a message whose name or payload is untyped', () => {
    typeCheckOnly((ctx, stored) => (plain: Message, name: string, payload: unknown, step: number) => {
      ctx.after(1, plain);
      ctx.after(1, { name, payload });
      ctx.after(1, message(name));
      ctx.after(1, message(name, { any: 'thing' }));
      ctx.after(1, message(`step${step}`));
      ctx.after(1, message('expire', payload));
      stored.remind('x', time, plain);
    });
  });

  test('a variable that is initialized with message() can be assigned a different message', () => {
    typeCheckOnly((ctx) => {
      let next = message('close');
      if (ctx.isOwner) next = message('ship', { by: 'air', skus: [] });
      const all = [next];
      all.push(message('total'));
      for (const each of all) ctx.after(1, each);
      const create: (name: string, payload?: unknown) => Message = message;
      // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- the test is that this cast still compiles
      ctx.after(1, create('close') as ReturnType<typeof message>);
    });
  });

  test('message() compiles inside functions that are generic over the protocol, the name or the payload', () => {
    const anyProtocol = <M extends Messages>(
      ctx: HandlerContext<M, unknown, void>,
      name: keyof M & string,
    ) => {
      ctx.after(1, message('close'));
      ctx.after(1, message('expire', { cents: 9 }));
      ctx.after(1, message(name));
    };
    const someProtocol = <M extends { close: TellSpec<void> }>(ctx: HandlerContext<M, unknown, void>) =>
      ctx.after(1, message('close'));
    const anyName = <N extends string>(ctx: OrderContext, name: N) => ctx.after(1, message(name));
    const ownName = <N extends keyof OrderMessages>(
      ctx: OrderContext,
      name: N,
      payload: PayloadOf<OrderMessages[N]>,
    ) => ctx.after(1, message(name, payload));
    const anyPayload = <T>(value: T) =>
      actor(protocol('cell', { set: tell<T>(), reset: tell() }), {
        on: { set() {}, reset() {} },
        onStart(ctx) {
          ctx.after(1, message('set', value));
          ctx.after(1, message('reset'));
        },
      });
    const untyped = (ctx: Pick<HandlerContext<Messages, unknown, void>, 'after'>) =>
      ctx.after(1, message('anything', 1));
    const empty = (ctx: Pick<HandlerContext<{}, unknown, void>, 'after'>) =>
      ctx.after(1, message('anything', 1));
    // oxlint-disable-next-line typescript/no-explicit-any -- applications use `any` for the context of any actor
    const unchecked = (ctx: HandlerContext<any, unknown, void>) => ctx.after(1, message('anything', 1));
    typeCheckOnly((ctx) => [
      anyProtocol(ctx, 'close'),
      someProtocol(ctx),
      anyName(ctx, 'close'),
      ownName(ctx, 'expire', { cents: 9 }),
      anyPayload(1),
      untyped(ctx),
      empty(ctx),
      unchecked(ctx),
    ]);
  });
});
