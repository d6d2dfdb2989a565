// Tests Node's own runtime and the simulation under the fake timers that an application's tests may use.
import { mock } from 'node:test';
import { ActorSystem, actor, ask, protocol } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';

const silent = actor(protocol('silent', { wait: ask() }), {
  on: { wait: (ctx) => ctx.stash() },
});

test('an ask times out under fake timers that were installed after the system was created', async () => {
  const system = new ActorSystem();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(async () => {
    vi.useRealTimers();
    await system.stop();
  });
  const asked = system.spawn(silent).ask.wait(undefined, { timeoutMs: 3_600_000 });
  const failure = asked.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(await failure).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
});

const fakeTimers = {
  Vitest: () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'setImmediate', 'queueMicrotask', 'Date', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
  },
  Node: () => {
    mock.timers.enable();
    onTestFinished(() => mock.timers.reset());
  },
};

test.each([
  ['Vitest', 'before'],
  ['Vitest', 'after'],
  ['Node', 'before'],
  ['Node', 'after'],
] as const)(
  'a simulation runs under the fake timers of %s, installed %s its import',
  async (runner, when) => {
    vi.resetModules();
    if (when === 'before') fakeTimers[runner]();
    const { Simulation } = await import('../src/testkit/simulation.ts');
    if (when === 'after') fakeTimers[runner]();
    const simulation = new Simulation();
    const runtime = simulation.runtime('one');
    await simulation.settle(
      new Promise<void>((resolve) => runtime.after(10, () => runtime.microtask(resolve))),
    );
    expect(simulation.nowMs).toBe(10);
  },
);
