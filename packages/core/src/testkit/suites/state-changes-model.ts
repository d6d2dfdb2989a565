// A reference model of the queue and the items, and the cases that compare a store with it after random changes.

import { strict as assert } from 'node:assert';

import {
  type NewMessage,
  type QueuedMessage,
  queuePosition,
  type QueueUpdate,
} from '../../storage/state-queue.ts';
import { RandomStream } from '../random-stream.ts';
import { decodeUtf8 } from './storage-harness.ts';
import {
  type ChangesCase,
  type ChangeWriter,
  largestPageOptions,
  newMessage,
} from './state-changes-harness.ts';
import { toHex } from './state-index-harness.ts';

interface ReferenceModel {
  /** Makes one random change to both the store and the model. */
  applyRandomChange(writer: ChangeWriter): Promise<void>;
  assertMatchesStore(writer: ChangeWriter): Promise<void>;
}

type ModelMessage = Omit<QueuedMessage, 'sequence'>;

const entityKeys = ['k/1', 'k/2', 'k/3'];
const receivers = [...entityKeys, '$list'];

/** Normalizes a message for `deepEqual`. It leaves out the sequence number, which the store chooses. */
export function normalizeMessage(message: ModelMessage): unknown {
  const { id, receiver, sender, sentMs, content, attempts, dueMs } = message;
  return { id, receiver, sender, sentMs, content: decodeUtf8(content), attempts, dueMs };
}

export class QueueModel implements ReferenceModel {
  readonly #random = new RandomStream('queue');
  #messages: ModelMessage[] = [];
  #sentCount = 0;

