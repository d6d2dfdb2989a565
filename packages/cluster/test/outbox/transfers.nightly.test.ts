import { isRefusal, memoryStateStore, type StateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Account, Bank, observedStore } from './bank.ts';

const minute = 60_000;
const nth = <T>(list: readonly T[], index: number): T => list.slice(index)[0] ?? expect.unreachable();

async function open(hasTwoStores: boolean) {
  const bank = new Bank();
  const first = observedStore();
  const second = hasTwoStores ? observedStore() : first;
  const { accounts, savings, cluster } = await bank.alone(first.factory, second.factory);
  const { simulation } = bank;
  const pay = async (from: string, to: string, sum: number, isAnonymous = false): Promise<void> => {
    await simulation.settle(accounts.get(from).ask.transfer({ to, sum, isSaving: true, isAnonymous }));
    await simulation.advance(50);
  };
  const balances = (from: string, to: string): Promise<number[]> =>
    simulation.settle(Promise.all([accounts.get(from).ask.balance(), savings.get(to).ask.balance()]));
  return { bank, simulation, cluster, accounts, savings, first, second, pay, balances };
}

describe.each([
  ['one store', false],
  ['two stores', true],
])('a money transfer through the outbox, between accounts in %s', (_, hasTwoStores) => {
  test('the sender is debited and the receiver is credited exactly once, and the outbox queue ends up empty', async () => {
    const { bank, simulation, first, pay, balances } = await open(hasTwoStores);
    await pay('ada', 'bob', 10);
    expect(await balances('ada', 'bob')).toEqual([90, 110]);
    await simulation.advance(minute);
    expect(bank.calls).toEqual(['bob +10']);
    expect(await first.store.queue.heads('', 10)).toEqual([]);
  });

  test('the sender is refunded if the receiver refuses the transfer, and the receiver’s changes are discarded', async () => {
    const { bank, simulation, savings, pay, balances } = await open(hasTwoStores);
    await simulation.settle(savings.get('bob').ask.close());
    await pay('ada', 'bob', 10);
    expect(await balances('ada', 'bob')).toEqual([100, 100]);
    expect(bank.failures).toEqual([{ to: 'bob', reason: 'refused', name: 'closed', details: { since: 7 } }]);
  });

  test('a receiver that has no stored state and refuses the transfer leaves no record in the store', async () => {
    const { second, pay, balances } = await open(hasTwoStores);
    await pay('ada', 'unknown', 10);
    expect(await balances('ada', 'unknown')).toEqual([100, 100]);
    expect((await second.store.read('savings/unknown')).value).toBeUndefined();
  });

  test('a refused transfer becomes a dead letter if it was sent without onFailure', async () => {
    const { first, pay } = await open(hasTwoStores);
    await pay('ada', 'unknown', 10, true);
    const [letter, ...others] = await first.store.queue.read('$dead', { limit: 10, maxBytes: 10_000 });
    expect(others).toEqual([]);
    expect(JSON.parse(Buffer.from(letter?.content ?? []).toString())).toMatchObject({
      name: 'credit',
      payload: 10,
      receiver: 'savings/unknown',
      failure: { reason: 'refused', name: 'closed' },
    });
  });

  test('if the receiver’s handler throws, the transfer is retried, and only later transfers from the same sender wait for it', async () => {
    const { bank, simulation, pay, balances } = await open(hasTwoStores);
    bank.creditFailures = 1;
    await pay('ada', 'bob', 1);
    await pay('ada', 'bob', 2);
    await pay('cleo', 'bob', 4);
    expect(bank.calls).toEqual(['bob +1', 'bob +4']);
    await simulation.advance(6_000);
    expect(bank.calls).toEqual(['bob +1', 'bob +4', 'bob +1', 'bob +2']);
    expect(await balances('ada', 'bob')).toEqual([97, 107]);
  });

  test('the sender is refunded after ten failed delivery attempts, which take about 43 minutes', async () => {
    const { bank, simulation, pay, balances } = await open(hasTwoStores);
    bank.creditFailures = Infinity;
    await pay('ada', 'bob', 10);
    await simulation.advance(42 * minute);
    expect(bank.failures).toEqual([]);
    await simulation.advance(3 * minute);
    expect(bank.calls).toHaveLength(10);
    expect(bank.failures).toMatchObject([
      { reason: 'failed', message: expect.stringContaining('the ledger is down') },
    ]);
    expect(await balances('ada', 'bob')).toEqual([100, 100]);
  });

  test('a pending transfer is still delivered after both accounts were deleted, and recreates the receiver with its initial state', async () => {
    const { bank, simulation, accounts, savings, second, pay, balances } = await open(hasTwoStores);
    await pay('cleo', 'bob', 5);
    bank.creditFailures = 1;
    await pay('ada', 'bob', 10);
    await simulation.settle(Promise.all([accounts.delete('ada'), savings.delete('bob')]));
    expect((await second.store.read('savings/bob')).value).toBeUndefined();
    await simulation.advance(minute);
    expect(await balances('ada', 'bob')).toEqual([100, 110]);
  });
});

