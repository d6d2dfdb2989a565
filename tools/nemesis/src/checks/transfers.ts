// Checks that each transfer between a group of accounts was credited as it was debited, and in the same order.
import type { AccountState, Transfer } from '../messages.ts';
import type { Violation } from './violation.ts';
import { checkWrites, countById, type Write } from './writes.ts';

export interface TransferCall extends Transfer, Write<void> {
  readonly from: string;
}

type Accounts = ReadonlyMap<string, Pick<AccountState, 'cents' | 'sent' | 'received'>>;

export function checkTransfers(calls: readonly TransferCall[], accounts: Accounts): Violation[] {
  const violations: Violation[] = [];
  const callsById = new Map(calls.map((call) => [call.id, call]));
  const sumOf = (ids: readonly number[]): number =>
    ids.reduce((sum, id) => sum + (callsById.get(id)?.cents ?? Number.NaN), 0);
  for (const [from, { cents, sent, received }] of accounts) {
    const ownCalls = calls.filter((call) => call.from === from);
    violations.push(...checkWrites(from, ownCalls, sent));
    const expectedCents = sumOf(received) - sumOf(sent);
    if (cents !== expectedCents)
      violations.push({
        rule: 'unbalanced',
        details: `${from} has ${cents} cents instead of ${expectedCents}`,
      });
    for (const [to, receiver] of accounts) {
      const debits = sent.filter((id) => callsById.get(id)?.to === to);
      const credits = receiver.received.filter((id) => callsById.get(id)?.from === from);
      violations.push(...checkDeliveries(`from ${from} to ${to}`, debits, credits));
    }
  }
  return violations;
}

function checkDeliveries(pair: string, debits: readonly number[], credits: readonly number[]): Violation[] {
  const [debited, credited] = [countById(debits), countById(credits)];
  const unbalanced = [...new Set([...debits, ...credits])].filter(
    (id) => debited.get(id) !== credited.get(id),
  );
  if (unbalanced.length > 0)
    return unbalanced.map((id) => ({
      rule: 'unbalanced',
      details: `transfer ${id} ${pair} has ${debited.get(id) ?? 0} debits and ${credited.get(id) ?? 0} credits`,
    }));
  const overtaking = credits.find((id, index) => id !== debits[index]);
  if (overtaking === undefined) return [];
  return [{ rule: 'reordered', details: `transfer ${overtaking} ${pair} overtook an earlier one` }];
}
