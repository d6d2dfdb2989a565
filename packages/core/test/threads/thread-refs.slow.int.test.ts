import { actor, type ActorRef, type Interceptor, stop } from '@actor/core';
import { type Recipient } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { failure, Listener, newSystem, start, worker } from './thread-fixture.ts';

const unreachable: Recipient = {
  address: 'test://two/x',
  uid: undefined,
  send: () => 'no-route',
  watch() {},
  unwatch() {},
};

const listener = (heard: (text: string, from: string | undefined) => void = () => {}) =>
  actor(Listener, {
    supervise: stop(),
    on: {
      hear: (ctx, text) => heard(text, ctx.sender?.path),
      async question(ctx, what) {
        if (what === 'end') ctx.stop();
        // This asks the sender back, which closes a cycle.
        if (what.startsWith('actor:'))
          return `${String(await ctx.sender?.as(worker.protocol).ask.add({ a: 1, b: 1 }))}`;
        return `${what}, ${ctx.sender?.path}`;
      },
    },
  });

test('a handler in a thread can send tells and asks to refs that it received', async () => {
  const { ref, system } = start();
  const received = new Promise((resolve) => {
    const to = system.spawn(listener((...heard) => resolve(heard)));
    void ref.ask.tellTo(to);
  });
  expect(await received).toEqual(['from workers/1', 'workers/1']);
  expect(await ref.ask.askOf({ ref: system.spawn(listener()), what: 'who' })).toBe('who, workers/1');
});

test('a ref that is sent to a thread and back still reaches the same actor', async () => {
  const system = newSystem();
  const { ref } = start({}, worker, system);
  const other = system.spawn(listener());
  const back = (await ref.ask.echo(other)) as ActorRef<typeof Listener>;
  expect([back.address, back.uid]).toEqual([other.address, other.uid]);
  expect(await back.ask.question('x')).toBe('x, undefined');
});

test('a cycle of asks through a thread rejects immediately with ACTOR_CALL_CYCLE', async () => {
  const { ref, system } = start();
  const error = await failure(ref.ask.askBack(system.spawn(listener(), { name: 'back' })));
  expect(error).toMatchObject({
    code: 'ACTOR_CALL_CYCLE',
    details: { cycle: ['actor://shop/workers/1', 'actor://shop/back', 'actor://shop/workers/1'] },
  });
});

test("a cycle of asks is detected even if the node's address changed after the thread started", async () => {
  const { ref, system } = start();
  const back = system.spawn(listener(), { name: 'back' });
  await ref.ask.add({ a: 1, b: 2 });
  system.attach({ origin: 'test://one', recipient: () => unreachable });
  expect(await failure(ref.ask.askBack(back))).toMatchObject({ code: 'ACTOR_CALL_CYCLE' });
});

test('a handler in a thread can watch another actor, and is notified once when it stops', async () => {
  const { ref, system } = start();
  const watched = system.spawn(listener(), { name: 'watched' });
  await ref.ask.watch(watched);
  await system.stopActor(watched);
  while ((await ref.ask.notes()).length < 2);
  expect(await ref.ask.notes()).toEqual(['first', 'gone: watched']);
});

test('headers reach a handler in a thread, and the messages that it sends inherit them', async () => {
  const seen: unknown[] = [];
  const tracing: Interceptor = {
    send(message, next) {
      seen.push([message.name, message.headers]);
      return next(message.headers ?? { trace: 'abc' });
    },
  };
  const system = newSystem({ interceptors: [tracing] });
  const { ref } = start({}, worker, system);
  expect(await ref.ask.headers()).toEqual({ trace: 'abc' });
  await ref.ask.askOf({ ref: system.spawn(listener()), what: 'x' });
  expect(seen.at(-1)).toEqual(['question', { trace: 'abc' }]);
});

test("the system's interceptors wrap handlers that run in threads", async () => {
  const seen: unknown[] = [];
  const measuring: Interceptor = {
    async handle(message, next) {
      const answer = await next();
      seen.push([message.name, message.protocol, answer]);
      return answer;
    },
  };
  const system = newSystem({ interceptors: [measuring] });
  const { ref } = start({}, worker, system);
  expect(await ref.ask.add({ a: 1, b: 2 })).toBe(3);
  expect(seen).toEqual([['add', 'worker', 3]]);
});

test('a child that is spawned in a thread is reachable by its ref and by its path', async () => {
  const { ref, system } = start();
  const child = (await ref.ask.begin('kim')).as(Listener);
  expect(child.address).toBe('actor://shop/workers/1/kim');
  expect(await child.ask.question('who')).toMatch(/^who, .*workers\/1\/kim, undefined$/);
  expect(await system.ref(Listener, 'workers/1/kim').ask.question('x')).toMatch(/^x, /);
  expect(await failure(system.ref(Listener, 'workers/1/tom').ask.question('x'))).toMatchObject({
    code: 'ACTOR_NO_ROUTE',
  });
});

test('the watcher of a child in a thread is notified when the child stops or its thread is lost', async () => {
  const { ref, system } = start();
  for (const end of ['alone', 'with its thread']) {
    const child = (await ref.ask.begin('kim')).as(Listener);
    const gone = new Promise<void>((resolve) => void system.watch(child, resolve));
    await child.ask.question('are you there');
    if (end === 'alone') child.tell.hear('');
    else await failure(ref.ask.exit(0));
    await gone;
  }
});