test('an outbox transfer between two accounts in the same store costs two writes', async () => {
  const { simulation, first, pay } = await open(false);
  for (let n = 0; n < 10; n += 1) await pay('ada', 'bob', 1);
  await simulation.advance(minute);
  expect(first.counts.writes).toBe(20);
});

test('if a handler adds an outbox message and then refuses its request, the message is not sent and the state is rolled back', async () => {
  const { bank, simulation, accounts, pay, balances } = await open(false);
  await pay('ada', 'bob', 10);
  expect(isRefusal(await pay('ada', 'bob', 500).catch((error: unknown) => error), Account, 'tooLow')).toBe(
    true,
  );
  await pay('ada', 'bob', 1);
  expect(await balances('ada', 'bob')).toEqual([89, 111]);
  expect(await simulation.settle(accounts.get('ada').ask.ledger())).toBe(2);
  expect(bank.starts).toEqual(['ada', 'bob']);
});

test('a handled outbox message that could not be removed from the sender’s store is not handled again, even after its receiver was deleted', async () => {
  const { bank, simulation, savings, first, second, pay, balances } = await open(true);
  const update = first.store.queue.update.bind(first.store.queue);
  first.store.queue.update = () => Promise.reject(new Error('down'));
  await pay('ada', 'bob', 10);
  await simulation.settle(savings.delete('bob'));
  await simulation.advance(minute);
  expect(await balances('ada', 'bob')).toEqual([90, 100]);
  first.store.queue.update = update;
  await simulation.advance(minute);
  expect(bank.calls).toEqual(['bob +10']);
  expect(await first.store.queue.heads('', 10)).toEqual([]);
  expect((await second.store.read('savings/bob')).value).toBeUndefined();
});

test('a store wrapper that drops the options of a write makes the transfer fail before anything is stored', async () => {
  const inner = memoryStateStore()();
  const save = inner.save.bind(inner);
  inner.save = (key, value, fence) => save(key, value, fence);
  const bank = new Bank();
  const { accounts } = await bank.alone((): StateStore => inner);
  const ada = accounts.get('ada');
  await expect(bank.simulation.settle(ada.ask.transfer({ to: 'bob', sum: 10 }))).rejects.toThrow(
    'would lose outbox messages',
  );
  expect(await bank.simulation.settle(ada.ask.balance())).toBe(100);
});

test.each([
  ['one store', false],
  ['two stores', true],
])(
  'accounts on three nodes that pay each other lose nothing when nodes crash, with %s',
  async (_, hasTwoStores) => {
    const bank = new Bank();
    const { simulation } = bank;
    const names = ['a', 'b', 'c'];
    const nodes = await simulation.settle(Promise.all(names.map((name) => bank.join(name, hasTwoStores))));
    const ids = ['p', 'q', 'r'];
    for (let round = 0; round < 3; round += 1) {
      const via = nth(nodes, (round + 1) % 3);
      for (let n = 0; n < 30; n += 1) {
        const from = (n % 2 === 0 ? via.accounts : via.savings).get(nth(ids, n % 3));
        from.ask
          .transfer({
            to: n % 7 === 0 ? 'unknown' : nth(ids, (n + 1) % 3),
            sum: 1 + (n % 5),
            isSaving: n % 4 < 2,
          })
          .catch(() => {});
      }
      await simulation.advance(round === 0 ? 3_000 : 15);
      bank.crash(nth(names, round));
      nodes[round] = await simulation.settle(bank.join(nth(names, round), hasTwoStores));
      await simulation.advance(15_000);
    }
    await simulation.advance(40_000);
    const { accounts, savings } = nth(nodes, 0);
    const all = [accounts, savings].flatMap((type) => ids.map((id) => type.get(id).ask.balance()));
    const balances = await simulation.settle(Promise.all(all));
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(600);
    expect(bank.calls.length).toBeGreaterThan(30);
  },
);
