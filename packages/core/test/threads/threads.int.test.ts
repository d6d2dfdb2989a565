// @module-tag long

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
import { failure, Listener, newSystem, occupied, start, worker } from './world.ts';

describe('an actor in a thread', () => {
  test('answers, and keeps its state', async () => {
    const { ref, system } = start();
    expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
    ref.tell.note('second');
    expect(await ref.ask.notes()).toEqual(['first', 'second']);
    expect(system.stats()).toEqual({ sent: 3, processed: 3, deadLettered: 0, reportedUnknown: 0 });
  });

  test('gets what its schema makes of a payload, once, and nothing that the schema refuses', async () => {
    const { ref, system } = start();
    expect(await ref.ask.increase(1)).toBe(110);
    const error = { code: 'ACTOR_PAYLOAD_INVALID', outcome: 'none' };
    expect(await failure(ref.ask.increase('one' as never))).toMatchObject(error);
    expect(system.stats()).toEqual({ sent: 2, processed: 1, deadLettered: 1, reportedUnknown: 0 });
  });

  test('gets and gives copies, each message its own, as things were when it was sent', async () => {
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

  test('is not reached by a payload that throws when it is read, and goes on', async () => {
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

  test('learns that what it asks with can not leave its thread', async () => {
    const { ref, system } = start();
    const listener = system.spawn(actor(Listener, { on: { hear() {}, question: () => '' } }));
    expect(await failure(ref.ask.askBadly(listener))).toMatchObject({
      code: 'ACTOR_REMOTE',
      details: { remote: { code: 'ACTOR_NOT_SERIALIZABLE' } },
    });
  });

  test('starts with its pool, before anybody asks it', async () => {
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

  test('runs beside the others of its pool, and beside the node', async () => {
    const { ref } = start({ threads: 2 });
    const first = await Promise.all([ref.ask.compute(1), ref.ask.compute(1)]);
    expect(first).toEqual(['workers/1', 'workers/2']);
    const beginMs = performance.now();
    let turns = 0;
    const beat = setInterval(() => (turns += 1), 10);
    await Promise.all([ref.ask.compute(300), ref.ask.compute(300)]);
    clearInterval(beat);
    // On a machine with one free core they would take 600 ms.
    expect(performance.now() - beginMs).toBeLessThan(590);
    expect(turns).toBeGreaterThan(5);
  });

  test('gets and gives values as they are', async () => {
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

  test('gets a copy of bytes, or the bytes themselves when they are moved', async () => {
    const { ref } = start();
    const copied = new Uint8Array(1_000_000).fill(1);
    const copy = (await ref.ask.echo(copied)) as Uint8Array;
    expect([copied.length, copy.length, copy[5]]).toEqual([1_000_000, 1_000_000, 1]);
    const moved = new Uint8Array(1_000_000).fill(2);
    const back = (await ref.ask.echo({ image: move(moved) })) as { image: Uint8Array };
    expect([moved.length, back.image.length, back.image[5]]).toEqual([0, 1_000_000, 2]);
  });

  test('moves the bytes of its answer', async () => {
    const { ref } = start();
    const bytes = await ref.ask.moved(1_000_000);
    expect([bytes.length, bytes[5]]).toEqual([1_000_000, 7]);
  });

  test('gives answers whose memory is free as soon as nobody has them', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
    const { ref } = start();
    const bytes = new Uint8Array(1_000_000);
    await ref.ask.echo(bytes);
    collect();
    const before = process.memoryUsage().arrayBuffers;
    for (let count = 0; count < 20; count += 1) await ref.ask.echo(bytes);
    collect({ type: 'minor' });
    // The memory itself is freed beside the program.
    await ref.ask.compute(50);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(10_000_000);
  });

  test('shares what lies in shared memory', async () => {
    const { ref } = start();
    const shared = new Uint8Array(new SharedArrayBuffer(4));
    const back = (await ref.ask.echo(shared)) as Uint8Array;
    back[0] = 9;
    expect(shared[0]).toBe(9);
  });

  test('gets a small part of a large memory without the rest', async () => {
    const { ref } = start();
    const large = new Uint8Array(64 * 1024 * 1024);
    const back = (await ref.ask.echo(large.subarray(10, 30))) as Uint8Array;
    expect([back.length, back.buffer.byteLength]).toEqual([20, 20]);
  });

  test('fails as others do: the error has its name, code, fields, and the line of its source', async () => {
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

  test('tells its failures and restarts as events of the system', async () => {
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

  test('refuses what can not be copied, here and there, and goes on', async () => {
    const { ref } = start();
    const sent = failure(ref.ask.echo(() => {}));
    const others = Promise.all([ref.ask.add({ a: 1, b: 1 }), ref.ask.add({ a: 2, b: 2 })]);
    expect(await sent).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    expect(await others).toEqual([2, 4]);
    expect(await failure(ref.ask.bad())).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
    expect(await ref.ask.add({ a: 3, b: 3 })).toBe(6);
  });

  test('says so when its args can not be copied', async () => {
    const args = (() => {}) as unknown as string;
    const ref = newSystem().spawn(pool(worker, { threads: 1, policy: 'random' }), { args });
    expect(await failure(ref.ask.notes())).toMatchObject({
      code: 'ACTOR_TERMINATED',
      cause: { code: 'ACTOR_NOT_SERIALIZABLE' },
    });
  });

  test('puts messages aside, however many, and answers them later', async () => {
    const { ref } = start();
    const asked = Array.from({ length: 100 }, (_, at) => ref.ask.stash(`${at}`));
    await ref.ask.unstash();
    expect(await Promise.all(asked)).toEqual(Array.from({ length: 100 }, (_, at) => `${at}`));
  });

  test('has timers', async () => {
    const { ref } = start();
    await ref.ask.later();
    while ((await ref.ask.notes()).length < 2);
    expect(await ref.ask.notes()).toEqual(['first', 'later']);
  });

  test('serves streams at the pace of whoever reads them', async () => {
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

  test('has its bound, with what waits in the thread', async () => {
    const { ref } = start({}, withMailbox(bounded(3, 'reject')));
    const { answer } = await occupied(ref, 100);
    const results = [1, 2, 3, 4, 5].map((number) => ref.tell.note(`${number}`));
    expect(results).toEqual(['accepted', 'accepted', 'accepted', 'rejected', 'rejected']);
    await answer;
    expect(await ref.ask.notes()).toEqual(['first', '1', '2', '3']);
  });

  test('drops the oldest where it is told to', async () => {
    const { ref, system } = start({}, withMailbox(bounded(2, 'drop-oldest')));
    const letters = system.deadLetters();
    const { answer } = await occupied(ref, 100);
    for (const number of [1, 2, 3, 4]) ref.tell.note(`${number}`);
    await answer;
    const dropped: unknown[] = [];
    for await (const { message } of letters) if (dropped.push(message.payload) === 2) break;
    expect(dropped).toEqual(['1', '2']);
  });
});

describe('the end of an actor in a thread', () => {
  test('comes after the message that it handles, and stops the pool', async () => {
    const { ref, system } = start();
    const gone = new Promise<void>((resolve) => void system.watch(ref, resolve));
    const last = ref.ask.compute(50);
    ref.tell.end();
    expect(await last).toBe('workers/1');
    await gone;
    expect(ref.tell.note('x')).toBe('no-route');
  });

  test('runs onStop with the reason, in the thread', async () => {
    const system = newSystem();
    const { ref } = start({}, worker, system);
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

  test('accounts for what waits', async () => {
    const { ref, system } = start();
    const { answer } = await occupied(ref, 50);
    const waiting = [1, 2, 3].map(() => failure(ref.ask.add({ a: 1, b: 2 })));
    await system.stop();
    expect(await answer).toBe('workers/1');
    for (const error of await Promise.all(waiting))
      expect(error).toMatchObject({ code: 'ACTOR_TERMINATED', outcome: 'none' });
    expect(system.stats()).toEqual({ sent: 4, processed: 1, deadLettered: 3, reportedUnknown: 0 });
  });

  test('cuts off a handler that computes on', async () => {
    const { ref, system } = start();
    const { answer } = await occupied(ref, 60_000);
    await system.stop();
    expect(await failure(answer)).toMatchObject({ code: 'ACTOR_STOP_TIMEOUT' });
    expect(system.stats()).toEqual({ sent: 1, processed: 0, deadLettered: 0, reportedUnknown: 1 });
  });
});

describe('the supervision of an actor in a thread', () => {
  test('is that of its definition, or a directive that it is spawned with', async () => {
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
      message: expect.stringContaining('as it failed: for good') as string,
    });
  });

  test('can not be a function that it is spawned with', () => {
    const spawn = () =>
      newSystem().spawn(pool(worker, { threads: 1, policy: 'random' }), {
        supervise: () => stop(),
        args: 'x',
      });
    expect(spawn).toThrow('write the function beside its `on`');
  });

  test('lets an actor escalate', async () => {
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
