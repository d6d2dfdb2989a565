// Tests `handlerTimeoutMs` of a plain actor, which has no transaction to roll back.

import { expect, test, vi } from 'vitest';
import {
  actor,
  ActorSystem,
  ask,
  protocol,
  restart,
  resume,
  stop,
  type Supervision,
  tell,
} from '../src/index.ts';
import { Simulation } from '../src/testkit/index.ts';

const Counter = protocol('counter', {
  slow: ask(),
  slowTimer: tell(),
  add: tell(),
  read: ask<void, number>(),
});

function spawnCounter(supervise?: Supervision) {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('one');
  const system = new ActorSystem({ runtime });
  const seen = { starts: 0 };
  const addLate = (ctx: { state: { n: number } }): Promise<void> =>
    new Promise<void>((resolve) => runtime.after(2_000, resolve)).then(() => void (ctx.state.n += 100));
  const counter = actor(Counter, {
    state: () => ({ n: 0 }),
    handlerTimeoutMs: 1_000,
    supervise,
    onStart: () => void (seen.starts += 1),
    on: {
      slow: addLate,
      slowTimer: (ctx) => void ctx.after(1, () => addLate(ctx)),
      add: (ctx) => void (ctx.state.n += 1),
      read: (ctx) => ctx.state.n,
    },
  });
  return { simulation, runtime, seen, ref: system.spawn(counter) };
}

test.each([
  ['the default supervision', undefined],
  ['restart()', restart()],
  ['resume()', resume()],
])('with %s, the actor restarts once, and the late handler has only the old state', async (_, supervise) => {
  const { simulation, ref, seen } = spawnCounter(supervise);
  const slow = ref.ask.slow();
  ref.tell.add();
  await expect(simulation.settle(slow)).rejects.toMatchObject({
    code: 'ACTOR_REMOTE',
    cause: { code: 'ACTOR_HANDLER_TIMEOUT' },
  });
  await simulation.advance(10_000);
  expect([await simulation.settle(ref.ask.read()), seen.starts]).toEqual([1, 2]);
});

test('a timer callback that misses the deadline is supervised', async () => {
  const { simulation, ref } = spawnCounter(stop());
  ref.tell.slowTimer();
  await simulation.advance(1_500);
  await expect(simulation.settle(ref.ask.read())).rejects.toThrow('did not finish within 1000 ms');
});

test('a synchronous handler sets no timer', async () => {
  const { simulation, runtime, ref } = spawnCounter();
  const after = vi.spyOn(runtime, 'after');
  ref.tell.add();
  await simulation.advance(10);
  expect(after).not.toHaveBeenCalled();
});
