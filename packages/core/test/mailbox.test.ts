import { actor, type ActorError, ask, bounded, protocol, tell, type Overflow } from '@actor/core';
import { Envelope, type Method, type ReplySink } from '@actor/core/internal';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Mailbox } from '../src/cell/mailbox.ts';
import { RingBuffer } from '../src/ring-buffer.ts';
import { collect, failure, TestSystem } from './test-system.ts';

describe('a full mailbox', () => {
  const Box = protocol('box', { put: tell<number>(), all: ask<void, readonly number[]>() });
  const fill = async (overflow: Overflow) => {
    const world = new TestSystem();
    const letters = collect(world.system.deadLetters());
    const box = actor(Box, {
      state: () => [] as number[],
      mailbox: bounded(3, overflow),
      on: { put: (ctx, n) => void ctx.state.push(n), all: (ctx) => ctx.state },
    });
    const ref = world.system.spawn(box);
    const results = [1, 2, 3, 4, 5].map((n) => ref.tell.put(n));
    await world.advance();
    const kept = await world.value(ref.ask.all());
    return { results, kept, letters: letters.map(({ reason, message }) => [reason, message.payload]) };
  };

  test('with the "reject" overflow policy, a full mailbox rejects new messages', async () => {
    expect(await fill('reject')).toEqual({
      results: ['accepted', 'accepted', 'accepted', 'rejected', 'rejected'],
      kept: [1, 2, 3],
      letters: [
        ['mailbox-full', 4],
        ['mailbox-full', 5],
      ],
    });
  });

  test('with the "drop-newest" overflow policy, a full mailbox drops new messages', async () => {
    expect(await fill('drop-newest')).toMatchObject({
      results: ['accepted', 'accepted', 'accepted', 'dropped', 'dropped'],
      kept: [1, 2, 3],
    });
  });

  test('a full mailbox with "drop-oldest" drops its oldest message', async () => {
    expect(await fill('drop-oldest')).toEqual({
      results: ['accepted', 'accepted', 'accepted', 'accepted', 'accepted'],
      kept: [3, 4, 5],
      letters: [
        ['mailbox-full', 1],
        ['mailbox-full', 2],
      ],
    });
  });

  test('an ask to a full mailbox rejects with the retryable error ACTOR_MAILBOX_FULL', async () => {
    const world = new TestSystem();
    const ref = world.system.spawn(actor(Box, { mailbox: bounded(1), on: { put() {}, all: () => [] } }));
    ref.tell.put(1);
    const asked = failure(ref.ask.all());
    await world.advance();
    expect(await asked).toMatchObject({ code: 'ACTOR_MAILBOX_FULL', retryable: true, outcome: 'none' });
    expect(await world.value(ref.ask.all())).toEqual([]);
  });

  test.each(['reject', 'drop-oldest'] as const)(
    'a full mailbox with "%s" frees the space of expired asks',
    async (overflow) => {
      const world = new TestSystem();
      const letters = collect(world.system.deadLetters());
      const Slow = protocol('slow', { hold: ask<number, void>(), hit: ask<number, number>() });
      const ran: number[] = [];
      const slow = actor(Slow, {
        mailbox: bounded(10, overflow),
        on: {
          hold: (_, ms) => new Promise((resolve) => void world.simulation.after(ms, () => resolve())),
          hit: (_, n) => ran.push(n),
        },
      });
      const ref = world.system.spawn(slow);
      const held = ref.ask.hold(1_000);
      await world.advance();
      for (let round = 0; round < 5; round += 1) {
        const expired = Array.from({ length: 10 }, () => failure(ref.ask.hit(-1, { timeoutMs: 50 })));
        const errors = await world.value(Promise.all(expired));
        for (const error of errors) expect(error).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
      }
      const outcomes = Array.from({ length: 11 }, (_, n) =>
        ref.ask.hit(n).catch((error: ActorError) => error.code),
      );
      await world.value(held);
      expect(
        (await world.value(Promise.all(outcomes))).filter((one) => one === 'ACTOR_MAILBOX_FULL'),
      ).toHaveLength(1);
      // Every message runs, except the one that was rejected or dropped.
      const most = overflow === 'reject' ? 0 : 1;
      expect(ran).toEqual(Array.from({ length: 10 }, (_, n) => n + most));
      await world.advance();
      expect(letters.filter(({ reason }) => reason === 'expired')).toHaveLength(50);
      expect(letters).toHaveLength(51);
    },
  );

  test('a mailbox holds 10,000 messages by default', () => {
    const world = new TestSystem();
    const ref = world.system.spawn(actor(Box, { on: { put() {}, all: () => [] } }));
    for (let n = 0; n < 10_000; n += 1) expect(ref.tell.put(n)).toBe('accepted');
    expect(ref.tell.put(1)).toBe('rejected');
  });

  test.each([0, -1, 1.5, Infinity])('bounded() rejects a capacity of %d', (capacity) => {
    expect(() => bounded(capacity)).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
  });
});

