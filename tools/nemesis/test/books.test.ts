// The check of a backup or an export that was made under load.
import { expect, test } from 'vitest';
import { Books, type Payment } from '../src/checks/books.ts';

test.for([
  ['the calls before it', { calls: 1 }, undefined],
  ['a call that was in flight', { calls: 2 }, undefined],
  ['a lost call', { calls: 0 }, 'has 0 calls, not 1 to 2'],
  ['a repeated call', { calls: 3 }, 'has 3 calls, not 1 to 2'],
  ['an empty state', { noteBytes: 0 }, 'lacks its state'],
  ['a missing account', { id: 1 }, 'lacks its state'],
  ['a missing reminder', { reminded: [] }, 'lacks its reminder'],
] as const)('the books judge a copy with %s', async ([, change, problem]) => {
  const books = new Books(1, 10);
  const payment: Payment = { kind: 'deposit', key: 'first', id: 0, to: 0 };
  books.send(payment);
  books.acknowledge(payment);
  const bounds = await books.boundsDuring(async () => books.send({ ...payment, key: 'second' }));
  const { id, reminded, ...balance } = { id: 0, reminded: [0], ...books.balanceOf(0), ...change };
  const copy = { balances: new Map([[id, balance]]), reminded: new Set(reminded) };
  const details = books.checkCopy('the copy', copy, bounds).map((violation) => violation.details);
  expect(details).toEqual(problem ? [`in the copy, account 0 ${problem}`] : []);
});
