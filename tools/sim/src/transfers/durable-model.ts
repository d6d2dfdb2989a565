// Checks and counts what the transactions of a transfer run have shown. The final statements are the truth: whatever a reply,
// a read, a refusal or an effect has shown must be in them.
import type { RequestedTransfer } from './transfer-model.ts';
import {
  advance,
  type Effect,
  type Entry,
  eventSourcedTypes,
  type Position,
  type Situation,
  type Statement,
} from './transfer.ts';

/** A position of an account's log that a caller has been shown. */
export interface Sighting {
  readonly account: string;
  readonly source: 'reply' | 'read' | 'refusal';
  readonly position: Position;
}

export interface DurableHistory {
  readonly transfers: readonly RequestedTransfer[];
  readonly sightings: readonly Sighting[];
  readonly effects: readonly Effect[];
  readonly statements: ReadonlyMap<string, Statement>;
}

/** A row of the application's own table. */
export interface Row extends Pick<Entry, 'kind' | 'transfer'> {
  readonly account: string;
}

export function checkDurable(history: DurableHistory): readonly string[] {
  return [...checkSightings(history), ...checkEffects(history), ...checkCallOrder(history)];
}

function checkSightings({ sightings, statements }: DurableHistory): readonly string[] {
  const digests = new Map<string, readonly number[]>();
  for (const [account, { entries }] of statements) {
    let position = { count: 0, digest: 0 };
    digests.set(account, [0, ...entries.map((entry) => (position = advance(position, entry)).digest)]);
  }
  return sightings
    .filter(({ account, position }) => digests.get(account)?.[position.count] !== position.digest)
    .map(
      ({ account, source, position }) =>
        `a ${source} of ${account} showed a state with ${position.count} entries that was never stored`,
    );
}

const entriesOf = (statements: DurableHistory['statements'], kind: Entry['kind']): readonly Entry[] =>
  [...statements.values()].flatMap(({ entries }) => entries.filter((entry) => entry.kind === kind));

/** Returns the transfers whose debit has set a reminder, sent a tell and registered an `afterCommit` function. */
const debitsWithEffects = ({ transfers, statements }: DurableHistory): readonly number[] =>
  entriesOf(statements, 'debit')
    .filter(({ transfer }) => transfers[transfer]?.hasEffects === true)
    .map(({ transfer }) => transfer);

/** Returns the transfers whose stored reminder has not been handled yet. */
export function missingReminders(history: DurableHistory): readonly number[] {
  const handled = new Set(entriesOf(history.statements, 'reminder').map(({ transfer }) => transfer));
  return debitsWithEffects(history).filter((transfer) => !handled.has(transfer));
}

/** Checks that each effect happens at most once, and only for a stored debit. */
function checkEffects(history: DurableHistory): readonly string[] {
  const stored = new Set(debitsWithEffects(history));
  const reminders = entriesOf(history.statements, 'reminder');
  const seen = new Set<string>();
  return [...history.effects, ...reminders.map(({ transfer }) => ({ effect: 'reminder', transfer }))].flatMap(
    ({ effect, transfer }) => {
      const name = `the ${effect} of transfer ${transfer}`;
      if (!stored.has(transfer)) return `${name} happened, although its handler was not stored`;
      if (seen.has(name)) return `${name} happened twice`;
      seen.add(name);
      return [];
    },
  );
}

/** Checks that one caller's asks are stored in the order sent, as long as their entity has not moved. */
function checkCallOrder({ transfers, statements }: DurableHistory): readonly string[] {
  return [...statements].flatMap(([account, { entries }]) => {
    const previous = new Map<string, number>();
    return entries.flatMap(({ kind, transfer }) => {
      const channel = kind === 'debit' ? transfers[transfer]?.channel : undefined;
      if (channel === undefined) return [];
      const before = previous.get(channel) ?? -1;
      previous.set(channel, transfer);
      return before > transfer
        ? `${account} stored call ${before} before call ${transfer} of ${channel}`
        : [];
    });
  });
}

/** Checks that the application's table has exactly the rows that the logs announce. */
export function checkRows(statements: DurableHistory['statements'], rows: readonly Row[]): readonly string[] {
  const surplus = new Map<string, number>();
  const add = ({ account, kind, transfer }: Row, count: number): void => {
    const name = `the ${kind} of transfer ${transfer} in ${account}`;
    surplus.set(name, (surplus.get(name) ?? 0) + count);
  };
  for (const row of rows) add(row, 1);
  for (const [account, { entries }] of statements)
    for (const entry of entries) if (entry.hasRow === true) add({ ...entry, account }, -1);
  return [...surplus].flatMap(([name, count]) =>
    count === 0 ? [] : `${name} has ${count > 0 ? 'an SQL row too many' : 'no SQL row'}`,
  );
}

/** Lists each situation that the final statements show, once for each occurrence. */
export function* situationsIn(
  transfers: DurableHistory['transfers'],
  statements: DurableHistory['statements'],
): Generator<Situation> {
  const debited = new Set(entriesOf(statements, 'debit').map(({ transfer }) => transfer));
  for (const { id, from, isCommitted, isSync, channel } of transfers) {
    const isStored = debited.has(id);
    if (isCommitted === undefined)
      yield isStored ? 'unknown outcomes that were stored' : 'unknown outcomes that were not stored';
    if (!isStored) continue;
    yield isSync === true ? 'debits by synchronous handlers' : 'debits by async handlers';
    if (eventSourcedTypes.includes(from.type)) yield 'debits stored as events';
    if (channel !== undefined) yield 'debits checked for their order';
  }
}
