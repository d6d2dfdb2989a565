// Tests of bad input and faults between the actors of two nodes. Each must cause a clear error or a dead
// letter with a reason, and must affect neither other messages nor the membership.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  actor,
  ask,
  bounded,
  isActorError,
  protocol,
  tell,
  type ActorErrorCode,
  type DeadLetter,
  type StandardSchema,
} from '@actor/core';
import { memory } from '@actor/transport-memory';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const stringSchema: StandardSchema<string> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => (typeof value === 'string' ? { value } : { issues: [{ message: 'expected text' }] }),
  },
};
const Subject = protocol('subject', {
  put: tell<unknown>(),
  strict: tell(stringSchema),
  ask: ask<unknown, unknown>(),
  fail: ask<void, void>(),
  never: ask<void, void>(),
  flood: tell<string>(),
});
/** The protocol of `Subject` as seen by a sender with a mismatched definition. */
const Mismatched = protocol('subject', {
  strict: tell<unknown>(),
  gone: ask<void, void>(),
  left: tell<void>(),
});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

interface Fixture {
  readonly a: ClusterManager;
  readonly b: ClusterManager;
  /** The values that the subject on `b` has received. */
  readonly received: unknown[];
  /** The dead letters of both nodes as node and reason, such as `b payload-invalid`. */
  readonly letters: string[];
}

/** Starts two nodes, each with an actor named `subject`. */
async function startPair(
  changes: Partial<ClusterConfig> = {},
  capacity = 10_000,
  configOfB: Partial<ClusterConfig> = {},
): Promise<Fixture> {
  const [a, b] = await world.of('ab', changes, { b: configOfB });
  if (a === undefined || b === undefined) throw new Error('no nodes');
  const received: unknown[] = [];
  const letters: string[] = [];
  const subject = (values: unknown[]) =>
    actor(Subject, {
      mailbox: bounded(capacity, 'reject'),
      on: {
        put: (_, value) => void values.push(value),
        strict: (_, value) => void values.push(value),
        ask: (_, value) => (value === 'a function' ? () => {} : value),
        fail: () => {
          throw new RangeError('not today');
        },
        never: () => new Promise<void>(() => {}),
        flood: (_, address) => {
          const target = b.ref(Subject, address);
          for (let count = 0; count < 50_000; count += 1) target.tell.put(count);
        },
      },
    });
  a.registerActor(subject([]), { name: 'subject' });
  b.registerActor(subject(received), { name: 'subject' });
  for (const [name, cluster] of [
    ['a', a],
    ['b', b],
  ] as const) {
    const feed: AsyncIterable<DeadLetter> = cluster.system.deadLetters({ bufferMax: 100_000 });
    void (async () => {
      for await (const letter of feed) letters.push(`${name} ${letter.reason}`);
    })();
  }
  return { a, b, received, letters };
}

const remoteAddress = 'memory://b.test:1/subject';

async function actorErrorOf(
  promise: Promise<unknown>,
): Promise<{ code: ActorErrorCode; details: unknown; outcome: string }> {
  const error = await world.simulation.settle(
    promise.then(
      () => undefined,
      (reason: unknown) => reason,
    ),
  );
  if (!isActorError(error)) throw new Error(`expected an ActorError, received ${String(error)}`);
  return error;
}

/**
 * Asserts that the subject still responds, that every message is accounted for, and that the membership is
 * unchanged.
 */
async function expectUnharmed({ a, b, received }: Fixture): Promise<void> {
  await world.simulation.advance(5_000);
  const ref = a.ref(Subject, remoteAddress);
  expect(ref.tell.put('after')).toBe('accepted');
  expect(await world.simulation.settle(ref.ask.ask('well?'))).toBe('well?');
  expect(received.at(-1)).toBe('after');
  let unaccounted = 0;
  for (const { system } of [a, b]) {
    const { sent, processed, deadLettered, reportedUnknown } = system.stats();
    unaccounted += sent - processed - deadLettered - reportedUnknown;
  }
  expect(unaccounted).toBe(0);
  for (const name of 'ab') {
    expect(world.view(name)).toBe('ab');
    expect(world.eventLog(name).filter((each) => /suspect|dead/.test(each))).toEqual([]);
  }
}

