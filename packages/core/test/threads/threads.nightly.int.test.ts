import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  actor,
  type ActorRef,
  ask,
  bounded,
  escalate,
  move,
  pool,
  protocol,
  stop,
  type SystemEvent,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import {
  failure,
  Listener,
  newSystem,
  blockWorker,
  start,
  startWithClock,
  worker,
} from './thread-fixture.ts';

describe('an actor in a thread', () => {
  test('an actor in a thread replies and keeps its state', async () => {
    const { ref, system } = start();
    expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
    ref.tell.note('second');
    expect(await ref.ask.notes()).toEqual(['first', 'second']);
    expect(system.stats()).toEqual({ sent: 3, processed: 3, deadLettered: 0, reportedUnknown: 0 });
  });

  test('an actor in a thread gets its payload parsed once, and never gets an invalid one', async () => {
    const { ref, system } = start();
    expect(await ref.ask.increase(1)).toBe(110);
    const error = { code: 'ACTOR_PAYLOAD_INVALID', outcome: 'none' };
    expect(await failure(ref.ask.increase('one' as never))).toMatchObject(error);
    expect(system.stats()).toEqual({ sent: 2, processed: 1, deadLettered: 1, reportedUnknown: 0 });
  });

  test('each message to and from a thread is a separate copy, taken when it was sent', async () => {
    const { ref } = start();
    await ref.ask.notes();
    const texts = ['c', 'a', 'b'];
    const sorted = await Promise.all(Array.from({ length: 20 }, () => ref.ask.sort(texts)));
    expect(new Set(sorted)).toEqual(new Set(['cab']));
    const answers = await Promise.all(
      Array.from({ length: 1_000 }, () => {
        ref.tell.note('more');
        return ref.ask.notes();
      }),
    );
    expect(new Set(answers).size).toBe(1_000);
    expect(answers.map(({ length }) => length)).toEqual(answers.map((_, index) => index + 2));
  });

  test('a payload that throws when it is read fails its ask, and the thread keeps working', async () => {
    const { ref } = start();
    const cause = new Error('no');
    const trap = {
      get x(): never {
        throw cause;
      },
    };
    expect(await failure(ref.ask.echo(trap))).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE', cause });
    expect(await ref.ask.echo('fine')).toBe('fine');
  });

  test('a handler in a thread gets ACTOR_NOT_SERIALIZABLE if the payload of its ask cannot be cloned', async () => {
    const { ref, system } = start();
    const listener = system.spawn(actor(Listener, { on: { hear() {}, question: () => '' } }));
    expect(await failure(ref.ask.askBadly(listener))).toMatchObject({
      code: 'ACTOR_REMOTE',
      details: { remote: { code: 'ACTOR_NOT_SERIALIZABLE' } },
    });
  });

  test('the threads of a pool start before the first message is sent', async () => {
    const system = newSystem();
    const events = system.events();
    start({ threads: 3 }, worker, system);
    const started = new Set<string>();
    for await (const { kind, actor: address } of events)
      if (kind === 'started' && started.add(address).size === 4) break;
    expect([...started].toSorted()).toEqual(
      ['', '/1', '/2', '/3'].map((name) => `actor://shop/workers${name}`),
    );
  });

  test('the threads of a pool run in parallel with each other and with the main thread', async () => {
    const { ref } = start({ threads: 2 });
    const gate = new Int32Array(new SharedArrayBuffer(8));
    const both = Promise.all([ref.ask.waitAt(gate), ref.ask.waitAt(gate)]);
    await expect.poll(() => Atomics.load(gate, 0)).toBe(2);
    Atomics.store(gate, 1, 1);
    Atomics.notify(gate, 1);
    expect(await both).toEqual(['workers/1', 'workers/2']);
  });

  test('dates, maps, sets, bigints and Buffers round-trip through a thread', async () => {
    const { ref } = start();
    const value = {
      at: new Date(5),
      all: new Map([['a', new Set([1n])]]),
      bytes: Buffer.from('abc'),
      none: undefined,
    };
    const echo = (await ref.ask.echo(value)) as typeof value;
    expect(echo).toEqual(value);
    expect(echo.bytes.toString()).toBe('abc');
  });

  test('bytes are copied to a thread, or transferred if they are marked with move()', async () => {
    const { ref } = start();
    const copied = new Uint8Array(1_000_000).fill(1);
    const copy = (await ref.ask.echo(copied)) as Uint8Array;
    expect([copied.length, copy.length, copy[5]]).toEqual([1_000_000, 1_000_000, 1]);
    const moved = new Uint8Array(1_000_000).fill(2);
    const back = (await ref.ask.echo({ image: move(moved) })) as { image: Uint8Array };
    expect([moved.length, back.image.length, back.image[5]]).toEqual([0, 1_000_000, 2]);
  });

  test('a handler in a thread can transfer the bytes of its reply', async () => {
    const { ref } = start();
    const bytes = await ref.ask.moved(1_000_000);
    expect([bytes.length, bytes[5]]).toEqual([1_000_000, 7]);
  });

  test("the memory of a thread's replies is freed by a minor garbage collection", async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
    const { ref } = start();
    // The replies are strings, because the heap belongs to this thread alone and is freed synchronously. They are
    // small enough not to trigger a full collection, which would move some of them to the old generation.
    const text = 'x'.repeat(100_000);
    await ref.ask.echo(text);
    collect();
    const before = process.memoryUsage().heapUsed;
    for (let count = 0; count < 20; count += 1) await ref.ask.echo(text);
    collect({ type: 'minor' });
    expect(process.memoryUsage().heapUsed - before).toBeLessThan(10 * text.length);
  });

  test('a SharedArrayBuffer stays shared with a thread', async () => {
    const { ref } = start();
    const shared = new Uint8Array(new SharedArrayBuffer(4));
    const back = (await ref.ask.echo(shared)) as Uint8Array;
    back[0] = 9;
    expect(shared[0]).toBe(9);
  });

  test('a small view of a large buffer is sent to a thread without the rest of the buffer', async () => {
    const { ref } = start();
    const large = new Uint8Array(64 * 1024 * 1024);
    const back = (await ref.ask.echo(large.subarray(10, 30))) as Uint8Array;
    expect([back.length, back.buffer.byteLength]).toEqual([20, 20]);
  });

  test('an error from a thread keeps its name, code, fields and source location', async () => {
    const { ref } = start();
    const error = await failure(ref.ask.fail('no money'));
    expect(error).toMatchObject({
      code: 'ACTOR_REMOTE',
      message: 'actor://shop/workers/1 failed in "fail": no money',
      cause: { name: 'PaymentError', code: 'E_CARD', card: { last4: '4242' } },
    });
    expect(((error as Error).cause as Error).stack).toMatch(/modules\/worker\.ts:\d+/);
    expect(await ref.ask.notes()).toEqual(['first']);
  });

  test('the failures and restarts of an actor in a thread appear in system.events', async () => {
    const { ref, system } = start();
    const events = system.events();
    await failure(ref.ask.fail('x'));
    const kinds: string[] = [];
    for await (const { kind, actor: address } of events) {
      if (address !== 'actor://shop/workers/1') continue;
      if (kinds.push(kind) === 3) break;
    }
    expect(kinds).toEqual(['started', 'failed', 'restarted']);
  });

  test('a payload or reply that cannot be cloned fails only its own ask to a thread', async () => {
    const { ref } = start();
    const sent = failure(ref.ask.echo(() => {}));
    const others = Promise.all([ref.ask.add({ a: 1, b: 1 }), ref.ask.add({ a: 2, b: 2 })]);
    expect(await sent).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    expect(await others).toEqual([2, 4]);
    expect(await failure(ref.ask.bad())).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    expect(await ref.ask.add({ a: 3, b: 3 })).toBe(6);
  });

  test('an actor in a thread stops with ACTOR_NOT_SERIALIZABLE if its args cannot be cloned', async () => {
    const args = (() => {}) as unknown as string;
    const ref = newSystem().spawn(pool(worker, { threads: 1, policy: 'random' }), { args });
    expect(await failure(ref.ask.notes())).toMatchObject({
      code: 'ACTOR_TERMINATED',
      cause: { code: 'ACTOR_NOT_SERIALIZABLE' },
    });
  });

  test('an actor in a thread can stash many messages and reply to them later', async () => {
    const { ref } = start();
    const asked = Array.from({ length: 100 }, (_, at) => ref.ask.stash(`${at}`));
    await ref.ask.unstash();
    expect(await Promise.all(asked)).toEqual(Array.from({ length: 100 }, (_, at) => `${at}`));
  });

  test('an actor in a thread can set timers', async () => {
    const { ref } = start();
    await ref.ask.later();
    while ((await ref.ask.notes()).length < 2);
    expect(await ref.ask.notes()).toEqual(['first', 'later']);
  });

  test('an actor in a thread serves streams at the pace of the consumer', async () => {
    const { ref } = start();
    const numbers: number[] = [];
    for await (const number of ref.stream.count(100, { aheadMax: 3 })) numbers.push(number);
    expect(numbers).toEqual(Array.from({ length: 100 }, (_, at) => at + 1));
    for await (const number of ref.stream.count(1_000_000)) if (number === 5) break;
    expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  });
});

