// The store under the table, with what a database server adds to it: outages, backups, and a view of all its bytes.
import { ActorError, type StateStore, type StateStoreFactory } from '@actor/core';
import { type FakePostgres, fakePostgres, type FakeStatement } from '@actor/testkit';
import { openStore } from '../../../../packages/testkit/src/opened-stores.ts';
import { createSharedStore } from '../../../../packages/testkit/src/shared-store.ts';
import { describeWaiting } from '../../../../packages/testkit/src/waiting-messages.ts';
import type { World } from './row.ts';

export const storeNames = ['test store', 'fakePostgres'] as const;
export type StoreName = (typeof storeNames)[number];

/** A load counts as a write, because it raises the key's fence. */
const methods = {
  store: { writes: ['load', 'save', 'append', 'delete'], reads: ['read'] },
  index: { writes: ['putRow', 'putTimes'], reads: ['keys', 'find', 'count', 'countKeys', 'due', 'tally'] },
  queue: { writes: ['update'], reads: ['read', 'heads', 'count'] },
  items: { writes: ['clear'], reads: ['get', 'range'] },
};
type Part = keyof typeof methods;
type Method = (...args: unknown[]) => Promise<unknown>;

/** The store is deterministic, so a replay of its writes copies it exactly, with its fences and sequence numbers. */
interface Backup {
  readonly writes: readonly { readonly part: Part; readonly method: string; readonly args: unknown[] }[];
  readonly statements: readonly FakeStatement[];
}

const everything = { limit: Number.MAX_SAFE_INTEGER, maxBytes: Number.MAX_SAFE_INTEGER };
const allItems = { from: new Uint8Array(), to: new Uint8Array(64).fill(255) };
const toText = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('latin1');

export class Database {
  readonly name: StoreName;
  readonly factory: StateStoreFactory;
  isDown = false;
  readonly #store: StateStore;
  readonly #postgres: FakePostgres | undefined;
  readonly #writes: Backup['writes'][number][] = [];
  #restoredStatements: readonly FakeStatement[] = [];

  /** Returns a database that is empty, or has the data of a backup. */
  static async create(name: StoreName, backup?: Backup): Promise<Database> {
    const database = new Database(name);
    await database.#store.start();
    database.#restoredStatements = backup?.statements ?? [];
    // A write that the original rejected is rejected again.
    for (const { part, method, args } of backup?.writes ?? [])
      await database
        .#methodOf(
          part,
          method,
        )(...args)
        .catch(() => {});
    return database;
  }

  private constructor(name: StoreName) {
    this.name = name;
    if (name === 'fakePostgres') {
      this.#postgres = fakePostgres();
      this.factory = this.#postgres.state;
      this.#store = this.factory(undefined as never);
    } else {
      // This is the store that `testCluster` passes to `host`. An import and a backup need a second one.
      this.#store = createSharedStore();
      this.factory = ({ runtime }) => openStore(runtime, this.#store);
    }
    for (const part of Object.keys(methods) as Part[])
      for (const method of [...methods[part].writes, ...methods[part].reads]) this.#intercept(part, method);
  }

  get sql(): ReturnType<World['sql']> {
    const postgres = this.#postgres;
    if (postgres === undefined) throw new Error('The test store runs no SQL. List it in notApplicable.');
    return { onCommit: postgres.onCommit.bind(postgres), committed: this.#statements };
  }

  get #statements(): readonly FakeStatement[] {
    return [...this.#restoredStatements, ...(this.#postgres?.committed ?? [])];
  }

  backUp(): Backup {
    return { writes: [...this.#writes], statements: this.#statements };
  }

  /** Returns a line for each receiver that has undelivered outbox messages. */
  describeWaiting(): Promise<readonly string[]> {
    return describeWaiting(this.#store.queue!);
  }

  /** Returns each entity, item and message as a string with one character for each byte. Events accumulate only until a snapshot. */
  async readRecords(scope?: 'without events'): Promise<readonly string[]> {
    const { queue, items } = this.#store;
    const records: string[] = [];
    const keys = this.#writes.filter(({ method }) => method === 'load').map(({ args }) => args[0] as string);
    for (const key of new Set(keys)) {
      const { value, events, row, times } = await this.#store.read(key);
      const content = [value, ...(scope === undefined ? events : []), times?.wake?.notes]
        .map(toText)
        .join('');
      if (content !== '' || row) records.push(`entity ${key} ${content} ${JSON.stringify(row?.fields)}`);
    }
    for (const { name, value } of (await items!.range(allItems, everything)).items)
      records.push(`item ${toText(name)} ${toText(value)}`);
    for (const { receiver } of await queue!.heads('', Infinity))
      for (const { content } of await queue!.read(receiver, everything))
        records.push(`message ${receiver} ${toText(content)}`);
    return records;
  }

  #intercept(part: Part, method: string): void {
    const original = this.#methodOf(part, method);
    const isWrite = methods[part].writes.includes(method);
    const intercepted: Method = async (...args) => {
      if (this.isDown)
        throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database is down.', { outcome: 'unknown' });
      // The options of a load hold a signal, which may have aborted by the time of a replay.
      if (isWrite) this.#writes.push({ part, method, args: method === 'load' ? args.slice(0, 2) : args });
      return original(...args);
    };
    Reflect.set(this.#objectOf(part), method, intercepted);
  }

  #objectOf(part: Part): object {
    return part === 'store' ? this.#store : this.#store[part]!;
  }

  #methodOf(part: Part, method: string): Method {
    const object = this.#objectOf(part);
    return (Reflect.get(object, method) as Method).bind(object);
  }
}
