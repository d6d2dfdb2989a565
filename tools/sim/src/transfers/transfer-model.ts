// Checks the accounts' statements against the transfers that the clients have requested.
import { type Address, advance, type Entry, type Statement, type Transfer } from './transfer.ts';

export interface RequestedTransfer extends Transfer {
  /** Whether the sender has stored the transfer, or undefined if the client doesn't know. */
  isCommitted: boolean | undefined;
  /** The caller and the owner that handled the call. Undefined if the entity may have moved while it was in flight. */
  channel?: string;
}

export const keyOf = ({ type, id }: Address): string => `${type}/${id}`;

/** Returns the violation if an account's log doesn't add up to its state. */
export function checkStatement(
  account: string,
  { balance, position, entries }: Statement,
): readonly string[] {
  if (entries.reduce(advance, { count: 0, digest: 0 }).digest !== position.digest)
    return [
      `the ${position.count} entries in the state of ${account} are not the ${entries.length} in its log`,
    ];
  const logged = entries.reduce((sum, { change }) => sum + change, 0);
  return logged === balance
    ? []
    : [`${account} has the balance ${balance}, but its log adds up to ${logged}`];
}

/** Returns the violations in the statements of all accounts, which must be taken when no message is queued. */
export function checkTransfers(
  transfers: readonly RequestedTransfer[],
  statements: ReadonlyMap<string, Statement>,
): readonly string[] {
  const bookings = transfers.map((): Booking[] => []);
  let total = 0;
  for (const [account, { balance, entries }] of statements) {
    total += balance;
    for (const [position, { kind, transfer }] of entries.entries())
      if (kind !== 'reminder') bookings[transfer]?.push({ account, kind, position });
  }
  return [
    ...transfers.flatMap((transfer) => checkOutcome(transfer, bookings[transfer.id] ?? [])),
    ...checkOrder(transfers, bookings),
    ...(total === 0 ? [] : [`the total of all balances has changed by ${total}`]),
  ];
}

/** An entry, with its account and its position in that account's log. */
interface Booking {
  readonly account: string;
  readonly kind: Entry['kind'];
  readonly position: number;
}

function checkOutcome(transfer: RequestedTransfer, bookings: readonly Booking[]): readonly string[] {
  const { id, from, to, via, mishap, isCommitted = bookings.length > 0 } = transfer;
  const isRefused =
    mishap === 'refuses' || mishap === 'always throws' || (mishap === 'wallet refuses' && via !== undefined);
  const outcome = isRefused ? `refund of ${keyOf(from)}` : `credit of ${keyOf(to)}`;
  const show = (all: readonly string[]): string => `[${all.toSorted().join(', ')}]`;
  const expected = show(isCommitted ? [`debit of ${keyOf(from)}`, outcome] : []);
  const found = show(bookings.map(({ kind, account }) => `${kind} of ${account}`));
  return found === expected
    ? []
    : [`transfer ${id} was booked as ${found} instead of ${expected}: ${JSON.stringify(transfer)}`];
}

/** Checks that the transfers on each route are credited in the order of their debits. A dead letter may be overtaken. */
function checkOrder(
  transfers: readonly Transfer[],
  bookings: readonly (readonly Booking[])[],
): readonly string[] {
  const credited = transfers.flatMap(({ id, from, via, to, mishap }) => {
    const [debit, credit] = ['debit', 'credit'].map(
      (wanted) => bookings[id]?.find(({ kind }) => kind === wanted)?.position,
    );
    if (debit === undefined || credit === undefined || mishap === 'dead letter') return [];
    const route = `from ${keyOf(from)} to ${keyOf(to)}${via === undefined ? '' : ` via wallet/${via}`}`;
    return { id, route, debit, credit };
  });
  const previous = new Map<string, { readonly id: number; readonly credit: number }>();
  return credited
    .toSorted((a, b) => a.debit - b.debit)
    .flatMap(({ id, route, credit }) => {
      const before = previous.get(route);
      previous.set(route, { id, credit });
      return before !== undefined && before.credit > credit
        ? `transfer ${id} overtook transfer ${before.id} ${route}`
        : [];
    });
}
