// The harness of `stateQueueSuite` and `stateItemsSuite`. It simulates the owner that writes messages and items, and
// advances the fixture's time until each call has settled.

import { strict as assert } from 'node:assert';

import type { Item, ItemChange, ItemPageOptions, ItemRange, StateItems } from '../../storage/state-items.ts';
import type { NewMessage, QueuedMessage, QueueReadOptions, StateQueue } from '../../storage/state-queue.ts';
import type { Fence, StateStore } from '../../storage/state-store.ts';
import type { WriteChanges } from '../../storage/write-changes.ts';
import type { Case } from '../case.ts';
import { type CaseDefinition, createCases } from '../case-definition.ts';
import { decodeUtf8, encodeUtf8, StorageHarness } from './storage-harness.ts';
import type { StateIndexFeatures, StateIndexFixture } from './state-index-harness.ts';

export type ChangesCase = CaseDefinition<ChangesHarness, keyof StateIndexFeatures>;

/** Returns a test message from `k/sender` to `k/1`, whose content is its id as JSON. */
export const newMessage = (id: string, fields: Partial<NewMessage> = {}): NewMessage => ({
  id,
  receiver: 'k/1',
  sender: 'k/sender',
  sentMs: 1_800_000_000_123,
  content: encodeUtf8(JSON.stringify(id)),
  ...fields,
});

/** Returns a change that stores a text under a name, or deletes the item if there is no text. */
export const itemChange = (name: string, value?: string): ItemChange => ({
  name: encodeUtf8(name),
  value: value === undefined ? undefined : encodeUtf8(value),
});

export const createWriteChanges = (part: Partial<WriteChanges>): WriteChanges => ({
  send: [],
  consume: [],
  items: [],
  ...part,
});

export const fullItemRange: ItemRange = { from: Uint8Array.of(0), to: new Uint8Array(401).fill(255) };
export const largestPageOptions = { limit: 1_000, maxBytes: 1_000_000 };

const formatItems = (items: readonly Item[]): string =>
  items.map(({ name, value }) => `${decodeUtf8(name)}=${decodeUtf8(value)}`).join(' ');

/** Writes to a store as the owner of all keys in one epoch. It loads each key before the first write. */
export class ChangeWriter {
  readonly store: StateStore;
  readonly queue: StateQueue;
  readonly items: StateItems;
  readonly #fixture: StateIndexFixture;
  readonly #epoch: number;
  readonly #versions = new Map<string, number>();

  constructor(fixture: StateIndexFixture, store: StateStore, epoch: number) {
    const { queue, items } = store;
    assert.ok(queue !== undefined && items !== undefined, 'the store must have both a queue and items');
    this.store = store;
    this.#fixture = fixture;
    this.#epoch = epoch;
    this.queue = {
      read: (...args) => fixture.settle(queue.read(...args)),
      heads: (...args) => fixture.settle(queue.heads(...args)),
      count: (...args) => fixture.settle(queue.count(...args)),
      update: (...args) => fixture.settle(queue.update(...args)),
    };
    this.items = {
      get: (...args) => fixture.settle(items.get(...args)),
      range: (...args) => fixture.settle(items.range(...args)),
      clear: (...args) => fixture.settle(items.clear(...args)),
    };
  }

  /** Loads a key and returns its version. */
  async load(key: string): Promise<number> {
    const { version } = (await this.#fixture.settle(this.store.load(key, this.#epoch))).fence;
    this.#versions.set(key, version);
    return version;
  }

  async write(key: string, write: (fence: Fence) => Promise<void>): Promise<Fence> {
    const fence = { epoch: this.#epoch, version: (this.#versions.get(key) ?? (await this.load(key))) + 1 };
    await this.#fixture.settle(write(fence));
    this.#versions.set(key, fence.version);
    return fence;
  }

  /** Saves or appends with changes. Like the cluster, it gives each write a different value. */
  commit(key: string, part: Partial<WriteChanges>, method: 'save' | 'append' = 'save'): Promise<Fence> {
    return this.write(key, (fence) =>
      this.store[method](key, encodeUtf8(JSON.stringify(fence)), fence, {
        changes: createWriteChanges(part),
      }),
    );
  }

  send(...send: readonly NewMessage[]): Promise<Fence> {
    return this.commit('k/sender', { send });
  }

  putItems(...items: readonly ItemChange[]): Promise<Fence> {
    return this.commit('k/1', { items });
  }

  readQueuedMessages(
    receiver = 'k/1',
    options?: Partial<QueueReadOptions>,
  ): Promise<readonly QueuedMessage[]> {
    return this.queue.read(receiver, { ...largestPageOptions, ...options });
  }

  /** Returns a receiver's message with the given id, which must exist. */
  async requireQueuedMessage(id: string, receiver?: string): Promise<QueuedMessage> {
    const found = (await this.readQueuedMessages(receiver)).find((message) => message.id === id);
    return found ?? assert.fail(`the message "${id}" is not queued`);
  }

  /** Returns the ids of a receiver's messages, separated by spaces. */
  async formatQueuedMessageIds(receiver?: string, options?: Partial<QueueReadOptions>): Promise<string> {
    return (await this.readQueuedMessages(receiver, options)).map(({ id }) => id).join(' ');
  }

  /** Returns a page of items as `name=value name=value`, followed by ` …` if there are more. */
  async formatItemPage(
    options?: Partial<ItemPageOptions>,
    range: ItemRange = fullItemRange,
  ): Promise<string> {
    const { items, hasMore } = await this.items.range(range, { ...largestPageOptions, ...options });
    return formatItems(items) + (hasMore ? ' …' : '');
  }

  /** Asserts the result of a read that may be stale, allowing it five seconds to catch up. */
  async assertEventually(read: () => Promise<unknown>, expected: unknown): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      const actual = await read();
      try {
        return assert.deepEqual(actual, expected);
      } catch (error) {
        if (attempt > 50) throw error;
      }
      await this.#fixture.pass(100);
    }
  }
}

class ChangesHarness extends StorageHarness<StateStore, StateIndexFixture> {
  /** Returns a writer for a store, which needn't be started. */
  createWriter(store: StateStore, epoch = 1): ChangeWriter {
    return new ChangeWriter(this.fixture, store, epoch);
  }

  /** Starts a new store and returns a writer for it. */
  async startStoreWithWriter(epoch = 1): Promise<ChangeWriter> {
    return this.createWriter(await this.start(), epoch);
  }
}

/** Returns the `run` of a case that begins with a started store and its writer. */
export function withWriter(
  run: (writer: ChangeWriter, harness: ChangesHarness) => Promise<void>,
): ChangesCase['run'] {
  return async (harness) => run(await harness.startStoreWithWriter(), harness);
}

export const createChangesSuite = (
  cases: readonly ChangesCase[],
  make: () => Promise<StateIndexFixture>,
): readonly Case<keyof StateIndexFeatures>[] =>
  createCases(cases, async () => new ChangesHarness(await make()));