  async applyRandomChange(writer: ChangeWriter): Promise<void> {
    const random = this.#random;
    const key = random.pick(entityKeys);
    const chosen = (await writer.readQueuedMessages(key)).filter(() => random.chance(0.3));
    if (random.chance(0.3)) {
      const updates = chosen.map((message) => this.#applyRandomUpdate(message));
      return writer.queue.update(key, updates);
    }
    for (const { id } of chosen) this.#delete(id);
    const send = Array.from({ length: random.below(5) }, () => this.#addRandomMessage(key));
    await writer.commit(key, { send, consume: chosen }, random.pick(['save', 'append'] as const));
  }

  async assertMatchesStore(writer: ChangeWriter): Promise<void> {
    const heads = [];
    for (const receiver of receivers) {
      const expected = this.#messages.filter((message) => message.receiver === receiver);
      assert.deepEqual(
        (await writer.readQueuedMessages(receiver)).map(normalizeMessage),
        expected.map(normalizeMessage),
      );
      await writer.assertEventually(() => writer.queue.count(receiver), expected.length);
      if (expected[0] === undefined) continue;
      const { id, sentMs, dueMs } = expected[0];
      heads.push({ receiver, id, sentMs, dueMs, position: queuePosition(receiver), count: expected.length });
    }
    heads.sort((a, b) => (a.position < b.position ? -1 : 1));
    await writer.assertEventually(() => writer.queue.heads('', 10), heads);
  }

  #applyRandomUpdate({ sequence, id }: QueuedMessage): QueueUpdate {
    const kind = this.#random.pick(['delete', 'replace', 'postpone'] as const);
    if (kind === 'postpone') {
      const retry = {
        attempts: this.#random.below(10),
        dueMs: 1_800_000_000_000 + this.#random.below(1_000),
      };
      this.#messages = this.#messages.map((one) => (one.id === id ? { ...one, ...retry } : one));
      return { kind, sequence, id, ...retry };
    }
    this.#delete(id);
    return kind === 'delete'
      ? { kind, sequence, id }
      : { kind, sequence, id, message: this.#addRandomMessage('k/other') };
  }

  #addRandomMessage(sender: string): NewMessage {
    const sentMs = (this.#sentCount += 1);
    const message = newMessage(`m${sentMs}`, { sender, sentMs, receiver: this.#random.pick(receivers) });
    this.#messages.push({ ...message, attempts: 0, dueMs: 0 });
    return message;
  }

  #delete(id: string): void {
    this.#messages = this.#messages.filter((message) => message.id !== id);
  }
}

export class ItemsModel implements ReferenceModel {
  readonly #random = new RandomStream('items');
  /** The values by name, both in hexadecimal, which sorts like the bytes. */
  readonly #values = new Map<string, string>();

  async applyRandomChange(writer: ChangeWriter): Promise<void> {
    const random = this.#random;
    if (random.chance(0.1)) {
      const range = { from: this.#randomItemName(), to: this.#randomItemName() };
      assert.equal(await writer.items.clear(range, 1_000), true);
      for (const name of this.#itemNamesInRange(range.from, range.to)) this.#values.delete(name);
      return;
    }
    const names = new Map(
      Array.from({ length: 8 }, () => this.#randomItemName()).map((name) => [toHex(name), name]),
    );
    const items = [...names].map(([text, name]) => {
      const value = random.chance(0.3) ? undefined : random.bytes(random.below(20));
      if (value === undefined) this.#values.delete(text);
      else this.#values.set(text, toHex(value));
      return { name, value };
    });
    await writer.commit(random.pick(entityKeys), { items }, random.pick(['save', 'append'] as const));
  }

  async assertMatchesStore(writer: ChangeWriter): Promise<void> {
    const names = Array.from({ length: 30 }, () => this.#randomItemName());
    assert.deepEqual(
      (await writer.items.get(names)).map((value) => value && toHex(value)),
      names.map((name) => this.#values.get(toHex(name))),
    );
    await this.#comparePage(writer, Uint8Array.of(0), new Uint8Array(4).fill(255), largestPageOptions.limit);
    for (let round = 0; round < 4; round += 1)
      await this.#comparePage(
        writer,
        this.#randomItemName(),
        this.#randomItemName(),
        1 + this.#random.below(10),
      );
  }

  async #comparePage(writer: ChangeWriter, from: Uint8Array, to: Uint8Array, limit: number): Promise<void> {
    const reverse = this.#random.chance(0.5);
    const names = reverse ? this.#itemNamesInRange(from, to).toReversed() : this.#itemNamesInRange(from, to);
    const { items, hasMore } = await writer.items.range(
      { from, to },
      { ...largestPageOptions, limit, reverse },
    );
    assert.deepEqual(
      [items.map(({ name, value }) => [toHex(name), toHex(value)]), hasMore],
      [names.slice(0, limit).map((name) => [name, this.#values.get(name)]), names.length > limit],
    );
  }

  #itemNamesInRange(from: Uint8Array, to: Uint8Array): readonly string[] {
    return [...this.#values.keys()].filter((name) => name >= toHex(from) && name < toHex(to)).sort();
  }

  #randomItemName(): Uint8Array {
    const random = this.#random;
    return Uint8Array.from({ length: 1 + random.below(3) }, () => random.pick([0, 1, 0x7f, 0x80, 0xff]));
  }
}

async function changeAndCompare(model: ReferenceModel, writer: ChangeWriter, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round += 1) {
    for (let step = 0; step < 5; step += 1) await model.applyRandomChange(writer);
    await model.assertMatchesStore(writer);
  }
}

/** Returns the cases that compare a store with a model. `subject` is a plural noun for their names. */
export const modelCases = (subject: string, createModel: () => ReferenceModel): readonly ChangesCase[] => [
  {
    name: `after random changes by successive owners, the ${subject} agree with a reference model`,
    run: async (harness) => {
      const [{ store }, model] = [await harness.startStoreWithWriter(), createModel()];
      for (let epoch = 1; epoch <= 3; epoch += 1)
        await changeAndCompare(model, harness.createWriter(store, epoch), 4);
    },
  },
  {
    name: `the ${subject} survive restarts`,
    requires: 'durable',
    run: async (harness) => {
      const model = createModel();
      for (let epoch = 1; epoch <= 3; epoch += 1) {
        const writer = await harness.startStoreWithWriter(epoch);
        await model.assertMatchesStore(writer);
        await changeAndCompare(model, writer, 2);
        await harness.settle(writer.store.stop());
      }
    },
  },
  {
    name: `every node immediately reads the ${subject} that another node has written`,
    requires: 'cluster',
    run: async (harness) => {
      const writers = [
        await harness.startStoreWithWriter(1),
        await harness.startStoreWithWriter(2),
        await harness.startStoreWithWriter(3),
      ];
      const model = createModel();
      for (const writer of writers) {
        for (let step = 0; step < 5; step += 1) await model.applyRandomChange(writer);
        for (const other of writers) if (other !== writer) await model.assertMatchesStore(other);
      }
    },
  },
];
