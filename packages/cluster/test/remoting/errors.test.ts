import {
  actor,
  ActorError,
  type ActorRef,
  ask,
  isActorError,
  isActorRef,
  isRefusal,
  protocol,
  refuse,
  reliable,
  stream,
  tell,
} from '@actor/core';
import { hasFieldsForCaller } from '@actor/core/plugin';
import { type Serializer } from '@actor/core/plugin';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { fromWireError, toWireError } from '../../src/clustering/remoting/wire-error.ts';
import { failureOf, type NodeOptions, World } from './remoting-world.ts';

interface Refusals {
  readonly tooLow: { readonly atLeast: number; readonly by?: ActorRef };
  readonly odd: { readonly why: unknown };
}
const Auction = protocol('auction', {
  bid: ask<number, number, Refusals>(),
  odd: ask<void, void>(),
  bids: stream<number, number>(),
  set: tell<number>(),
  best: ask<void, number>(),
  fail: ask<void, void>(),
});

/**
 * Starts two nodes with an auction actor. `thrown` supplies the error of `fail` and the details of the `odd`
 * refusal.
 */
const start = async (thrown: () => unknown = () => undefined, options: NodeOptions = {}) => {
  const world = new World();
  const [a, b] = [
    await world.start('a', 1, undefined, options),
    await world.start('b', 1, undefined, options),
  ];
  world.meet(a, b);
  await world.sim.advance(50);
  const auction = actor(Auction, {
    state: () => ({ best: 10 }),
    on: {
      bid(ctx, amount) {
        if (amount > ctx.state.best) return (ctx.state.best = amount);
        throw refuse(Auction, 'tooLow', { atLeast: ctx.state.best + 1, by: ctx.self });
      },
      odd() {
        throw refuse(Auction, 'odd', { why: thrown() });
      },
      async *bids(ctx, from) {
        yield ctx.state.best;
        throw refuse(Auction, 'tooLow', { atLeast: from });
      },
      set(ctx, amount) {
        if (amount % 2 === 1) throw refuse(Auction, 'tooLow', { atLeast: amount + 1 });
        ctx.state.best = amount;
      },
      best: (ctx) => ctx.state.best,
      fail() {
        throw thrown();
      },
    },
  });
  b.system.spawn(auction, { name: 'vase' });
  const ref = a.system.ref(Auction, b.at('vase'));
  const failure = (promise: Promise<unknown>): Promise<unknown> => world.sim.settle(failureOf(promise));
  return { world, a, b, ref, failure };
};

describe('a refusal (an error that the protocol declares) from another node', () => {
  test('a refusal from a remote actor looks the same as one from a local actor', async () => {
    const { world, b, ref, failure } = await start();
    const here = b.system.ref(Auction, 'vase');
    const [far, near] = [await failure(ref.ask.bid(5)), await failure(here.ask.bid(5))];
    for (const error of [far, near]) {
      expect(error).toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'none', retryable: false });
      expect(isRefusal(error, Auction, 'tooLow') && error.details.atLeast).toBe(11);
      expect(isRefusal(error, Auction, 'tooLow') && isActorRef(error.details.by)).toBe(true);
      expect((error as Error).message).toBe(`${b.at('vase')} refused "bid": tooLow.`);
    }
    expect((far as ActorError).refusal).toEqual((near as ActorError).refusal);
    expect(await world.sim.settle(ref.ask.best())).toBe(10);
  });

  test('a refusal fails a remote stream or reliable tell, and the tell can be sent again with the same key', async () => {
    const { world, ref, failure } = await start();
    const bids = ref.stream.bids(7);
    expect(await world.sim.settle(bids.next())).toEqual({ value: 10, done: false });
    expect(await failure(bids.next())).toMatchObject({ code: 'ACTOR_REFUSED', details: { atLeast: 7 } });
    const startMs = world.sim.nowMs;
    const refused = await failure(reliable(ref).tell.set(13, { key: 'order-7' }));
    expect(refused).toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'none' });
    expect(world.sim.nowMs - startMs).toBeLessThan(50);
    await world.sim.settle(reliable(ref).tell.set(14, { key: 'order-7' }));
    expect(await world.sim.settle(ref.ask.best())).toBe(14);
  });

  test.each([
    ['ACTOR_NOT_SERIALIZABLE', () => 1, 'details.why can'],
    ['ACTOR_FRAME_TOO_LARGE', 'x'.repeat(20_000), '16384 can'],
  ])(
    'a refusal whose details cannot be sent becomes %s, with the cause named on both nodes',
    async (code, why, text) => {
      const { world, b, ref, failure } = await start(() => why);
      const error = await failure(ref.ask.odd());
      expect(error).toMatchObject({ code, outcome: 'unknown' });
      expect((error as Error).message).toContain(text);
      expect(b.warnings).toEqual([(error as Error).message]);
      expect(await world.sim.settle(ref.ask.best())).toBe(10);
    },
  );

  test('a declared error keeps its code and outcome on the wire', () => {
    const error = new ActorError('ACTOR_REFUSED', 'no', {
      details: { atLeast: 11 },
      refusal: { protocol: 'auction', name: 'tooLow', actor: 'tcp://a:1/vase' },
    });
    const wire = toWireError(error);
    expect(wire).toMatchObject({ outcome: 'unknown', details: { remote: { message: 'no' } } });
    const read = fromWireError(wire);
    expect(read).toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'none', details: { atLeast: 11 } });
    expect(read.refusal).toEqual(error.refusal);
  });
});

