// The protocols, stored data and options of the transfer application.
import {
  ask,
  collection,
  type CollectionReader,
  type DurableContext,
  isActorError,
  type Messages,
  protocol,
  type Runtime,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { padding } from '../padding.ts';
import {
  type AccountType,
  advance,
  type Entry,
  type Observation,
  type Position,
  type Receipt,
  type Statement,
  type Transfer,
} from './transfer.ts';

/** The application's own SQL table, which has a row for each entry that was booked in a database transaction. */
export interface EntryTable {
  /** @param fails - true to follow the insert with a statement that fails */
  onCommit(
    ctx: Pick<DurableContext<Messages, unknown, unknown>, 'joinCommit'>,
    account: string,
    entry: Entry,
    fails: boolean,
  ): void;
}

export interface AccountsOptions {
  readonly stores: readonly [first: StateStoreFactory, second: StateStoreFactory];
  /** False if this node hosts only `checking` and `legacy`, and so must reach the second store through other nodes. */
  readonly hostsAllTypes: boolean;
  /** A name that no other process of the run has. */
  readonly processName: string;
  readonly runtime: Runtime;
  /** Returns the true date in milliseconds, whatever this node's clock shows. */
  readonly nowMs: () => number;
  /** The table in the database of the first store. Undefined if that store has no transactions. */
  readonly table?: EntryTable;
  readonly observe: (observation: Observation) => void;
  readonly broken: (why: string) => void;
}

export interface AccountState {
  balance: number;
  position: Position;
  /** The log of an account whose store has no collections. */
  entries: Entry[];
  readonly padding: string;
}

export const walletLifeMs = 200;

const receiving = {
  credit: tell<Transfer, { declined: void }>(),
  refund: tell<{ payload: Transfer }>(),
};
/** The handlers of the messages that end in `Sync` are not `async`, so that they run ahead of earlier writes. */
export const messages = {
  ...receiving,
  credit: tell<Transfer, { declined: Position }>(),
  creditSync: tell<Transfer, { declined: Position }>(),
  transfer: ask<Transfer, Receipt, { declined: Position }>(),
  transferSync: ask<Transfer, Receipt, { declined: Position }>(),
  pay: tell<Transfer, { declined: Position }>(),
  paySync: tell<Transfer, { declined: Position }>(),
  remind: tell<number>(),
  /** Changes nothing, and only makes a queue longer. */
  filler: tell(),
  position: ask<void, Position>(),
  statement: ask<void, Statement>(),
};
export const Accounts = {
  checking: protocol('checking', messages),
  payroll: protocol('payroll', messages),
  savings: protocol('savings', messages),
  legacy: protocol('legacy', messages),
};
export const walletMessages = { ...receiving, stamp: ask<number, string, { declined: { stamp: string } }>() };
export const Wallet = protocol('wallet', walletMessages);
/** An entity that handlers try to change in ways that must have no effect. */
export const Seal = protocol('seal', { break: ask<string>() });
/** A plain actor on each node, which reports the tells that it receives. */
export const Auditor = protocol('auditor', { debited: tell<number>() });
export const Log = collection<Entry>('log');
export const Passed = collection<number>('passed');

export const emptyAccount = (): AccountState => ({
  balance: 0,
  position: { count: 0, digest: 0 },
  entries: [],
  padding,
});

export function applyEntry(type: AccountType, state: AccountState, entry: Entry): void {
  state.balance += entry.change;
  Object.assign(state.position, advance(state.position, entry));
  if (type === 'legacy') state.entries.push(entry);
}

export const refunded = { onFailure: 'refund' } as const;

/** Stages the credit of a transfer. For a dead letter, the sender uses a declaration that lacks the receiver's refusals. */
export function stageCredit(
  ctx: Pick<DurableContext<typeof receiving, unknown, unknown>, 'outbox'>,
  transfer: Transfer,
): void {
  const { to, mishap, isSync } = transfer;
  const name = isSync === true ? 'creditSync' : 'credit';
  if (mishap !== 'dead letter') return ctx.outbox(Accounts[to.type], to.id).tell[name](transfer, refunded);
  const WithoutRefusals = protocol(to.type, { credit: tell<Transfer>(), creditSync: tell<Transfer>() });
  ctx.outbox(WithoutRefusals, to.id).tell[name](transfer);
}

/** The size of an inbox's page. Only a full page makes the inbox ask its store to skip a sender. */
const backlogMessages = 100;

/** Stages the messages that wait behind the credit of a transfer with `hasBacklog`. */
export function stageBacklog(
  ctx: Pick<DurableContext<Messages, unknown, unknown>, 'outbox'>,
  { to, hasBacklog }: Transfer,
): void {
  if (hasBacklog !== true) return;
  for (let left = backlogMessages; left > 0; left -= 1) ctx.outbox(Accounts[to.type], to.id).tell.filler();
}

/** Returns how the receiver fails after it has booked a credit, or undefined if it succeeds. */
export function creditFailure({ mishap, mishapUntilMs }: Transfer, nowMs: number) {
  const isActive = nowMs < mishapUntilMs;
  if (mishap === 'always throws' || (mishap === 'throws' && isActive)) return 'throws';
  return mishap === 'refuses' || (mishap === 'dead letter' && isActive) ? 'refuses' : undefined;
}

export const plannedError = (): Error => new Error('This handler fails on purpose.');

export const pause = (runtime: Runtime, ms: number): Promise<void> =>
  new Promise((resolve) => runtime.after(ms, resolve));

/** The deadline of all handlers. */
export const handlerTimeoutMs = 500;

/**
 * Fails a handler with `error`. Some handlers hang instead of throwing. Most of those continue
 * after their deadline as if nothing had happened, and the model expects the same as if they had thrown.
 */
export async function throwOrHang(
  error: unknown,
  transferId: number,
  options: AccountsOptions,
): Promise<void> {
  const { runtime, observe } = options;
  if (isActorError(error) || transferId % 4 === 0) throw error;
  observe({ situation: 'handlers that hung' });
  if (transferId % 4 === 1) return new Promise(() => {});
  // The deadline starts when the handler first awaits, so this timer must start later.
  await pause(runtime, 1);
  await pause(runtime, handlerTimeoutMs + (transferId % 20));
}

export async function readAll<T>(reader: CollectionReader<T>): Promise<T[]> {
  const values: T[] = [];
  for (let after: string | undefined, hasMore = true; hasMore;) {
    const page = await reader.range({ after });
    values.push(...page.items.map(({ value }) => value));
    after = page.items.at(-1)?.key ?? after;
    ({ hasMore } = page);
  }
  return values;
}
