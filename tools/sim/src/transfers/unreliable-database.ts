// A simulated database that all nodes share. Its calls take time, and some fail or lose their reply. A write may also
// be applied long after its caller has given up, preferably just after its entity has been loaded again.
import { ActorError, memoryStateStore, type Runtime, type StateStore } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';

/** The fractions of calls that fail once, of writes that are applied late, and of writes that are rejected. */
export interface FaultRates {
  readonly failure: number;
  readonly late: number;
  readonly rejected?: number;
}

export const defaultRates: FaultRates = { failure: 0.02, late: 0.004 };

const latencyMs = 2;
/** The longest delay of a late write. It exceeds the time for which a node retries a write. */
const lateMaxMs = 5_000;

const connectionError = (): ActorError =>
  new ActorError('ACTOR_STORAGE_IO', 'The connection to the simulated database was lost.', {
    outcome: 'unknown',
  });

const rejectionError = (): ActorError =>
  new ActorError('ACTOR_STORAGE_IO', 'The simulated database has rejected the write.', { outcome: 'none' });

export class UnreliableDatabase {
  /** The number of writes that were applied after their caller had given up. */
  appliedLateCount = 0;
  lostReplyCount = 0;
  readonly #store = memoryStateStore()();
  #started: Promise<void> | undefined;
  readonly #clock: Runtime;
  readonly #random: RandomStream;
  readonly #rates: FaultRates;
  /** The write that is still on its way, by key. */
  readonly #lateWrites = new Map<string, () => void>();

  /** @param clock - a runtime that belongs to no node, so that a call outlives the process that made it */
  constructor(clock: Runtime, random: RandomStream, rates = defaultRates) {
    this.#rates = rates;
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Returns one process's view of the database.
   * @param calm - ends the failures when it aborts
   */
  connect(runtime: Runtime, calm: AbortSignal): StateStore {
    const store = this.#store;
    const { queue, items, index } = store;
    const random = this.#random;
    const call = <T>(body: () => Promise<T>): Promise<T> =>
      new Promise((resolve, reject) => {
        const fails = !calm.aborted && random.chance(this.#rates.failure);
        const reply = (settle: () => void): void => void runtime.after(random.exponential(latencyMs), settle);
        const fail = (error: unknown): void => reply(() => reject(error));
        if (fails && random.chance(0.5)) return fail(connectionError());
        if (fails) this.lostReplyCount += 1;
        this.#clock.after(random.exponential(latencyMs), () => {
          body().then((result) => (fails ? fail(connectionError()) : reply(() => resolve(result))), fail);
        });
      });
    /** The fences of the late writes. Their retries fail, so that the outcome stays unknown. */
    const lateFences = new WeakSet<object>();
    const write = (key: string, fence: object, body: () => Promise<void>): Promise<void> => {
      if (!lateFences.has(fence)) {
        const { rejected } = this.#rates;
        if (rejected !== undefined && !calm.aborted && random.chance(rejected))
          return call(() => Promise.reject(rejectionError()));
        if (calm.aborted || this.#lateWrites.has(key) || !random.chance(this.#rates.late)) return call(body);
        lateFences.add(fence);
        this.#delayWrite(key, body);
      }
      return Promise.reject(connectionError());
    };
    const remote = <T extends object>(target: T): T =>
      new Proxy(target, {
        get(_, name) {
          const member: unknown = Reflect.get(target, name);
          if (typeof member !== 'function') return member;
          return (...all: unknown[]) => call(() => member.apply(target, all) as Promise<unknown>);
        },
      });
    return {
      scope: 'cluster',
      valueMaxBytes: store.valueMaxBytes,
      start: () => (this.#started ??= store.start()),
      stop: async () => {},
      [Symbol.asyncDispose]: async () => {},
      load: (key, epoch) =>
        call(() => {
          const land = this.#lateWrites.get(key);
          if (land !== undefined) this.#clock.after(random.exponential(3 * latencyMs), land);
          return store.load(key, epoch);
        }),
      read: (key) => call(() => store.read(key)),
      save(key, value, fence, options) {
        const copy = Uint8Array.from(value);
        return write(key, fence, () => store.save(key, copy, fence, options));
      },
      append(key, event, fence, options) {
        const copy = Uint8Array.from(event);
        return write(key, fence, () => store.append(key, copy, fence, options));
      },
      delete: (key, fence, options) => write(key, fence, () => store.delete(key, fence, options)),
      index: remote(index),
      queue: remote(queue),
      items: remote(items),
    };
  }

  #delayWrite(key: string, body: () => Promise<void>): void {
    const land = (): void => {
      if (this.#lateWrites.get(key) !== land) return;
      this.#lateWrites.delete(key);
      body().then(
        () => (this.appliedLateCount += 1),
        () => {},
      );
    };
    this.#lateWrites.set(key, land);
    this.#clock.after(lateMaxMs, land);
  }
}
