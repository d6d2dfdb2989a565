import { expect, test } from 'vitest';
import { Ledger } from '../src/outbox/ledger.ts';

test('the outbox benchmark rejects a credit that is lost, stored twice or reported twice', () => {
  const ledger = new Ledger();
  const { id, from, to, sum } = ledger.next().transfer;
  const verify = (credits: number) => () =>
    ledger.verify([
      { id: from, balance: -sum },
      { id: to, balance: credits * sum },
    ]);
  ledger.recordCredit(id);
  expect(verify(1)).not.toThrow();
  for (const credits of [0, 2]) expect(verify(credits)).toThrow(`Account ${to} has the stored balance`);
  ledger.recordCredit(id);
  expect(verify(1)).toThrow('was credited twice');
});