test('bounded() rejects an unknown overflow policy', () => {
  expect(() => bounded(1, 'whatever' as Overflow)).toThrow(
    expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }),
  );
});

describe('Mailbox', () => {
  const Kind = protocol('kind', { tell: tell<number>(), ask: ask<number, void>() });
  const tellMethod = Kind.methods.get('tell') as Method;
  const asked = Kind.methods.get('ask') as Method;
  const reply = { kind: 'ask' } as ReplySink;

  test('the mailbox behaves like a queue for any sequence of operations at both ends', () => {
    const operations = fc.constantFrom('put', 'add', 'add request', 'put back', 'take', 'shift');
    fc.assert(
      fc.property(fc.array(operations, { maxLength: 300 }), (list) => {
        const mailbox = new Mailbox();
        const model: unknown[] = [];
        list.forEach((operation, at) => {
          if (operation === 'put') {
            mailbox.addTell(tellMethod, at, undefined);
            model.push([tellMethod, at, undefined]);
          } else if (operation === 'add') {
            mailbox.add(new Envelope(tellMethod, at, undefined));
            model.push([tellMethod, at, undefined]);
          } else if (operation === 'add request') {
            mailbox.add(new Envelope(asked, at, undefined, reply));
            model.push([asked, at, reply]);
          } else if (operation === 'put back') {
            mailbox.unshift(new Envelope(tellMethod, at, undefined));
            model.unshift([tellMethod, at, undefined]);
          } else if (operation === 'take') {
            const expected = model.shift();
            const method = mailbox.take();
            expect(method && [method, mailbox.payload, mailbox.reply]).toEqual(expected);
            mailbox.clearCurrent();
          } else {
            const envelope = mailbox.shift();
            expect(envelope && [envelope.method, envelope.payload, envelope.reply]).toEqual(model.shift());
          }
          expect(mailbox.length).toBe(model.length);
        });
      }),
    );
  });

  test('the mailbox keeps its order over repeated floods of 50,000 messages', () => {
    const mailbox = new Mailbox();
    for (const round of [1, 2, 3]) {
      for (let n = 0; n < 50_000; n += 1) mailbox.addTell(tellMethod, n * round, undefined);
      let wrong = 0;
      for (let n = 0; n < 50_000; n += 1) {
        if (!mailbox.take() || mailbox.payload !== n * round) wrong += 1;
        mailbox.clearCurrent();
      }
      expect(wrong).toBe(0);
      expect(mailbox.take()).toBeUndefined();
    }
  });

  test.each([
    ['tells', false, false],
    ['asks', true, false],
    ['asks for a thread', true, true],
  ])('the mailbox releases its memory after a flood of %s', (_, isAsked, isTakenOut) => {
    const mailbox = new Mailbox();
    const arrayLength = (): number => (Reflect.get(mailbox, 'items') as unknown[]).length;
    const pass = (count: number): void => {
      const envelope = isAsked
        ? new Envelope(asked, 1, undefined, reply)
        : new Envelope(tellMethod, 1, undefined);
      for (let n = 0; n < count; n += 1) mailbox.add(envelope);
      for (let n = 0; n < count; n += 1) {
        if (isTakenOut) {
          mailbox.shift();
          continue;
        }
        mailbox.take();
        mailbox.clearCurrent();
      }
    };
    pass(50_000);
    for (let n = 0; n < 10; n += 1) pass(1);
    expect(arrayLength()).toBeLessThan(4_000);
  });
});

test('the ring buffer behaves like a queue for any sequence of operations at both ends', () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom('push', 'unshift', 'shift'), { maxLength: 200 }), (operations) => {
      const ring = new RingBuffer<number>();
      const model: number[] = [];
      operations.forEach((operation, at) => {
        if (operation === 'shift') expect(ring.shift()).toBe(model.shift());
        else {
          ring[operation](at);
          model[operation](at);
        }
        expect(ring.length).toBe(model.length);
      });
    }),
  );
});

test('the ring buffer keeps its order over repeated floods of 50,000 items', () => {
  const ring = new RingBuffer<number>();
  for (const round of [1, 2, 3]) {
    for (let n = 0; n < 50_000; n += 1) ring.push(n * round);
    let wrong = 0;
    for (let n = 0; n < 50_000; n += 1) if (ring.shift() !== n * round) wrong += 1;
    expect(wrong).toBe(0);
    expect(ring.shift()).toBeUndefined();
  }
});