describe('the mailbox of an actor in a thread', () => {
  const withMailbox = (mailbox: ReturnType<typeof bounded>) =>
    actor(worker.protocol, { ...worker.definition, mailbox });

  test('the mailbox capacity includes the messages that are queued in the thread', async () => {
    const { ref } = start({}, withMailbox(bounded(3, 'reject')));
    const { answer, release } = await blockWorker(ref);
    const results = [1, 2, 3, 4, 5].map((number) => ref.tell.note(`${number}`));
    expect(results).toEqual(['accepted', 'accepted', 'accepted', 'rejected', 'rejected']);
    release();
    await answer;
    expect(await ref.ask.notes()).toEqual(['first', '1', '2', '3']);
  });

  test('a drop-oldest mailbox of an actor in a thread drops its oldest messages', async () => {
    const { ref, system } = start({}, withMailbox(bounded(2, 'drop-oldest')));
    const letters = system.deadLetters();
    const { answer, release } = await blockWorker(ref);
    for (const number of [1, 2, 3, 4]) ref.tell.note(`${number}`);
    release();
    await answer;
    const dropped: unknown[] = [];
    for await (const { message } of letters) if (dropped.push(message.payload) === 2) break;
    expect(dropped).toEqual(['1', '2']);
  });
});

describe('stopping an actor in a thread', () => {
  test('an actor in a thread stops after its current message, and its pool stops with it', async () => {
    const { ref, system } = start();
    const gone = new Promise<void>((resolve) => void system.watch(ref, resolve));
    const last = ref.ask.compute(50);
    ref.tell.end();
    expect(await last).toBe('workers/1');
    await gone;
    expect(ref.tell.note('x')).toBe('no-route');
  });

  test('an actor in a thread and its pool stop with the reason system-stopped', async () => {
    const { ref, system } = startWithClock();
    await ref.ask.add({ a: 1, b: 2 });
    const events: SystemEvent[] = [];
    const reading = (async () => {
      for await (const event of system.events()) events.push(event);
    })();
    await system.stop();
    await reading;
    const reasons = events.map((event) => event.kind === 'stopped' && event.reason.kind);
    expect(reasons).toEqual(['system-stopped', 'system-stopped']);
  });

  test('messages that are queued for a thread become dead letters when the system stops', async () => {
    const { ref, system } = startWithClock();
    const { answer, release } = await blockWorker(ref);
    const waiting = [1, 2, 3].map(() => failure(ref.ask.add({ a: 1, b: 2 })));
    const stopped = system.stop();
    await new Promise((resolve) => void setImmediate(resolve));
    release();
    await stopped;
    expect(await answer).toBe('workers/1');
    for (const error of await Promise.all(waiting))
      expect(error).toMatchObject({ code: 'ACTOR_TERMINATED', outcome: 'none' });
    expect(system.stats()).toEqual({ sent: 4, processed: 1, deadLettered: 3, reportedUnknown: 0 });
  });

  test('system.stop terminates a thread whose handler keeps blocking', async () => {
    const { ref, system } = start();
    const { answer } = await blockWorker(ref);
    await system.stop();
    expect(await failure(answer)).toMatchObject({ code: 'ACTOR_STOP_TIMEOUT' });
    expect(system.stats()).toEqual({ sent: 1, processed: 0, deadLettered: 0, reportedUnknown: 1 });
  });
});

