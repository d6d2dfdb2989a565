// Tests the outbox, collections and deduplication keys with a store wrapper that transforms values.

import { durable, memoryStateStore, protocol, reliable, type StateStoreFactory, tell } from '@actor/core';
import type { ChangeOptions, NewMessage } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { Bank } from './bank.ts';

const methods = [
  'save()',
  'append()',
  'queue.update()',
  'queue.read()',
  'items.get()',
  'items.range()',
] as const;
type Gap = (typeof methods)[number] | 'the items of save()';

/** Encrypts or decrypts. */
const flip = (bytes: Uint8Array): Uint8Array => bytes.map((byte) => byte ^ 0x5a);
const flipMessage = <M extends NewMessage>(message: M): M => ({ ...message, content: flip(message.content) });

/** Returns a wrapper that encrypts all states and events, and all messages and items except in the given places. */
function encrypting(...gaps: readonly Gap[]) {
  const inner = memoryStateStore()();
  const { queue, items } = inner;
  const covers = (place: Gap): boolean => !gaps.includes(place);
  const write =
    (method: 'save' | 'append'): typeof inner.save =>
    (key, bytes, fence, options) => {
      const { changes }: ChangeOptions = options ?? {};
      if (changes === undefined || !covers(`${method}()`))
        return inner[method](key, flip(bytes), fence, options);
      const flipped = changes.items.map(({ name, value }) => ({ name, value: value && flip(value) }));
      return inner[method](key, flip(bytes), fence, {
        ...options,
        changes: {
          send: changes.send.map(flipMessage),
          consume: changes.consume,
          items: covers('the items of save()') ? flipped : changes.items,
        },
      });
    };
  const factory: StateStoreFactory = (context) => {
    context.onCreated?.(inner);
    return {
      scope: inner.scope,
      valueMaxBytes: inner.valueMaxBytes,
      start: () => inner.start(),
      stop: () => inner.stop(),
      [Symbol.asyncDispose]: () => inner.stop(),
      load: async (...all) => {
        const { fence, value, events } = await inner.load(...all);
        return { fence, value: value && flip(value), events: events.map(flip) };
      },
      read: async (key) => {
        const stored = await inner.read(key);
        return { ...stored, value: stored.value && flip(stored.value), events: stored.events.map(flip) };
      },
      save: write('save'),
      append: write('append'),
      delete: (...all) => inner.delete(...all),
      queue: {
        heads: (...all) => queue.heads(...all),
        count: (receiver) => queue.count(receiver),
        read: async (...all) =>
          (await queue.read(...all)).map((one) => (covers('queue.read()') ? flipMessage(one) : one)),
        update: (receiver, updates) =>
          queue.update(
            receiver,
            updates.map((one) =>
              one.kind === 'replace' && covers('queue.update()')
                ? { ...one, message: flipMessage(one.message) }
                : one,
            ),
          ),
      },
      items: {
        clear: (...all) => items.clear(...all),
        get: async (names) =>
          (await items.get(names)).map((one) => (one && covers('items.get()') ? flip(one) : one)),
        range: async (...all) => {
          const page = await items.range(...all);
          if (!covers('items.range()')) return page;
          return { ...page, items: page.items.map(({ name, value }) => ({ name, value: flip(value) })) };
        },
      },
    };
  };
  const everything = { from: Uint8Array.of(0), to: new Uint8Array(401).fill(0xff) };
  const stored = async () => ({
    receivers: (await queue.heads('', 10)).map(({ receiver }) => receiver),
    items: (await items.range(everything, { limit: 1_000, maxBytes: 1e6 })).items.length,
  });
  return { factory, stored };
}

test.each<[string, readonly Gap[], string]>([
  ['all methods', methods, 'save()'],
  ['the items of save()', ['the items of save()'], 'save()'],
  ...methods.map((method): [string, Gap[], string] => [method, [method], method]),
])(
  'if a wrapper encrypts states but skips messages or items in %s, a transfer fails, names the method and stores nothing',
  async (_, gaps, named) => {
    const { factory, stored } = encrypting(...gaps);
    const bank = new Bank();
    const ada = (await bank.alone(factory)).accounts.get('ada');
    await expect(bank.simulation.settle(ada.ask.transfer({ to: 'bob', sum: 10 }))).rejects.toThrow(
      `but its ${named} doesn't do the same for outbox messages and collection items`,
    );
    expect(await bank.simulation.settle(ada.ask.balance())).toBe(100);
    expect(await stored()).toEqual({ receivers: [], items: 0 });
  },
);

test('transfers, refunds and collections work through a wrapper that also encrypts messages and items', async () => {
  const { factory, stored } = encrypting();
  const bank = new Bank();
  const { simulation } = bank;
  const { accounts } = await bank.alone(factory);
  const ada = accounts.get('ada');
  for (const to of ['bob', 'unknown']) await simulation.settle(ada.ask.transfer({ to, sum: 10 }));
  await simulation.advance(5_000);
  const replies = Promise.all([ada.ask.balance(), accounts.get('bob').ask.balance(), ada.ask.ledger()]);
  expect(await simulation.settle(replies)).toEqual([90, 110, 2]);
  expect(await stored()).toEqual({ receivers: [], items: 2 });
});

test('if a wrapper encrypts only states, reliable calls fail with the cause, and no key is stored as an item', async () => {
  const { factory, stored } = encrypting(...methods);
  const Till = protocol('till', { add: tell() });
  const bank = new Bank();
  const cluster = await bank.start('a', { joinAddresses: [] });
  const till = cluster
    .entities(durable(Till, { state: () => 0, on: { add: (ctx) => void (ctx.state += 1) } }), {
      store: factory,
      stateLoss: 'accepted',
    })
    .get('main');
  const sendMany = async (): Promise<void> => {
    for (let key = 0; key < 100; key += 1) {
      await bank.simulation.settle(reliable(till).tell.add(undefined, { key: `key-${key}` }));
      await bank.simulation.advance(500);
    }
  };
  await expect(sendMany()).rejects.toThrow("but its save() doesn't do the same");
  expect(await stored()).toEqual({ receivers: [], items: 0 });
});
