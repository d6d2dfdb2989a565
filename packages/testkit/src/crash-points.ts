// Repeats a test with a crash just before and just after each write of an entity. Every repetition has the same seed and
// empty stores, so it makes the same writes up to its crash.

import { ActorError } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { StoreInterceptor } from './store-requests.ts';

interface CrashPoint {
  readonly when: 'before' | 'after';
  /** The position of the write among `writes`. */
  readonly index: number;
  /** The writes of the repetition without a crash. */
  readonly writes: readonly string[];
}

const writeNames: Readonly<Record<string, string>> = {
  save: 'save',
  saveWithin: 'transaction',
  append: 'event',
  delete: 'deletion',
  putTimes: 'reminder update',
  update: 'queue update',
};

const never = (): Promise<never> => new Promise(() => {});

/** Returns a text such as "save of account/ada", or undefined for a read and for a record of the cluster itself. */
function describeWrite(method: string, args: readonly unknown[]): string | undefined {
  const key = args[method === 'saveWithin' ? 1 : 0];
  const name = writeNames[method];
  return name !== undefined && String(key).includes('/') ? `${name} of ${String(key)}` : undefined;
}

/** Lists the writes of one repetition, and crashes at one of them. A crashed process gets no reply, and can't write again. */
export class CrashInjector {
  readonly writes: string[] = [];
  /** Where the crash has happened, such as "after write 1 of 2 (save of account/ada)". */
  crash: string | undefined;
  readonly #point: CrashPoint | undefined;
  #kill: (() => void) | undefined;

  constructor(point: CrashPoint | undefined) {
    this.#point = point;
  }

  /** Throws if a crash could interrupt this method of the test's handle. */
  requireIdle(method: string): void {
    if (this.#kill !== undefined)
      throw new ActorError(
        'ACTOR_ASSERTION',
        `Call ${method}() before or after withCrashes(), not during it.`,
      );
  }

  /** Counts the writes while `body` runs, and calls `kill` at the crash point. */
  async during<T>(kill: () => void, body: () => Promise<T>): Promise<T> {
    this.requireIdle('withCrashes');
    this.#kill = kill;
    try {
      return await body();
    } finally {
      this.#kill = undefined;
    }
  }

  interceptorOf(runtime: SimulatedRuntime): StoreInterceptor {
    return (method, args, send) => {
      if (runtime.isDead) return never();
      const write = describeWrite(method, args);
      if (write === undefined || this.#kill === undefined) return send(args);
      const index = this.writes.push(write) - 1;
      const point = this.#point;
      if (index !== point?.index || write !== point.writes[index]) return send(args);
      this.crash = `${point.when} write ${index + 1} of ${point.writes.length} (${write})`;
      this.#kill();
      return point.when === 'before' ? never() : send(args).then(never, never);
    };
  }
}

/** Calls `repeat` once without a crash, and then twice for each of its writes. */
export async function repeatWithCrashes(repeat: (injector: CrashInjector) => Promise<void>): Promise<void> {
  const faultless = new CrashInjector(undefined);
  await repeat(faultless);
  const { writes } = faultless;
  if (writes.length === 0)
    throw new ActorError(
      'ACTOR_ASSERTION',
      'The test checked no crash, because no entity wrote to the store that host() receives or to that of fakePostgres(). Make the calls inside test.withCrashes().',
    );
  for (const [index, write] of writes.entries())
    for (const when of ['before', 'after'] as const) {
      const injector = new CrashInjector({ when, index, writes });
      await repeat(injector);
      if (injector.crash === undefined) throw differentWritesError(index, write, injector.writes[index]);
    }
}

const differentWritesError = (index: number, first: string, repeated = 'missing'): ActorError =>
  new ActorError(
    'ACTOR_NOT_DETERMINISTIC',
    `Write ${index + 1} differs between two repetitions of the test: "${first}", then "${repeated}". Draw ids from crypto.randomUUID() or Math.random(), take the time from ctx, and reset the fakes in beforeEach.`,
  );
