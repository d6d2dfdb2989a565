import { type Actor, actor, ask, pool, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { TestSystem } from '../test-system.ts';
import { SimulatedThreads } from './simulated-threads.ts';

const Echo = protocol('echo', { echo: ask<unknown, unknown>() });
const echo = actor(Echo, { module: 'file:///echo.js', on: { echo: (_ctx, value) => value } });

function start() {
  const world = new TestSystem();
  const threads = new SimulatedThreads(world.simulation.runtime('thread'), echo as unknown as Actor);
  Object.assign(world.runtime, { threads });
  return { world, threads, ref: world.system.spawn(pool(echo, { threads: 1, policy: 'random' })) };
}

test('a message that is posted again after its thread was lost has its original content', async () => {
  const { world, threads, ref } = start();
  await world.value(ref.ask.echo(0));
  await world.advance(10);
  const payload = { bytes: Buffer.of(1), list: [1] };
  const answer = ref.ask.echo(payload);
  payload.bytes[0] = 2;
  payload.list.push(2);
  threads.lose('out of memory');
  expect(await world.value(answer)).toEqual({ bytes: Buffer.of(1), list: [1] });
});

test('a class instance with a toJSON method arrives in a thread as the result of toJSON', async () => {
  class Money {
    readonly currency = 'EUR';
    readonly #cents = 5;
    toJSON(): object {
      return { currency: this.currency, cents: this.#cents };
    }
  }
  class Tags extends Set<string> {
    toJSON(): string {
      return [...this].join();
    }
  }
  const { world, ref } = start();
  const arrived = await world.value(ref.ask.echo([new Money(), new Tags(['a', 'b'])]));
  expect(arrived).toEqual([{ currency: 'EUR', cents: 5 }, 'a,b']);
});

test("the error for sending a function to a thread doesn't quote the function's source", async () => {
  const { world, ref } = start();
  const { message } = (await world.error(ref.ask.echo({ run: () => 'secret' }))) as Error;
  expect(message).toContain("payload.run can't be sent to another thread: it is a function");
  expect(message).not.toContain('secret');
});

test('a thread rejects what another node would, although Node.js can clone it', async () => {
  const { world, ref } = start();
  const loop: unknown[] = [];
  loop.push(loop);
  const cases = [
    [new Blob(['abc']), 'payload.part'],
    [new Headers({ a: 'b' }), 'payload.part'],
    [loop, 'payload.part[0]'],
  ] as const;
  for (const [part, path] of cases)
    expect(await world.error(ref.ask.echo({ part }))).toMatchObject({
      code: 'ACTOR_NOT_SERIALIZABLE',
      details: { path },
    });
  expect(await world.value(ref.ask.echo([new URL('http://127.0.0.1/a')]))).toEqual(['http://127.0.0.1/a']);
});
