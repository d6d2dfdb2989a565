import { actor, bounded } from '@actor/core';
import { describe, expect, test } from 'vitest';
import {
  failure,
  blockWorker,
  newFlags,
  start,
  startWithClock,
  waitForHandler,
  worker,
} from './thread-fixture.ts';

describe('a handler that blocks its thread past its deadline', () => {
  test('a thread whose handler blocks past its deadline is replaced, and the next message runs in the new one', async () => {
    const { ref, clock } = startWithClock();
    await ref.ask.add({ a: 1, b: 2 });
    const { answer } = await blockWorker(ref, { timeoutMs: 60_000 });
    const next = ref.ask.add({ a: 1, b: 2 });
    await clock.advance(61_000);
    expect(await failure(answer)).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' });
    expect(await next).toBe(3);
    expect(await ref.ask.notes()).toEqual(['first']);
  });

  test('a blocking handler that checks its signal and returns keeps its thread', async () => {
    const { ref, clock } = startWithClock();
    ref.tell.note('kept');
    await ref.ask.add({ a: 1, b: 2 });
    const flags = newFlags();
    const timedOut = failure(ref.ask.computeOn(flags, { timeoutMs: 60_000 }));
    await waitForHandler(flags);
    // The deadline passes, but not the grace period after it.
    await clock.advance(60_025);
    expect(await timedOut).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
    expect(await ref.ask.notes()).toEqual(['first', 'kept', 'gave up']);
    await clock.advance(1_000);
    expect(await ref.ask.notes()).toEqual(['first', 'kept', 'gave up']);
  });

  test('a thread whose handler keeps blocking after the caller cancels is replaced', async () => {
    const { ref } = start();
    const controller = new AbortController();
    const { answer } = await blockWorker(ref, { signal: controller.signal });
    const next = ref.ask.add({ a: 1, b: 2 });
    controller.abort(new Error('no need'));
    expect(await failure(answer)).toMatchObject({ message: 'no need' });
    expect(await next).toBe(3);
  });
});

test('a thread whose stream handler keeps blocking after the consumer has left is replaced', async () => {
  const { ref } = start();
  for await (const number of ref.stream.spin()) if (number === 1) break;
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
});

test('a message that is cancelled while it is queued in the thread never runs', async () => {
  const { ref, system } = start();
  const { answer, release } = await blockWorker(ref);
  const controller = new AbortController();
  const withdrawn = failure(ref.ask.stash('x', { signal: controller.signal }));
  await new Promise((resolve) => void setImmediate(resolve));
  controller.abort(new Error('no need'));
  await withdrawn;
  release();
  await answer;
  await ref.ask.add({ a: 1, b: 2 });
  expect(system.stats()).toEqual({ sent: 3, processed: 2, deadLettered: 1, reportedUnknown: 0 });
});

describe('a lost thread', () => {
  test('process.exit in a thread fails the current message, and the queued ones run in a new thread', async () => {
    const { ref, system } = start();
    const { answer, release } = await blockWorker(ref);
    const lost = failure(ref.ask.exit(3));
    const others = [1, 2, 3].map((b) => ref.ask.add({ a: 1, b }));
    release();
    expect(await answer).toBe('workers/1');
    expect(await lost).toMatchObject({
      code: 'ACTOR_THREAD_LOST',
      message: 'actor://shop/workers/1 lost its worker thread: the thread called process.exit(3).',
      outcome: 'unknown',
    });
    expect(await Promise.all(others)).toEqual([2, 3, 4]);
    expect(system.stats()).toEqual({ sent: 5, processed: 5, deadLettered: 0, reportedUnknown: 0 });
  });

  test("an unhandled rejection in a thread fails the ask with ACTOR_THREAD_LOST and the error's message", async () => {
    const { ref } = start();
    const error = await failure(ref.ask.reject());
    expect(error).toMatchObject({
      code: 'ACTOR_THREAD_LOST',
      message: expect.stringContaining('nobody waits for this') as string,
    });
    expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  });

  test('a thread that exceeds heapMaxMb fails with that reason, and other threads continue', async () => {
    const { ref } = start({ threads: 2, heapMaxMb: 64 });
    const [error, other] = await Promise.all([failure(ref.ask.fill()), ref.ask.compute(500)]);
    expect(error).toMatchObject({
      code: 'ACTOR_THREAD_LOST',
      message:
        'actor://shop/workers/1 lost its worker thread: the thread needed more memory than heapMaxMb, 64 MiB.',
    });
    expect(other).toBe('workers/2');
    expect(await Promise.all([ref.ask.add({ a: 1, b: 2 }), ref.ask.add({ a: 1, b: 3 })])).toEqual([3, 4]);
  });
});

test('an actor in a thread keeps accepting messages after many of its asks and streams were cancelled', async () => {
  const few = { stashMax: 1, streamsMax: 1, mailbox: bounded(2) };
  const { ref, system } = startWithClock(actor(worker.protocol, { ...worker.definition, ...few }));
  for (let round = 0; round < 20; round += 1) {
    for await (const number of ref.stream.count(1_000)) if (number === 3) break;
    const controller = new AbortController();
    const asked = failure(ref.ask.computeOn(newFlags(), { signal: controller.signal }));
    await new Promise((resolve) => void setImmediate(resolve));
    controller.abort(new Error('no need'));
    await asked;
  }
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  expect(system.stats()).toMatchObject({ sent: 41, reportedUnknown: 0 });
});

test('every sent message is accounted for in the stats under random failures, cancellations and thread exits', async () => {
  const { ref, system } = start({ threads: 2, policy: 'least-mailbox' });
  let seed = 3;
  const random = (): number => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647;
  const outcomes: Promise<unknown>[] = [];
  const wait = (outcome: Promise<unknown>): void => {
    outcome.catch(() => {});
    outcomes.push(outcome);
  };
  for (let round = 0; round < 3_000; round += 1) {
    const roll = random();
    const signal = random() < 0.1 ? AbortSignal.timeout(Math.ceil(random() * 20)) : undefined;
    if (roll < 0.4) wait(ref.ask.add({ a: round, b: 1 }, { signal }));
    else if (roll < 0.7) ref.tell.note('x');
    else if (roll < 0.8) wait(ref.ask.fail('intentional failure', { signal }));
    else if (roll < 0.9) wait(ref.ask.compute(random(), { signal }));
    else if (roll < 0.999) wait(ref.stream.count(20, { signal }).next());
    else wait(ref.ask.exit(1));
    if (random() < 0.02) await new Promise((resolve) => void setImmediate(resolve));
  }
  const settled = await Promise.allSettled(outcomes);
  expect(settled.filter(({ status }) => status === 'fulfilled').length).toBeGreaterThan(1_000);
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  await system.stop();
  const { sent, processed, deadLettered, reportedUnknown } = system.stats();
  expect(processed + deadLettered + reportedUnknown).toBe(sent);
});

test("an ask still settles if the thread's reply is nested too deeply to be read", async () => {
  const { ref } = start();
  const outcome = await ref.ask.nest(3_000).then(
    () => 'answered',
    (error: { code: string }) => error.code,
  );
  // The depth limit depends on the Node.js version.
  expect(['answered', 'ACTOR_THREAD_LOST', 'ACTOR_NOT_SERIALIZABLE']).toContain(outcome);
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
});
