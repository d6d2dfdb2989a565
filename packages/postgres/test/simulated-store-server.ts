// A simulated server for entity states that can be copied. It logs every change, and a copy replays that log.

import {
  ActorError,
  type MemoryStateStore,
  memoryStateStore,
  type Runtime,
  type StateStore,
} from '@actor/core';
import { pause, type StoreIdentity } from '@actor/core/plugin';

type Call<T = unknown> = (store: MemoryStateStore) => Promise<T>;

const downError = (): ActorError =>
  new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database is down.', { outcome: 'none' });

export class SimulatedStoreServer {
  /** `down` rejects all calls, and `hung` never answers them. */
  status: 'up' | 'down' | 'hung' = 'up';
  /** Saves with this version fail as if the server were down. */
  postponedVersion: number | undefined;
  /** The numbers of calls that this server has received. */
  readonly counts = { identify: 0, write: 0 };
  readonly #id: string;
  readonly #name: string;
  readonly #history: string;
  readonly #changes: Call[];
  readonly #store = memoryStateStore()();
  readonly #started: Promise<void>;
  #starts = 1;

  constructor(name: string, { id = name, history = name, changes = [] as Call[] } = {}) {
    [this.#name, this.#id, this.#history, this.#changes] = [name, id, history, [...changes]];
    this.#started = (async () => {
      await this.#store.start();
      for (const change of changes) await change(this.#store).catch(() => {});
    })();
  }

  /** Returns a promoted standby that has everything so far, or a copy of the server's files, which keeps the history. */
  copy(name: string, kind: 'standby' | 'files' = 'standby'): SimulatedStoreServer {
    const history = kind === 'files' ? this.#history : name;
    return new SimulatedStoreServer(name, { id: this.#id, history, changes: [...this.#changes] });
  }

  /** Starts the server again, with all of its data. */
  restart(): void {
    this.#starts += 1;
    this.status = 'up';
  }

  get #identity(): StoreIdentity {
    const description = `the database "${this.#name}"`;
    return { id: this.#id, description, history: this.#history, instance: `${this.#name}/${this.#starts}` };
  }

  /** Returns a store whose calls go to the server that `resolve` returns when they arrive, as through a pooler. */
  static connect(runtime: Runtime, resolve: () => SimulatedStoreServer): StateStore {
    async function send<T>(call: (server: SimulatedStoreServer) => Promise<T>): Promise<T> {
      await pause(runtime, 1 + 3 * runtime.random());
      const server = resolve();
      await server.#started;
      if (server.status === 'hung') await new Promise(() => {});
      if (server.status === 'down') throw downError();
      try {
        return await call(server);
      } finally {
        await pause(runtime, 1 + 3 * runtime.random());
      }
    }
    const read = <T>(call: Call<T>): Promise<T> => send((server) => call(server.#store));
    const change = <T>(call: Call<T>, isWrite = true): Promise<T> =>
      send((server) => {
        server.#changes.push(call);
        if (isWrite) server.counts.write += 1;
        return call(server.#store);
      });
    const close = (): Promise<void> => Promise.resolve();
    return {
      scope: 'cluster',
      valueMaxBytes: resolve().#store.valueMaxBytes,
      start: close,
      stop: close,
      [Symbol.asyncDispose]: close,
      identify() {
        resolve().counts.identify += 1;
        return send(async (server) => server.#identity);
      },
      load: (key, epoch) => change((store) => store.load(key, epoch), false),
      read: (key) => read((store) => store.read(key)),
      save: (...all) =>
        all[2].version === resolve().postponedVersion
          ? Promise.reject(downError())
          : change((store) => store.save(...all)),
      append: (...all) => change((store) => store.append(...all)),
      delete: (...all) => change((store) => store.delete(...all)),
      index: {
        keys: (...all) => read(({ index }) => index.keys(...all)),
        find: (...all) => read(({ index }) => index.find(...all)),
        count: (...all) => read(({ index }) => index.count(...all)),
        countKeys: (...all) => read(({ index }) => index.countKeys(...all)),
        due: (...all) => read(({ index }) => index.due(...all)),
        tally: (...all) => read(({ index }) => index.tally(...all)),
        putRow: (...all) => change(({ index }) => index.putRow(...all)),
        putTimes: (...all) => change(({ index }) => index.putTimes(...all)),
      },
      queue: {
        read: (...all) => read(({ queue }) => queue.read(...all)),
        heads: (...all) => read(({ queue }) => queue.heads(...all)),
        count: (...all) => read(({ queue }) => queue.count(...all)),
        update: (...all) => change(({ queue }) => queue.update(...all)),
      },
      items: {
        get: (...all) => read(({ items }) => items.get(...all)),
        range: (...all) => read(({ items }) => items.range(...all)),
        clear: (...all) => change(({ items }) => items.clear(...all)),
      },
    };
  }
}