describe('an error thrown by a remote handler', () => {
  const causeOf = async (thrown: unknown, options?: NodeOptions): Promise<unknown> => {
    const { ref, failure } = await start(() => thrown, options);
    const error = await failure(ref.ask.fail());
    expect(error).toMatchObject({ code: 'ACTOR_REMOTE', outcome: 'unknown' });
    return (error as ActorError).cause;
  };

  const forCaller = { [hasFieldsForCaller]: true };

  test('a remote handler’s error becomes the cause, with its fields only if they are for the caller', async () => {
    class TooLow extends Error {
      override name = 'TooLow';
      code = 'TOO_LOW';
      atLeast = 10;
      at = new Date(5);
      more = { lines: ['a', null, { b: 1 }], missing: undefined };
      request = new (class Socket {})();
      retry = (): void => {};
      get odd(): string {
        throw new Error('don’t look');
      }
    }
    const cause = await causeOf(new TooLow('too low'));
    expect(cause).toBeInstanceOf(Error);
    expect(String(cause)).toBe('TooLow: too low');
    expect({ ...(cause as object) }).toEqual({ code: 'TOO_LOW' });
    const whole = await causeOf(Object.assign(new TooLow('too low'), forCaller));
    const more = { lines: ['a', null, { b: 1 }] };
    expect({ ...(whole as object) }).toEqual({ code: 'TOO_LOW', atLeast: 10, at: new Date(5), more });
  });

  test('a remote error keeps its nested causes, and its class if that is built in or ActorError', async () => {
    const refused = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED', port: 80 });
    const fetched = await causeOf(new TypeError('fetch failed', { cause: refused }));
    expect(fetched).toBeInstanceOf(TypeError);
    expect({ ...((fetched as Error).cause as object) }).toEqual({ code: 'ECONNREFUSED' });
    const full = new ActorError('ACTOR_STORAGE_FULL', 'full', {
      details: { store: 'a' },
      outcome: 'unknown',
    });
    const own = await causeOf(full);
    expect(isActorError(own, 'ACTOR_STORAGE_FULL')).toBe(true);
    expect(own).toMatchObject({ retryable: true, outcome: 'unknown', details: { store: 'a' } });
  });

  test('a remote error carries at most 4 KiB of fields, and an oversized message is truncated', async () => {
    const large = { first: 'a'.repeat(3_000), second: 'ä'.repeat(1_000), third: 'c'.repeat(500) };
    const cause = await causeOf(Object.assign(new Error('x'.repeat(20_000)), large, forCaller, { code: 7 }));
    expect(cause).toMatchObject({ code: 7, first: large.first, message: 'x'.repeat(1_024) });
    const whole = await causeOf(Object.assign(new Error('short'), large, forCaller));
    expect({ ...(whole as object) }).toEqual({ first: large.first, third: large.third });
  });

  test('a remote error with circular references is delivered', async () => {
    const error: Error & { self?: unknown } = new Error('round');
    error.cause = error;
    error.self = { error };
    const loop: Record<string, unknown> = {};
    loop['loop'] = loop;
    expect(await causeOf(Object.assign(error, { loop }))).toMatchObject({ message: 'round' });
  });

  test('a remote error’s fields also arrive with a custom serializer', async () => {
    const serializer: Serializer = {
      name: 'json',
      encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
      decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as unknown,
    };
    const thrown = Object.assign(new RangeError('no'), forCaller, { code: 'E', atLeast: 1, size: 1n });
    expect(await causeOf(thrown, { serializer })).toMatchObject({ code: 'E', atLeast: 1, message: 'no' });
  });
});

test('any error fields from a peer decode to an ActorError', () => {
  const key = fc.constantFrom(
    'remote',
    'refusal',
    'details',
    'name',
    'message',
    'code',
    'fields',
    'cause',
    '__proto__',
  );
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 5 },
      fc.constantFrom('ActorError', 'ACTOR_REFUSED', 'x', 5, null),
      tie('node'),
    ),
    node: fc.dictionary(key, tie('tree')),
  }));
  const code = fc.constantFrom('ACTOR_REMOTE', 'ACTOR_REFUSED', 'ACTOR_NO_ROUTE', 'ACTOR_OF_TOMORROW');
  fc.assert(
    fc.property(code, tree, (wire, details) => {
      const error = fromWireError({ code: wire, message: 'no', outcome: 'unknown', details });
      expect(isActorError(error)).toBe(true);
      isRefusal(error, Auction, 'tooLow');
    }),
  );
});

test('ACTOR_UNKNOWN_MESSAGE from a peer is retryable for application messages, but not for internal ones', () => {
  const wire = (method: string): ActorError =>
    fromWireError({ code: 'ACTOR_UNKNOWN_MESSAGE', message: 'no', outcome: 'none', details: { method } });
  expect([wire('total').retryable, wire('$remind').retryable]).toEqual([true, false]);
});
