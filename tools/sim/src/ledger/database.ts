// A database that all nodes share and that outlives them. Each call takes a few milliseconds in each direction, so a crash can lose the
// request or only the response.
import {
  ActorError,
  type MemoryStateStore,
  memoryStateStore,
  type Runtime,
  type StateStore,
} from '@actor/core';
import { pause } from '@actor/core/plugin';

/** The nodes of release 4187d223 ask a store whether it is upgraded. */
const upgradedQueue = { isEnabled: () => Promise.resolve(true), enable: () => Promise.resolve() };
const upgradedIndex = {
  isUpgraded: () => Promise.resolve(true),
  upgrade: () => Promise.resolve({ unnamed: 0 }),
};

export class Database {
  isDown = false;
  readonly #store: MemoryStateStore;
  readonly #name: string;
  readonly #afterWrite: (node: string) => 'lost' | undefined;

  /**
   * @param afterWrite - Called when a node's write has been stored. Returning `'lost'` makes that write
   * report an unknown outcome.
   */
  constructor(name: string, afterWrite: (node: string) => 'lost' | undefined, totalMaxBytes?: number) {
    this.#store = memoryStateStore({ totalMaxBytes })();
    this.#name = name;
    this.#afterWrite = afterWrite;
  }

  /** Returns the number of outbox messages that wait for a receiver. */
  async queued(receiver: string): Promise<number> {
    await this.#store.start();
    return this.#store.queue.count(receiver);
  }

  connect(node: string, runtime: Runtime, hasQueue: boolean): StateStore {
    const store = this.#store;
    const { index, queue, items } = store;
    const travel = (): Promise<void> => pause(runtime, 1 + 3 * runtime.random());
    const remote =
      <A extends unknown[], R>(call: (...given: A) => Promise<R>, isWrite = false) =>
      async (...given: A): Promise<R> => {
        await travel();
        if (this.isDown)
          throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database is down.', { outcome: 'none' });
        const response = await call(...given);
        const isLost = isWrite && this.#afterWrite(node) === 'lost';
        await travel();
        if (isLost)
          throw new ActorError('ACTOR_STORAGE_IO', 'The connection was reset.', { outcome: 'unknown' });
        return response;
      };
    const close = (): Promise<void> => Promise.resolve();
    return {
      scope: 'cluster',
      valueMaxBytes: store.valueMaxBytes,
      start: () => store.start(),
      stop: close,
      [Symbol.asyncDispose]: close,
      identify: remote(async () => ({ id: this.#name, description: `the database "${this.#name}"` })),
      load: remote(store.load.bind(store)),
      read: remote(store.read.bind(store)),
      save: remote(store.save.bind(store), true),
      append: remote(store.append.bind(store), true),
      delete: remote(store.delete.bind(store), true),
      ...(hasQueue && {
        queue: {
          ...upgradedQueue,
          read: remote(queue.read.bind(queue)),
          heads: remote(queue.heads.bind(queue)),
          count: remote(queue.count.bind(queue)),
          update: remote(queue.update.bind(queue), true),
        },
        items,
      }),
      index: {
        ...upgradedIndex,
        keys: remote(index.keys.bind(index)),
        find: remote(index.find.bind(index)),
        count: remote(index.count.bind(index)),
        countKeys: remote(index.countKeys.bind(index)),
        putRow: remote(index.putRow.bind(index)),
        putTimes: remote(index.putTimes.bind(index)),
        due: remote(index.due.bind(index)),
        tally: remote(index.tally.bind(index)),
      },
    };
  }
}