describe('addressing', () => {
  test('an ask to an unknown remote actor rejects with ACTOR_NO_ROUTE, and a tell becomes a dead letter', async () => {
    const fixture = await startPair();
    const missing = fixture.a.ref(Subject, 'memory://b.test:1/nobody');
    expect(await actorErrorOf(missing.ask.ask(1))).toMatchObject({ code: 'ACTOR_NO_ROUTE', outcome: 'none' });
    missing.tell.put(1);
    await expectUnharmed(fixture);
    expect(fixture.letters).toEqual(['b no-such-actor', 'b no-such-actor']);
  });

  test('an unknown message to a remote actor rejects with ACTOR_UNKNOWN_MESSAGE or becomes a dead letter', async () => {
    const fixture = await startPair();
    const mismatched = fixture.a.ref(Mismatched, remoteAddress);
    expect(await actorErrorOf(mismatched.ask.gone())).toMatchObject({
      code: 'ACTOR_UNKNOWN_MESSAGE',
      outcome: 'none',
    });
    mismatched.tell.left();
    await expectUnharmed(fixture);
    expect(fixture.letters).toEqual(['b unknown-message', 'b unknown-message']);
  });

  test('registering a duplicate actor name throws ACTOR_NAME_TAKEN and leaves the existing actor intact', async () => {
    const fixture = await startPair();
    const again = actor(protocol('other', { put: tell<unknown>() }), { on: { put: () => {} } });
    expect(() => fixture.b.registerActor(again, { name: 'subject' })).toThrow(
      expect.objectContaining({ code: 'ACTOR_NAME_TAKEN' }),
    );
    await expectUnharmed(fixture);
  });
});

describe('payloads', () => {
  test('a payload that fails the receiver’s schema becomes a dead letter', async () => {
    const fixture = await startPair();
    fixture.a.ref(Mismatched, remoteAddress).tell.strict({ not: 'text' });
    fixture.a.ref(Mismatched, remoteAddress).tell.strict('text');
    await expectUnharmed(fixture);
    expect(fixture.received).toEqual(['text', 'after']);
    expect(fixture.letters).toEqual(['b payload-invalid']);
  });

  test('a payload that can’t be encoded fails on the sender with the path of the invalid value', async () => {
    const fixture = await startPair();
    const ref = fixture.a.ref(Subject, remoteAddress);
    const payload = { order: { lines: [1, { price: () => 2 }] } };
    expect(await actorErrorOf(ref.ask.ask(payload))).toMatchObject({
      code: 'ACTOR_NOT_SERIALIZABLE',
      outcome: 'none',
      details: { path: 'payload.order.lines[1].price' },
    });
    expect(ref.tell.put(payload)).toBe('dropped');
    expect(await actorErrorOf(ref.ask.ask('a function'))).toMatchObject({
      code: 'ACTOR_NOT_SERIALIZABLE',
      outcome: 'unknown',
    });
    await expectUnharmed(fixture);
    expect(fixture.letters).toEqual(['a not-serializable', 'a not-serializable']);
  });

  test('a payload that can’t be decoded becomes a dead letter, and later messages arrive', async () => {
    // The sender assumes that the receiver has the same limits as itself.
    const fixture = await startPair({}, 10_000, { remoting: { depthMax: 4 } });
    const deep = [[[[[[[[1]]]]]]]];
    const ref = fixture.a.ref(Subject, remoteAddress);
    ref.tell.put(deep);
    ref.tell.put('next');
    expect(await actorErrorOf(ref.ask.ask(deep))).toMatchObject({ code: 'ACTOR_BAD_FRAME' });
    await expectUnharmed(fixture);
    expect(fixture.received).toEqual(['next', 'after']);
    expect(fixture.letters).toEqual(['b undecodable', 'b undecodable']);
  });

  test('a payload larger than a frame rejects with ACTOR_FRAME_TOO_LARGE', async () => {
    const fixture = await startPair({ remoting: { frameMaxBytes: 4_000, batchMaxBytes: 1_000 } });
    const ref = fixture.a.ref(Subject, remoteAddress);
    expect(await actorErrorOf(ref.ask.ask('x'.repeat(5_000)))).toMatchObject({
      code: 'ACTOR_FRAME_TOO_LARGE',
    });
    await expectUnharmed(fixture);
  });
});

