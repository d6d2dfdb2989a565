import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import {
  actor,
  ActorError,
  ActorSystem,
  type ActorRef,
  ask,
  message,
  protocol,
  reliable,
  stream,
  tell,
} from '../../src/index.ts';
import { probe, Simulation } from '../../src/testkit/index.ts';

const Printer = protocol('printer', {
  job: ask<{ pages: number }, string>(),
  cancel: tell<number>(),
  status: stream<void, string>(),
});
const Office = protocol('office', { print: tell<{ pages: number; on: ActorRef<typeof Printer> }>() });
const outcomes: unknown[] = [];
const office = actor(Office, {
  on: {
    async print(_ctx, { pages, on }) {
      on.tell.cancel(0);
      outcomes.push(await on.ask.job({ pages }).catch((error: unknown) => error));
    },
  },
});

let simulation: Simulation;
let system: ActorSystem;
beforeEach(() => {
  outcomes.length = 0;
  simulation = new Simulation();
  system = new ActorSystem({ runtime: simulation.runtime('a') });
});
afterEach(() => simulation.settle(system.stop()));

const { settle } = simulatedTime(() => simulation);

describe('a probe', () => {
  test('a probe records messages and replies when the test tells it to', async () => {
    const printer = probe(system, Printer, { name: 'printer' });
    const ref = system.spawn(office, { name: 'office' });
    ref.tell.print({ pages: 3, on: printer.ref });
    const cancel = await settle(printer.expectMessage('cancel'));
    expect(cancel).toMatchObject({ kind: 'tell', payload: 0 });
    const job = await settle(printer.expectMessage('job'));
    expect(job.payload.pages).toBe(3);
    expect(job.sender?.path).toBe('office');
    expect(job.isWaiting).toBe(true);
    await simulation.advance(500);
    expect(outcomes).toEqual([]);
    job.reply('done');
    await simulation.advance(1);
    expect(outcomes).toEqual(['done']);
    expect(job.isWaiting).toBe(false);
    const stats = system.stats();
    expect(stats.sent).toBe(stats.processed);
  });

  test('a probe receives messages while an ask is pending, and can reply out of order or with an error', async () => {
    const printer = probe(system, Printer);
    const answers = [printer.ref.ask.job({ pages: 1 }), printer.ref.ask.job({ pages: 2 })] as const;
    answers[0].catch(() => {});
    const [first, second] = [
      await settle(printer.expectMessage('job')),
      await settle(printer.expectMessage('job')),
    ];
    second.reply('second');
    await expect(settle(answers[1])).resolves.toBe('second');
    first.fail(new ActorError('ACTOR_REMOTE', 'out of paper'));
    await expect(settle(answers[0])).rejects.toThrow('out of paper');
  });

  test('a probe acknowledges a reliable tell and presents it as a tell', async () => {
    const printer = probe(system, Printer);
    await settle(reliable(printer.ref).tell.cancel(7));
    expect(await settle(printer.expectMessage('cancel'))).toMatchObject({ kind: 'tell', payload: 7 });
  });

  test('a probe can send stream values only while the consumer has requested more', async () => {
    const printer = probe(system, Printer);
    const reading = printer.ref.stream.status(undefined, { aheadMax: 2 });
    const first = reading.next();
    const status = await settle(printer.expectMessage('status'));
    expect(status.credit).toBe(2);
    status.next('idle');
    status.next('busy');
    expect(await settle(first)).toEqual({ value: 'idle', done: false });
    expect(await settle(reading.next())).toEqual({ value: 'busy', done: false });
    expect(() => {
      for (let i = 0; i < 10; i += 1) status.next('too fast');
    }).toThrow(expect.objectContaining({ code: 'ACTOR_ASSERTION' }));
    status.end();
    const rest: string[] = [];
    await settle(
      (async () => {
        for await (const value of reading) rest.push(value);
      })(),
    );
    expect(new Set(rest)).toEqual(new Set(['too fast']));
    expect(status.isWaiting).toBe(false);
  });

  test('expectMessage fails with a description if another message or no message arrives', async () => {
    const printer = probe(system, Printer, { withinMs: 50 });
    printer.ref.tell.cancel(1);
    await expect(settle(printer.expectMessage('job'))).rejects.toThrow(
      /expected "job" but received "cancel"/,
    );
    const before = simulation.nowMs;
    await expect(settle(printer.expectMessage('job'))).rejects.toThrow(/received nothing within 50 ms/);
    expect(simulation.nowMs - before).toBeGreaterThanOrEqual(50);
    await expect(settle(printer.expectMessage('job', { withinMs: 5 }))).rejects.toThrow(
      /nothing within 5 ms/,
    );
  });

  test('expectNoMessage passes only if no message is buffered or arrives', async () => {
    const printer = probe(system, Printer);
    await settle(printer.expectNoMessage());
    expect(simulation.nowMs).toBeGreaterThanOrEqual(100);
    const none = printer.expectNoMessage({ forMs: 1_000 });
    none.catch(() => {});
    printer.ref.tell.cancel(1);
    await expect(settle(none)).rejects.toThrow(/expected no message but received "cancel"/);
    expect(printer.unexpected).toEqual(['cancel']);
    await expect(settle(printer.expectNoMessage())).rejects.toThrow(/"cancel"/);
  });

  test('a probe does not record ignored messages', async () => {
    const printer = probe(system, Printer);
    printer.ignore('cancel');
    printer.ref.tell.cancel(1);
    await settle(printer.expectNoMessage());
  });

  test('expectTerminated succeeds exactly once for each stop of a watched actor', async () => {
    const printer = probe(system, Printer);
    const ref = system.spawn(office);
    printer.watch(ref);
    await expect(settle(printer.expectTerminated(ref, { withinMs: 20 }))).rejects.toThrow(/within 20 ms/);
    await settle(system.stopActor(ref));
    await settle(printer.expectTerminated(ref));
    await expect(settle(printer.expectTerminated(ref, { withinMs: 20 }))).rejects.toThrow(/to stop within/);
  });

  test('a probe can be watched and stopped, and later messages become dead letters', async () => {
    const letters = system.deadLetters();
    const [watched, watcher] = [probe(system, Printer), probe(system, Printer)];
    watcher.watch(watched.ref);
    await settle(watched[Symbol.asyncDispose]());
    await settle(watcher.expectTerminated(watched.ref));
    expect(watched.ref.tell.cancel(1)).toBe('no-route');
    expect(await settle(letters.next())).toMatchObject({ value: { reason: 'terminated' } });
  });

  test("a message outside the probe's protocol becomes a dead letter", async () => {
    const letters = system.deadLetters();
    const printer = probe(system, Printer);
    system.send(printer.ref, message('explode'));
    expect(await settle(letters.next())).toMatchObject({ value: { reason: 'unknown-message' } });
  });

  test('messages sent inside probe.speak() have the probe as their sender', async () => {
    const [one, other] = [probe(system, Printer, { name: 'one' }), probe(system, Printer)];
    one.speak(() => other.ref.tell.cancel(7));
    other.ref.tell.cancel(8);
    expect((await settle(other.expectMessage('cancel'))).sender?.path).toBe('one');
    expect((await settle(other.expectMessage('cancel'))).sender).toBeUndefined();
  });

  test('a probe rejects messages beyond 10,000', async () => {
    const printer = probe(system, Printer);
    for (let count = 1; count < 10_000; count += 1) printer.ref.tell.cancel(0);
    expect(printer.ref.tell.cancel(1)).toBe('accepted');
    expect(printer.ref.tell.cancel(2)).toBe('rejected');
    await expect(settle(printer.ref.ask.job({ pages: 1 }))).rejects.toMatchObject({
      code: 'ACTOR_MAILBOX_FULL',
    });
  });
});