describe('the supervision of an actor in a thread', () => {
  test('a supervision directive passed to spawn applies to an actor in a thread', async () => {
    const system = newSystem();
    const ref = system.spawn(pool(worker, { threads: 1, policy: 'random' }), {
      supervise: stop(),
      args: 'x',
    });
    const gone = new Promise<void>((resolve) => void system.watch(ref, resolve));
    await failure(ref.ask.fail('for good'));
    await gone;
    expect(await failure(ref.ask.notes())).toMatchObject({
      code: 'ACTOR_TERMINATED',
      message: expect.stringContaining('because it failed: for good') as string,
    });
  });

  test('spawn rejects a supervision function for an actor in a thread', () => {
    const spawn = () =>
      newSystem().spawn(pool(worker, { threads: 1, policy: 'random' }), {
        supervise: () => stop(),
        args: 'x',
      });
    expect(spawn).toThrow("Set it in the actor's definition");
  });

  test('an actor in a thread can escalate a failure to its parent', async () => {
    const system = newSystem();
    const parent = actor(protocol('parent', { begin: ask<void, ActorRef>() }), {
      supervise: stop(),
      on: {
        begin: (ctx) =>
          ctx.spawn(pool(worker, { threads: 1, policy: 'random' }), { args: 'x', supervise: escalate() }),
      },
    });
    const top = system.spawn(parent);
    const child = (await top.ask.begin()).as(worker.protocol);
    const gone = new Promise<void>((resolve) => void system.watch(top, resolve));
    child.tell.note('x');
    await failure(child.ask.fail('too much'));
    await gone;
  });
});