describe('handlers', () => {
  test('an ask whose remote handler throws rejects with ACTOR_REMOTE and the original error', async () => {
    const fixture = await startPair();
    expect(await actorErrorOf(fixture.a.ref(Subject, remoteAddress).ask.fail())).toMatchObject({
      code: 'ACTOR_REMOTE',
      outcome: 'unknown',
      details: { remote: { name: 'RangeError', message: 'not today' } },
    });
    await expectUnharmed(fixture);
  });

  test('a remote handler that never returns makes asks time out, but blocks no other actor', async () => {
    const fixture = await startPair();
    const ref = fixture.a.ref(Subject, remoteAddress);
    const asked = actorErrorOf(ref.ask.never(undefined, { timeoutMs: 500 }));
    expect(await asked).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      outcome: 'unknown',
      details: { stage: 'started' },
    });
    // The actor is blocked forever, but its node and the other actors are not.
    fixture.b.registerActor(actor(Subject, { on: neighbour }), { name: 'neighbour' });
    const other = fixture.a.ref(Subject, 'memory://b.test:1/neighbour');
    expect(await world.simulation.settle(other.ask.ask(1))).toBe(1);
    expect(await actorErrorOf(ref.ask.ask(1, { timeoutMs: 500 }))).toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      details: { stage: 'delivered' },
    });
    expect(world.view('a')).toBe('ab');
    await world.simulation.settle(fixture.b.stop());
    expect(fixture.b.status()).toBe('stopped');
  });

  test('when a handler floods another node, the excess messages are rejected and the rest arrive', async () => {
    const fixture = await startPair({ remoting: { windowMaxBytes: 20_000 } }, 100_000);
    const startMs = world.simulation.nowMs;
    fixture.a.ref(Subject, remoteAddress).tell.flood('memory://a.test:1/subject');
    await world.simulation.advance(2_000);
    const refused = fixture.letters.filter((letter) => letter === 'b queue-full').length;
    expect(refused).toBeGreaterThan(10_000);
    expect(fixture.a.system.stats().processed).toBeGreaterThan(500);
    expect(world.simulation.nowMs - startMs).toBeLessThan(2_001);
    await expectUnharmed(fixture);
    expect(new Set(fixture.letters)).toEqual(new Set(['b queue-full']));
  });
});

const neighbour = {
  put: () => {},
  strict: () => {},
  ask: (_: unknown, value: unknown) => value,
  fail: () => {},
  never: () => {},
  flood: () => {},
};

describe('queues', () => {
  test('a full remote mailbox rejects asks, dead-letters tells, and still handles the queued messages', async () => {
    const fixture = await startPair({}, 3);
    const ref = fixture.a.ref(Subject, remoteAddress);
    const asks = Array.from({ length: 8 }, (_, index) =>
      ref.ask.ask(index).then(
        (value) => value,
        (error: unknown) => (isActorError(error) ? error.code : String(error)),
      ),
    );
    const answers = await world.simulation.settle(Promise.all(asks));
    expect(answers.slice(0, 3)).toEqual([0, 1, 2]);
    expect(answers.filter((answer) => answer === 'ACTOR_MAILBOX_FULL').length).toBeGreaterThan(0);
    for (let count = 0; count < 8; count += 1) ref.tell.put(count);
    await expectUnharmed(fixture);
    expect(new Set(fixture.letters)).toEqual(new Set(['b mailbox-full']));
  });

  test('no accepted message is lost when the queue of the transport is full', async () => {
    const transport = world.network.wrap(memory({ fabric: world.fabric, queueMaxBytes: 2_000 }));
    const fixture = await startPair({ transport });
    const ref = fixture.a.ref(Subject, remoteAddress);
    let accepted = 0;
    for (let count = 0; count < 200; count += 1) {
      if (ref.tell.put('x'.repeat(100)) === 'accepted') accepted += 1;
    }
    await expectUnharmed(fixture);
    expect(fixture.received).toHaveLength(accepted + 1);
  });

  test('a full send window rejects further messages until it has drained', async () => {
    const fixture = await startPair({ remoting: { windowMaxBytes: 2_000, batchMaxBytes: 500 } });
    const ref = fixture.a.ref(Subject, remoteAddress);
    const results = new Set<string>();
    for (let count = 0; count < 100; count += 1) results.add(ref.tell.put('x'.repeat(100)));
    expect([...results]).toEqual(['accepted', 'rejected']);
    expect(await actorErrorOf(ref.ask.ask(1))).toMatchObject({
      code: 'ACTOR_SEND_QUEUE_FULL',
      outcome: 'none',
    });
    await expectUnharmed(fixture);
    expect(new Set(fixture.letters)).toEqual(new Set(['a queue-full']));
  });
});
