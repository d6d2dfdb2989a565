// Starts a system with a thread pool of the actor in `modules/worker.ts`.
import {
  ActorSystem,
  type ActorSystemOptions,
  type AskOptions,
  pool,
  systemRuntime,
  type ThreadPoolOptions,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { afterEach, vi } from 'vitest';
import { build } from './build-modules.ts';
import { withTimersOf } from '../../../../tools/testing/manual-timers.ts';

export const workerUrl: string = await build('worker');
const loaded = (await import(workerUrl)) as typeof import('./modules/worker.ts');
export const { worker, Listener } = loaded;

const systems: ActorSystem[] = [];
const clocks: Simulation[] = [];
afterEach(async () => {
  await Promise.all([
    ...systems.splice(0).map((system) => system.stop({ deadlineMs: 1_000 })),
    ...clocks.splice(0).map((clock) => clock.advance(5_000)),
  ]);
});

export function newSystem(options: ActorSystemOptions = {}): ActorSystem {
  const system = new ActorSystem({ name: 'shop', askTimeoutMs: 120_000, ...options });
  systems.push(system);
  return system;
}

export function start(options: Partial<ThreadPoolOptions> = {}, actor = worker, system = newSystem()) {
  const wanted = { threads: 1, policy: 'round-robin', ...options } as ThreadPoolOptions;
  return { system, ref: system.spawn(pool(actor, wanted), { name: 'workers', args: 'first' }) };
}

/** Like `start`, but the main thread's deadlines and grace periods pass only when the test advances the clock. */
export function startWithClock(actor = worker) {
  const clock = new Simulation();
  clocks.push(clock);
  return { clock, ...start({}, actor, newSystem({ runtime: withTimersOf(clock, systemRuntime()) })) };
}

export const failure = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    (value) => {
      throw new Error(`Expected a rejection, but the promise resolved with ${String(value)}.`);
    },
    (error: unknown) => error,
  );

/** Returns two flags in shared memory: the handler has started, and the handler may return. */
export const newFlags = (): Int32Array => new Int32Array(new SharedArrayBuffer(8));

export const waitForHandler = (flags: Int32Array): Promise<unknown> =>
  vi.waitUntil(() => Atomics.load(flags, 0) === 1, { timeout: 120_000, interval: 1 });

/** Makes the worker block its thread until `release` is called. Resolves once the handler has started. */
export async function blockWorker(
  ref: ReturnType<typeof start>['ref'],
  options: AskOptions = {},
): Promise<{ readonly answer: Promise<string>; readonly release: () => void }> {
  const flags = newFlags();
  const answer = ref.ask.occupy(flags, options);
  answer.catch(() => {});
  await waitForHandler(flags);
  return { answer, release: () => void Atomics.store(flags, 1, 1) };
}
