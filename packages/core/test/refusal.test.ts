// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.
import {
  actor,
  type ActorError,
  type ActorRef,
  ask,
  type Interceptor,
  isRefusal,
  type Logger,
  pool,
  protocol,
  refusals,
  refuse,
  reliable,
  silentLogger,
  type StandardSchema,
  stream,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { collect, TestSystem } from './test-system.ts';

interface TooLow {
  readonly atLeast: number;
}
const Auction = protocol('auction', {
  bid: ask<number, number, { tooLow: TooLow; closed: void }>(),
  later: ask<number, number, { tooLow: TooLow }>(),
  best: ask<void, number>(),
  set: tell<number, { odd: void }>(),
  bids: stream<{ from: number; fail: boolean }, number, { unknown: { from: number } }>(),
  close: tell(),
});

const auction = (world: TestSystem) =>
  actor(Auction, {
    state: () => ({ best: 10 }),
    on: {
      bid(ctx, amount) {
        if (amount < 0) throw refuse(Auction, 'closed');
        if (amount <= ctx.state.best) throw refuse(Auction, 'tooLow', { atLeast: ctx.state.best + 1 });
        return (ctx.state.best = amount);
      },
      async later(ctx, amount) {
        await pause(world.runtime, 10);
        ctx.state.best += 1;
        throw refuse(Auction, 'tooLow', { atLeast: amount });
      },
      best: (ctx) => ctx.state.best,
      set(ctx, amount) {
        if (amount % 2 === 1) throw refuse(Auction, 'odd');
        ctx.state.best = amount;
      },
      async *bids(ctx, { from, fail }) {
        if (!fail) yield ctx.state.best;
        throw refuse(Auction, 'unknown', { from });
      },
      close: (ctx) =>
        void ctx.after(1, () => {
          throw refuse(Auction, 'closed');
        }),
    },
  });

const start = () => {
  const lines: string[] = [];
  const note = (level: string) => (): void => void lines.push(level);
  const logger: Logger = { ...silentLogger, debug: note('debug'), warn: note('warn'), error: note('error') };
  const world = new TestSystem({ logger });
  const events = collect(world.system.events());
  const ref = world.system.spawn(auction(world), { name: 'vase' });
  return { world, ref, events, lines };
};

const refused = { code: 'ACTOR_REFUSED', outcome: 'none', retryable: false };

describe('a refusal', () => {
  test('a refusal reaches the caller with its details, and the actor continues without a restart', async () => {
    const { world, ref, events, lines } = start();
    await world.value(ref.ask.bid(20));
    for (let times = 0; times < 20; times += 1) {
      const error = await world.error(ref.ask.bid(5));
      expect(error).toMatchObject({ ...refused, details: { atLeast: 21 } });
      expect((error as ActorError).message).toBe('actor://test/vase refused "bid": tooLow.');
    }
    expect(await world.value(ref.ask.best())).toBe(20);
    expect(events.map(({ kind }) => kind)).toEqual(['started']);
    expect(new Set(lines)).toEqual(new Set(['debug']));
    expect(world.system.stats()).toMatchObject({ sent: 22, processed: 22 });
    expect(world.simulation.nowMs).toBe(0);
  });

  test('a refusal does not roll back the state changes of an asynchronous handler', async () => {
    const { world, ref } = start();
    expect(await world.error(ref.ask.later(7))).toMatchObject({ ...refused, details: { atLeast: 7 } });
    expect(await world.value(ref.ask.best())).toBe(11);
  });

  test.each([true, false])('a refusal ends a stream (before its first value: %s)', async (fail) => {
    const { world, ref, events } = start();
    const values = ref.stream.bids({ from: 3, fail });
    if (!fail) expect(await world.value(values.next())).toEqual({ value: 10, done: false });
    const error = await world.error(values.next());
    expect(isRefusal(error, Auction, 'unknown') && error.details.from).toBe(3);
    expect(await world.value(ref.ask.best())).toBe(10);
    expect(events.map(({ kind }) => kind)).toEqual(['started']);
  });

  test('a refusal in a tell handler or a timer does not fail the actor', async () => {
    const { world, ref, events } = start();
    ref.tell.set(12);
    ref.tell.set(13);
    ref.tell.close();
    await world.advance(10);
    expect(await world.value(ref.ask.best())).toBe(12);
    expect(events.map(({ kind }) => kind)).toEqual(['started']);
    expect(world.system.stats()).toMatchObject({ sent: 4, processed: 4 });
  });

  test('a refusal rejects a reliable tell immediately, and the same idempotency key can be sent again', async () => {
    const { world, ref } = start();
    const error = await world.error(reliable(ref).tell.set(13, { key: 'order-7' }));
    expect(error).toMatchObject(refused);
    expect(isRefusal(error, Auction, 'odd')).toBe(true);
    expect(world.simulation.nowMs).toBe(0);
    await world.value(reliable(ref).tell.set(14, { key: 'order-7' }));
    expect(await world.value(ref.ask.best())).toBe(14);
  });

  test('a refusal reaches the caller through a pool or a group', async () => {
    const { world, ref } = start();
    const pooled = world.system.spawn(pool(auction(world), { size: 2, policy: 'round-robin' }));
    const actors = [ref];
    const group = world.system.group(Auction, {
      address: 'group://auctions',
      policy: 'random',
      actors: () => actors,
    });
    for (const to of [pooled, group]) {
      const error = await world.error(to.ask.bid(1));
      expect(isRefusal(error, Auction, 'tooLow') && error.details.atLeast).toBe(11);
    }
  });

  test('a refusal that an intermediate actor rethrows reaches the caller with the outcome "unknown"', async () => {
    const House = protocol('house', { bid: ask<number, number>(), bids: ask<void, number>() });
    const house = (to: ActorRef<typeof Auction> | ActorRef<typeof House>) =>
      actor(House, {
        state: () => ({ bids: 0 }),
        on: {
          bid(ctx, amount) {
            ctx.state.bids += 1;
            return to.ask.bid(amount);
          },
          bids: (ctx) => ctx.state.bids,
        },
      });
    const { world, ref, events } = start();
    const near = world.system.spawn(house(ref));
    const far = world.system.spawn(house(near));
    const errors = [await world.error(near.ask.bid(1)), await world.error(far.ask.bid(1))] as ActorError[];
    for (const error of errors) {
      expect(isRefusal(error, Auction, 'tooLow') && error.details.atLeast).toBe(11);
      expect(error).toMatchObject({ outcome: 'unknown', retryable: false, refusal: { actor: ref.address } });
      expect(error.message).toBe('actor://test/vase refused "bid": tooLow.');
    }
    expect(await world.value(near.ask.bids())).toBe(2);
    expect(events.every(({ kind }) => kind === 'started')).toBe(true);
  });

  test('interceptors see a refusal as a thrown error, and can throw refusals themselves', async () => {
    const seen: unknown[] = [];
    const watching: Pick<Interceptor, 'handle'> = {
      handle(message, next) {
        if (message.name === 'best') throw refuse(Auction, 'closed');
        try {
          return next();
        } catch (error) {
          seen.push(error);
          throw error;
        }
      },
    };
    const world = new TestSystem({ interceptors: [watching] });
    const ref = world.system.spawn(auction(world));
    await world.error(ref.ask.bid(1));
    expect(isRefusal(seen[0], Auction, 'tooLow')).toBe(true);
    expect(isRefusal(await world.error(ref.ask.best()), Auction, 'closed')).toBe(true);
  });

  test('a refusal in onStart is a failure and restarts the actor', async () => {
    const { world, events } = start();
    let starts = 0;
    const refusing = actor(protocol('shy', { ask: ask() }), {
      on: { ask() {} },
      onStart() {
        if ((starts += 1) < 3) throw refuse(Auction, 'closed');
      },
    });
    await world.value(world.system.spawn(refusing).ask.ask());
    expect(events.filter(({ kind }) => kind === 'failed')).toHaveLength(2);
    expect(world.simulation.nowMs).toBeGreaterThan(100);
  });
});

describe('isRefusal', () => {
  test('isRefusal matches both the protocol and the name', async () => {
    const error: unknown = refuse(Auction, 'tooLow', { atLeast: 1 });
    const Other = protocol('other', { bid: ask<void, void, { tooLow: void }>() });
    expect(isRefusal(error, Auction, 'tooLow')).toBe(true);
    expect(isRefusal(error, Auction, 'closed')).toBe(false);
    expect(isRefusal(error, Other, 'tooLow')).toBe(false);
    expect(isRefusal(new Error('tooLow'), Auction, 'tooLow')).toBe(false);
    expect(isRefusal(undefined, Auction, 'tooLow')).toBe(false);
  });
});

describe('the types of refusals', () => {
  // The body is only type-checked and never run.
  const typeCheckOnly = (body: () => unknown): void => void body;

  test('a refusal that does not match the protocol is a compile error', () => {
    typeCheckOnly(() => {
      refuse(Auction, 'closed');
      refuse(Auction, 'odd');
      // @ts-expect-error This refusal requires details.
      refuse(Auction, 'tooLow');
      // @ts-expect-error A field has the wrong type.
      refuse(Auction, 'tooLow', { atLeast: '1' });
      // @ts-expect-error This refusal has no details.
      refuse(Auction, 'closed', { atLeast: 1 });
      // @ts-expect-error The protocol doesn't declare this refusal.
      refuse(Auction, 'tooHigh');
      // @ts-expect-error The protocol doesn't declare this refusal.
      isRefusal(undefined, Auction, 'tooHigh');
      // @ts-expect-error The details must be an object.
      ask<void, void, { tooLow: number }>();
    });
  });

  test("isRefusal narrows the type of the error's details", () => {
    typeCheckOnly(() => {
      const error: unknown = undefined;
      if (isRefusal(error, Auction, 'tooLow')) {
        expectTypeOf(error.details.atLeast).toEqualTypeOf<number>();
        expectTypeOf(error.code).toEqualTypeOf<'ACTOR_REFUSED'>();
        // @ts-expect-error This field belongs to another refusal.
        void error.details.from;
      }
      const failure = {} as ActorError;
      if (isRefusal(failure, Auction, 'closed')) void failure.refusal;
    });
  });

  test('refusals can be declared together with schemas without affecting type inference', () => {
    typeCheckOnly(() => {
      const amount = {} as StandardSchema<number>;
      const Till = protocol('till', {
        pay: ask(amount, amount, refusals<{ poor: { has: number } }>()),
        set: tell(amount, refusals<{ odd: void }>()),
        watch: stream(amount, amount, refusals<{ away: void }>()),
        plain: ask(amount, amount),
      });
      const till = {} as ActorRef<typeof Till>;
      expectTypeOf(till.ask.pay(1)).toEqualTypeOf<Promise<number>>();
      expectTypeOf(till.ask.plain(1)).toEqualTypeOf<Promise<number>>();
      expectTypeOf(till.stream.watch(1)).toEqualTypeOf<AsyncIterableIterator<number>>();
      till.tell.set(1);
      refuse(Till, 'poor', { has: 1 });
      refuse(Till, 'odd');
      refuse(Till, 'away');
      // @ts-expect-error The protocol doesn't declare this refusal.
      refuse(Till, 'plain');
    });
  });
});

test.each([
  ['name', ['']],
  ['name', [5]],
  ['details', ['tooLow', 5]],
  ['details', ['tooLow', [5]]],
])('refuse throws ACTOR_CONFIG_INVALID if its %s argument is invalid', (path, args) => {
  const untyped = refuse as unknown as (protocol: unknown, ...args: readonly unknown[]) => unknown;
  expect(() => untyped(Auction, ...args)).toThrow(
    expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', details: expect.objectContaining({ path }) }),
  );
});
